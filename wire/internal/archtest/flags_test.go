package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// maxTestFlags is the limit for all modules together. Each definition counts, even if two have one name.
const maxTestFlags = 24

// definesFlag matches the functions of package flag that define one.
var definesFlag = regexp.MustCompile(
	`^((Bool|Duration|Float64|Int|Int64|String|Uint|Uint64)(Var)?|(Bool)?Func|(Text)?Var)$`)

func TestTestsDefineFewFlags(t *testing.T) {
	var flags []string
	inspectTests(t, `"flag"`, func(n ast.Node, where token.Position) {
		call, ok := n.(*ast.SelectorExpr)
		if !ok || !definesFlag.MatchString(call.Sel.Name) {
			return
		}
		if isPackageFlag(call.X) {
			flags = append(flags, where.String())
		}
	})
	require.NotEmpty(t, flags)
	require.LessOrEqual(t, len(flags), maxTestFlags,
		"take seeds and sizes from wiretest.Seeds, Amount or Effort; the flags are at\n%s", strings.Join(flags, "\n"))
}

// isPackageFlag recognizes flag and flag.CommandLine.
func isPackageFlag(x ast.Expr) bool {
	if s, ok := x.(*ast.SelectorExpr); ok && s.Sel.Name == "CommandLine" {
		x = s.X
	}
	id, ok := x.(*ast.Ident)
	return ok && id.Name == "flag"
}

// The part full of .ci/run finds its tests by their calls of wiretest.Effort. It would miss a test that reads
// the variable itself.
func TestOnlyWiretestReadsTheEffort(t *testing.T) {
	const name = `"OTTLA_` + `EFFORT"`
	inspectTests(t, name, func(n ast.Node, where token.Position) {
		literal, ok := n.(*ast.BasicLit)
		if ok && literal.Value == name && !strings.HasPrefix(where.Filename, "wire/wiretest/") {
			t.Errorf("%s: call wiretest.Effort instead", where)
		}
	})
}

// inspectTests visits each node of the test files that contain a text, in all modules.
func inspectTests(t *testing.T, text string, visit func(ast.Node, token.Position)) {
	tree := os.DirFS(root(t))
	require.NoError(t, fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (d.Name() == ".git" || d.Name() == "testdata") {
			return fs.SkipDir
		}
		if !strings.HasSuffix(name, "_test.go") {
			return nil
		}
		source, err := fs.ReadFile(tree, name)
		if err != nil || !strings.Contains(string(source), text) {
			return err
		}
		set := token.NewFileSet()
		file, err := parser.ParseFile(set, name, source, 0)
		if err != nil {
			return err
		}
		for n := range ast.Preorder(file) {
			visit(n, set.Position(n.Pos()))
		}
		return nil
	}))
}
