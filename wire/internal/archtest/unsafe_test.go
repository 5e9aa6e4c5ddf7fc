package archtest

import (
	"go/ast"
	"go/build/constraint"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// runtimeEdits have files that 'ottla test' adds to Go's standard library. They belong to no package of ours.
var runtimeEdits = []string{"fakebroker/internal/replay/_std", "fakebroker/internal/replay/_mutex"}

func TestUnsafeIsLeftOutWithPurego(t *testing.T) {
	script, err := os.ReadFile(filepath.Join(root(t), ".ci", "run"))
	require.NoError(t, err)
	_, part, _ := strings.Cut(string(script), "\npart_purego() {")
	part, _, _ = strings.Cut(part, "\n}\n")
	users := 0
	for _, file := range handWritten(t) {
		if !file.imports("unsafe") || within(file.dir, runtimeEdits) {
			continue
		}
		users++
		assert.True(t, leftOutWithPurego(file.syntax), "%s needs //go:build !purego, and a plain form", file.path)
		assert.Contains(t, strings.Fields(part), "./"+file.dir, ".ci/run test/purego must test it")
	}
	require.NotZero(t, users)
}

// leftOutWithPurego reports whether a file's build constraint is !purego, alone or joined to others by &&.
func leftOutWithPurego(file *ast.File) bool {
	var excludes func(constraint.Expr) bool
	excludes = func(e constraint.Expr) bool {
		if and, ok := e.(*constraint.AndExpr); ok {
			return excludes(and.X) || excludes(and.Y)
		}
		return e.String() == "!purego"
	}
	return slices.ContainsFunc(file.Comments, func(group *ast.CommentGroup) bool {
		e, err := constraint.Parse(group.List[0].Text)
		return err == nil && group.Pos() < file.Package && excludes(e)
	})
}
