package archtest

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// publicAPI are the packages whose calls a program may wait in.
var publicAPI = []string{"client", "producer", "consumer", "groupmember", "admin", "txn", "fakebroker"}

// waits are methods that wait without a ctx of their own.
var waits = []string{"Wait", "Sleep"}

// A call that may wait takes a ctx as its first parameter. The API has no channels, because a channel that is not read
// blocks its writer.
func TestExportedCallsThatWaitTakeCtx(t *testing.T) {
	walk(t, func(dir, name string) {
		if !slices.Contains(publicAPI, dir) || strings.HasSuffix(name, "_test.go") {
			return
		}
		f, set := parseFile(t, dir, name, 0)
		for _, d := range f.Decls {
			fn, ok := d.(*ast.FuncDecl)
			if !ok || !fn.Name.IsExported() || fn.Recv != nil && !exportedReceiver(fn) {
				continue
			}
			where := set.Position(fn.Pos()).String() + " " + fn.Name.Name
			if at := ctxAt(fn.Type); at > 0 {
				t.Errorf("%s: ctx is not the first parameter", where)
			} else if at < 0 && fn.Body != nil && mayWait(fn.Body) {
				t.Errorf("%s: waits without a ctx", where)
			}
			ast.Inspect(fn.Type, func(n ast.Node) bool {
				if _, ok := n.(*ast.ChanType); ok {
					t.Errorf("%s: has a channel in its signature", where)
				}
				return true
			})
		}
	})
}

func exportedReceiver(fn *ast.FuncDecl) bool {
	found := false
	ast.Inspect(fn.Recv.List[0].Type, func(n ast.Node) bool {
		if id, ok := n.(*ast.Ident); ok && !found {
			found = id.IsExported()
			return false
		}
		return true
	})
	return found
}

// ctxAt is the index of the context.Context among the parameters' groups, -1 for none.
func ctxAt(fn *ast.FuncType) int {
	return slices.IndexFunc(fn.Params.List, func(f *ast.Field) bool {
		s, ok := f.Type.(*ast.SelectorExpr)
		return ok && s.Sel.Name == "Context"
	})
}

// mayWait reports whether the function itself blocks: in a receive, a select without default, or a Wait. Goroutines and
// function literals do not count.
func mayWait(body *ast.BlockStmt) bool {
	found := false
	ast.Inspect(body, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncLit, *ast.GoStmt:
			return false
		case *ast.SelectStmt:
			found = found || !slices.ContainsFunc(n.Body.List, func(s ast.Stmt) bool { return s.(*ast.CommClause).Comm == nil })
			return false
		case *ast.UnaryExpr:
			found = found || n.Op.String() == "<-"
		case *ast.CallExpr:
			if s, ok := n.Fun.(*ast.SelectorExpr); ok && slices.Contains(waits, s.Sel.Name) {
				found = found || len(n.Args) == 0 || s.Sel.Name == "Sleep"
			}
		}
		return true
	})
	return found
}
