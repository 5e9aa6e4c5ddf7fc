package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// otherDoublings are the statements that look like a doubling wait, and are something else. Each key is a file and the
// expression that doubles.
var otherDoublings = map[string]string{
	"consumer/table_window.go: w.limit":                             "a number of records",
	"examples/inorder/retry.go: time.Second << (q.Failures - 1)":    "a user's program; its state keeps the count",
	"fakebroker/internal/group/assignor/sticky.go: bits":            "a bit mask",
	"fakebroker/cmd/ottla/internal/records/consume_ranges.go: step": "a number of offsets",
	"fakebroker/internal/heap/pages.go: p.backoff":                  "a number of pages",
	"fakebroker/internal/registry/jsonschema/area.go: k":            "a bit mask",
	"producer/internal/clock/clock.go: p.pace":                      "a number of records",
	"txn/journal/internal/sending/machine.go: m.bytes":              "a number of bytes",

	"fakebroker/internal/raft/machine/end_quorum_epoch.go: m.o.BackoffMax >> (n - 1) << (position - 1)": "Kafka's " +
		"order of successors; it does not grow with failures",
}

func TestNoWaitIsDoubledByHand(t *testing.T) {
	seen := map[string]bool{}
	for _, file := range handWritten(t) {
		for _, expr := range doublings(file.syntax) {
			key := file.path + ": " + expr
			seen[key] = true
			if otherDoublings[key] == "" {
				t.Errorf("%s is doubled by hand: use client/seam/backoff or fakebroker/internal/wait", key)
			}
		}
	}
	for key := range otherDoublings {
		assert.True(t, seen[key], "%s is gone: delete it from otherDoublings", key)
	}
}

func TestDoublingsAreFoundInEachForm(t *testing.T) {
	for code, want := range map[string]int{
		"d *= 2":                              1,
		"d <<= 1":                             1,
		"d += d":                              1,
		"d = d * 3 / 2":                       1,
		"for ; ; d = min(2*d, most) {}":       1,
		"n, o.d = 0, min(max(2*o.d, a), b)":   1,
		"rest(min(first<<n, time.Second))":    1,
		"pause := first * (1 << n)":           1,
		"delay := first * math.Pow(2, n)":     1,
		"later(func() { retry(key, 2*gap) })": 1,
		"timeout := 2 * pause":                0,
		"mask := 1 << n":                      0,
		"wait(time.Second, 1<<20)":            0,
		"n = n*10 + digit":                    0,
	} {
		source := "package p; func retry(key, gap int) { " + code + " }"
		file, err := parser.ParseFile(token.NewFileSet(), "", source, 0)
		require.NoError(t, err)
		assert.Len(t, doublings(file), want, code)
	}
}

// The check of purity sees only direct imports, so it would let a machine sleep through package wait.
func TestMachinesUseOnlyThePurePartsOfWait(t *testing.T) {
	for _, file := range handWritten(t) {
		if !pure(file.dir) {
			continue
		}
		assert.False(t, file.imports(modulePath+"/client/seam/wait"), "%s imports client/seam/wait", file.path)
		for node := range ast.Preorder(file.syntax) {
			if s, ok := node.(*ast.SelectorExpr); ok && textOf(s.X) == "wait" {
				impure := []string{"Sleep", "Pause", "Signal", "Inbox", "NewInbox"}
				assert.NotContains(t, impure, s.Sel.Name, file.path)
			}
		}
	}
}

func (f productFile) imports(importPath string) bool {
	quoted := strconv.Quote(importPath)
	return slices.ContainsFunc(f.syntax.Imports, func(i *ast.ImportSpec) bool { return i.Path.Value == quoted })
}

// doublings returns what a file doubles. It knows no types, so it reports every variable that is multiplied in place or
// by a recursive call. It reports a power of two only in a statement that speaks of time.
func doublings(file *ast.File) (found []string) {
	var fn *ast.FuncDecl
	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.FuncDecl:
			fn = n
		case *ast.CallExpr:
			found = append(found, doubledParameters(fn, n)...)
		case *ast.AssignStmt:
			found = append(found, doubledTargets(n)...)
			found = append(found, powersOfTime(n)...)
		case *ast.ExprStmt, *ast.ReturnStmt, *ast.ValueSpec:
			found = append(found, powersOfTime(n)...)
		}
	}
	return found
}

// doubledTargets returns the variables that an assignment multiplies.
func doubledTargets(s *ast.AssignStmt) (found []string) {
	if s.Tok == token.DEFINE || len(s.Lhs) != len(s.Rhs) {
		return nil
	}
	operators := map[token.Token]token.Token{
		token.MUL_ASSIGN: token.MUL, token.SHL_ASSIGN: token.SHL, token.ADD_ASSIGN: token.ADD,
	}
	for i, target := range s.Lhs {
		value := s.Rhs[i]
		if op, ok := operators[s.Tok]; ok {
			value = &ast.BinaryExpr{X: target, Op: op, Y: value}
		}
		if name := textOf(target); multiplies(value, name) {
			found = append(found, name)
		}
	}
	return found
}

// doubledParameters returns the parameters of fn that it multiplies in a call of itself.
func doubledParameters(fn *ast.FuncDecl, call *ast.CallExpr) (found []string) {
	if fn == nil || !strings.HasSuffix("."+textOf(call.Fun), "."+fn.Name.Name) {
		return nil
	}
	var parameters []*ast.Ident
	for _, group := range fn.Type.Params.List {
		parameters = append(parameters, group.Names...)
	}
	for i, p := range parameters {
		if i < len(call.Args) && multiplies(call.Args[i], p.Name) {
			found = append(found, p.Name)
		}
	}
	return found
}

// multiplies reports whether a part of value is a small multiple of the variable.
func multiplies(value ast.Expr, variable string) bool {
	factors := []string{"1.5", "2", "3", "4"}
	for node := range ast.Preorder(value) {
		b, ok := node.(*ast.BinaryExpr)
		if !ok {
			continue
		}
		x, y := textOf(b.X), textOf(b.Y)
		switch {
		case b.Op == token.MUL && x == variable && slices.Contains(factors, y),
			b.Op == token.MUL && y == variable && slices.Contains(factors, x),
			b.Op == token.SHL && x == variable && y == "1",
			b.Op == token.ADD && x == variable && y == variable:
			return true
		}
	}
	return false
}

var wordOfTime = regexp.MustCompile(`(?i)wait|pause|backoff|delay|sleep|retry|interval|timeout|duration|second|minute`)

// powersOfTime returns the powers with a variable exponent in a statement, if one of its names speaks of time.
func powersOfTime(statement ast.Node) (found []string) {
	var names []string
	ast.Inspect(statement, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.FuncLit:
			return false // its statements are checked one by one
		case *ast.Ident:
			names = append(names, n.Name)
		case *ast.BinaryExpr:
			if _, constant := n.Y.(*ast.BasicLit); n.Op == token.SHL && !constant {
				found = append(found, textOf(n))
			}
		case *ast.CallExpr:
			if slices.Contains([]string{"math.Pow", "math.Exp2", "math.Ldexp"}, textOf(n.Fun)) {
				found = append(found, textOf(n))
			}
		}
		return true
	})
	if found == nil || !slices.ContainsFunc(names, wordOfTime.MatchString) {
		return nil
	}
	return found
}
