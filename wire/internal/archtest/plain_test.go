package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// The kinds of packed statement, each with its remedy.
const (
	effectInHead = "the head of this if or switch has an effect: make the effect a statement of its own"
	manyValues   = "this assigns three or more values: assign them one by one, and mind that all were read before any was written"
	bareAnd      = "&& inside || needs parentheses"
)

// packing returns the kind of packed statement that a node is, or "".
func packing(node ast.Node) string {
	switch n := node.(type) {
	case *ast.IfStmt:
		if isEffect(n.Init) && !isErrorCheck(n) {
			return effectInHead
		}
	case *ast.SwitchStmt:
		if isEffect(n.Init) {
			return effectInHead
		}
	case *ast.TypeSwitchStmt:
		if isEffect(n.Init) {
			return effectInHead
		}
	case *ast.AssignStmt:
		if len(n.Rhs) >= 3 {
			return manyValues
		}
	case *ast.ValueSpec:
		if len(n.Values) >= 3 {
			return manyValues
		}
	case *ast.BinaryExpr:
		if n.Op == token.LOR && (isAnd(n.X) || isAnd(n.Y)) {
			return bareAnd
		}
	}
	return ""
}

// isEffect reports whether the statement in a head does anything but declare variables for it.
func isEffect(init ast.Stmt) bool {
	if assign, ok := init.(*ast.AssignStmt); ok {
		return assign.Tok != token.DEFINE
	}
	return init != nil
}

// isErrorCheck reports whether s is Go's idiom `if err = f(); err != nil`, which keeps no result but the error.
func isErrorCheck(s *ast.IfStmt) bool {
	assign, ok := s.Init.(*ast.AssignStmt)
	if !ok || len(assign.Rhs) != 1 {
		return false
	}
	var kept []string
	for _, left := range assign.Lhs {
		if name := textOf(left); name != "_" {
			kept = append(kept, name)
		}
	}
	_, isCall := assign.Rhs[0].(*ast.CallExpr)
	return isCall && strings.Join(kept, ",") == "err" && textOf(s.Cond) == "err != nil"
}

func isAnd(x ast.Expr) bool {
	b, ok := x.(*ast.BinaryExpr)
	return ok && b.Op == token.LAND
}

func TestEachStatementDoesOneThing(t *testing.T) {
	for _, f := range handWritten(t) {
		for node := range ast.Preorder(f.syntax) {
			if kind := packing(node); kind != "" {
				t.Errorf("%s: %s", f.position(node), kind)
			}
		}
	}
}

// parseSample parses statements as the body of a function.
func parseSample(t *testing.T, statements string) *ast.File {
	f, err := parser.ParseFile(token.NewFileSet(), "", "package p; func _() {\n"+statements+"\n}", 0)
	require.NoError(t, err)
	return f
}

func TestPackedStatementsAreFound(t *testing.T) {
	for sample, want := range map[string]string{
		"if warn(); ok {}":                  effectInHead,
		"if n++; n > 1 {}":                  effectInHead,
		"if n += 2; n > 1 {}":               effectInHead,
		"if c <- 1; ok {}":                  effectInHead,
		"if a {} else if l.on = b; l.on {}": effectInHead,
		"if x, err = f(); err != nil {}":    effectInHead,
		"if err = f(); ok {}":               effectInHead,
		"switch n = f(); n {}":              effectInHead,
		"switch f(); x.(type) {}":           effectInHead,
		"a, b, c = 1, 2, 3":                 manyValues,
		"for a, b, c := 1, 2, 3; ; {}":      manyValues,
		"var a, b, c = 1, 2, 3":             manyValues,
		"_ = a || b && c":                   bareAnd,
		"go func() { f(a && b || c) }()":    bareAnd,

		"if x := f(); x > 0 {}":          "",
		"if err = f(); err != nil {}":    "",
		"if _, err = f(); err != nil {}": "",
		"a, b = b, a":                    "",
		"a, b, c := f()":                 "",
		"_ = a || (b && c)":              "",
	} {
		got := ""
		for node := range ast.Preorder(parseSample(t, sample)) {
			got += packing(node)
		}
		assert.Equal(t, want, got, sample)
	}
}

// terms counts the operands that && and || join in x.
func terms(x ast.Expr) int {
	switch x := ast.Unparen(x).(type) {
	case *ast.BinaryExpr:
		if x.Op == token.LAND || x.Op == token.LOR {
			return terms(x.X) + terms(x.Y)
		}
	case *ast.UnaryExpr:
		return terms(x.X)
	}
	return 1
}

// unnamedConditions counts the conditions of more than maxTerms terms. One that is assigned has the name of its
// variable, and one that is returned has that of its function.
func unnamedConditions(f *ast.File) int {
	count := 0
	ast.PreorderStack(f, nil, func(node ast.Node, above []ast.Node) bool {
		x, ok := node.(ast.Expr)
		if !ok || terms(x) <= maxTerms {
			return true
		}
		switch above[len(above)-1].(type) {
		case *ast.AssignStmt, *ast.ReturnStmt:
		default:
			count++
		}
		return false
	})
	return count
}

func TestUnnamedConditionsOnlyGetFewer(t *testing.T) {
	counts := map[string]int{}
	for _, f := range handWritten(t) {
		counts[topPackage(f.dir)] += unnamedConditions(f.syntax)
	}
	limit{what: "conditions of four or more terms", remedy: "give a name to a part of the one that you added",
		exceptions: longConditions, slack: 3}.check(t, counts)
}

func TestUnnamedConditionsAreCounted(t *testing.T) {
	for sample, want := range map[string]int{
		"if a && b && c {}":                            0,
		"if a && !(b || c) && d {}":                    1,
		"switch { case a || b || c || d || e: }":       1,
		"for a && b && c && d { f(a || b || c || d) }": 2,
		"ready := a && b && c && d":                    0,
		"return a && b && c && d":                      0,
	} {
		assert.Equal(t, want, unnamedConditions(parseSample(t, sample)), sample)
	}
}

// columns returns the width of a line, with four columns for a tab.
func columns(line string) int {
	line = strings.TrimRight(line, "\r\n")
	return utf8.RuneCountInString(line) + 3*strings.Count(line, "\t")
}

// longLines returns the numbers of the lines above maxColumns. Struct tags do not count, because Go cannot wrap them.
func (f productFile) longLines() (numbers []int) {
	tagColumns := map[int]int{} // by line
	for node := range ast.Preorder(f.syntax) {
		if field, ok := node.(*ast.Field); ok && field.Tag != nil {
			tagColumns[f.position(field.Tag).Line] += columns(field.Tag.Value)
		}
	}
	for i, line := range strings.Split(f.text, "\n") {
		if columns(line)-tagColumns[i+1] > maxColumns {
			numbers = append(numbers, i+1)
		}
	}
	return numbers
}

func TestLinesAreShort(t *testing.T) {
	for _, f := range handWritten(t) {
		for _, line := range f.longLines() {
			t.Errorf("%s:%d has more than %d columns: wrap it, at 120 if you can", f.path, line, maxColumns)
		}
	}
}

func TestLongLinesAreFound(t *testing.T) {
	x := func(n int) string { return strings.Repeat("x", n) }
	for sample, want := range map[string][]int{
		"//" + x(158):   nil,
		"//" + x(159):   {2},
		"\t//" + x(155): {2},

		"var s = `" + x(160) + "`":                {2},
		"type T struct{ A int `" + x(160) + "` }": nil,
		"type T struct{ A int `a` } //" + x(160):  {2},
	} {
		assert.Equal(t, want, sampleFiles(t, sample)[0].longLines(), sample)
	}
}
