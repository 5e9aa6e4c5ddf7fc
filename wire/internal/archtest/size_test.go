package archtest

import (
	"go/ast"
	"go/parser"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
)

// checkLimit fails for each count above the limit that has no exception. An exception must equal its count, so the
// list only shrinks.
func checkLimit(t *testing.T, what string, counts map[string]int, limit int, exceptions map[string]int) {
	assert.NotEmpty(t, counts)
	for name, n := range counts {
		if _, excepted := exceptions[name]; !excepted && n > limit {
			t.Errorf("%s has %d %s, and the limit is %d: split it", name, n, what, limit)
		}
	}
	for name, allowed := range exceptions {
		switch n := counts[name]; {
		case n > allowed:
			t.Errorf("%s has %d %s, and may not grow beyond %d: split it", name, n, what, allowed)
		case n <= limit:
			t.Errorf("%s has only %d %s now: delete its exception", name, n, what)
		case n < allowed:
			t.Errorf("%s has only %d %s now: lower its exception from %d", name, n, what, allowed)
		}
	}
}

func TestPackagesHaveFewFiles(t *testing.T) {
	counts := map[string]int{}
	for _, s := range sources(t) {
		if !s.test && !slices.Contains(filePerAPI, s.dir) {
			counts[s.dir]++
		}
	}
	checkLimit(t, "files", counts, maxFiles, largePackages)
}

func TestTypesHaveFewMethods(t *testing.T) {
	counts := map[string]int{}
	for _, s := range sources(t) {
		if s.test {
			continue
		}
		file, _ := parseFile(t, s.dir, s.name, parser.SkipObjectResolution)
		for _, decl := range file.Decls {
			if fn, ok := decl.(*ast.FuncDecl); ok && fn.Recv != nil && !fn.Name.IsExported() {
				counts[s.dir+"."+receiverName(fn.Recv.List[0].Type)]++
			}
		}
	}
	checkLimit(t, "unexported methods", counts, maxMethods, largeTypes)
}

func receiverName(typ ast.Expr) string {
	for node := range ast.Preorder(typ) {
		if name, ok := node.(*ast.Ident); ok {
			return name.Name
		}
	}
	return ""
}
