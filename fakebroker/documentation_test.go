package fakebroker_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// go doc does not show the fields of an alias into an internal package.
func TestPublicTypesAreDefinedHere(t *testing.T) {
	for _, pattern := range []string{"*.go", "fault/*.go", "history/*.go", "harness/*.go"} {
		files, err := filepath.Glob(pattern)
		require.NoError(t, err)
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			f, err := parser.ParseFile(token.NewFileSet(), file, nil, 0)
			require.NoError(t, err)
			ast.Inspect(f, func(n ast.Node) bool {
				if s, ok := n.(*ast.TypeSpec); ok && s.Name.IsExported() {
					require.False(t, s.Assign.IsValid(), "%s: %s is an alias", file, s.Name)
				}
				return true
			})
		}
	}
}
