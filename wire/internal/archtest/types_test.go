package archtest

import (
	"go/ast"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// These checks read only syntax, because loading the types of all packages would take seconds.

// isPublic reports whether users can import a name that the file declares.
func (f productFile) isPublic(name string) bool {
	internal := slices.Contains(strings.Split(f.dir, "/"), "internal")
	return ast.IsExported(name) && !internal && f.syntax.Name.Name != "main"
}

// specs returns the types, variables, constants and imports that the file declares outside functions.
func (f productFile) specs() []ast.Spec {
	var all []ast.Spec
	for _, decl := range f.syntax.Decls {
		if group, ok := decl.(*ast.GenDecl); ok {
			all = append(all, group.Specs...)
		}
	}
	return all
}

// fullName returns the name of a type with its package, such as "consumer/internal/claims.Group" or "sync.Mutex". It
// drops a star and type arguments.
func (f productFile) fullName(typ ast.Expr) string {
	name := strings.TrimPrefix(textOf(typ), "*")
	name, _, _ = strings.Cut(name, "[")
	qualifier, selected, imported := strings.Cut(name, ".")
	if !imported {
		return f.dir + "." + name
	}

	for _, i := range f.syntax.Imports {
		importPath := strings.Trim(i.Path.Value, `"`)
		local := path.Base(importPath)
		if i.Name != nil {
			local = i.Name.Name
		}
		if local == qualifier {
			dir, _ := ours(importPath)
			return dir + "." + selected
		}
	}
	return name
}

// A declaredInterface has the names that an interface lists.
type declaredInterface struct {
	public   bool
	methods  []string
	embedded []string // full names
}

type declaredInterfaces map[string]declaredInterface // by full name

func interfacesOf(files []productFile) declaredInterfaces {
	all := declaredInterfaces{}
	for _, f := range files {
		for _, spec := range f.specs() {
			typ, ok := spec.(*ast.TypeSpec)
			if !ok {
				continue
			}
			body, ok := typ.Type.(*ast.InterfaceType)
			if !ok {
				continue
			}

			declared := declaredInterface{public: f.isPublic(typ.Name.Name)}
			for _, field := range body.Methods.List {
				if field.Names == nil {
					declared.embedded = append(declared.embedded, f.fullName(field.Type))
				} else {
					declared.methods = append(declared.methods, field.Names[0].Name)
				}
			}
			all[f.dir+"."+typ.Name.Name] = declared
		}
	}
	return all
}

// methodSet includes the methods of embedded interfaces, so that splitting the list gains nothing. An interface of
// another module counts as one method.
func (all declaredInterfaces) methodSet(name string) map[string]bool {
	declared, ok := all[name]
	if !ok {
		return map[string]bool{name: true}
	}
	set := map[string]bool{}
	for _, method := range declared.methods {
		set[method] = true
	}
	for _, embedded := range declared.embedded {
		maps.Copy(set, all.methodSet(embedded))
	}
	return set
}

// interfaceSizes counts the methods of each interface outside the public API.
func interfaceSizes(files []productFile) map[string]int {
	counts := map[string]int{}
	all := interfacesOf(files)
	for name, declared := range all {
		if !declared.public {
			counts[name] = len(all.methodSet(name))
		}
	}
	return counts
}

// hasMutex reports whether a type or a value names a mutex.
func (f productFile) hasMutex(x ast.Expr) bool {
	if x == nil {
		return false
	}
	found := false
	ast.Inspect(x, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.StructType, *ast.FuncLit: // what is declared inside has a name of its own
			return false
		case *ast.SelectorExpr:
			found = found || slices.Contains([]string{"sync.Mutex", "sync.RWMutex", "sync.Locker"}, f.fullName(n))
		}
		return true
	})
	return found
}

// mutexFields counts the exported fields of a type that are mutexes. An embedded mutex is one, named Mutex.
func (f productFile) mutexFields(typ *ast.TypeSpec) int {
	count := 0
	for node := range ast.Preorder(typ.Type) {
		body, ok := node.(*ast.StructType)
		if !ok {
			continue
		}
		for _, field := range body.Fields.List {
			exported := field.Names == nil || slices.ContainsFunc(field.Names, (*ast.Ident).IsExported)
			if exported && f.hasMutex(field.Type) {
				count++
			}
		}
	}
	return count
}

// exportedMutexCounts counts the exported mutexes of each type and each variable outside the public API.
func exportedMutexCounts(files []productFile) map[string]int {
	counts := map[string]int{}
	for _, f := range files {
		for _, spec := range f.specs() {
			switch s := spec.(type) {
			case *ast.TypeSpec:
				if !f.isPublic(s.Name.Name) {
					counts[f.dir+"."+s.Name.Name] += f.mutexFields(s)
				}
			case *ast.ValueSpec:
				mutex := f.hasMutex(s.Type) || slices.ContainsFunc(s.Values, f.hasMutex)
				for _, name := range s.Names {
					if mutex && name.IsExported() && !f.isPublic(name.Name) {
						counts[f.dir+"."+name.Name]++
					}
				}
			}
		}
	}
	return counts
}

func TestInterfacesHaveFewMethods(t *testing.T) {
	limit{what: "methods", remedy: "let each caller name only those that it needs", most: maxInterfaceMethods,
		exceptions: largeInterfaces}.check(t, interfaceSizes(handWritten(t)))
}

func TestNoMutexIsExported(t *testing.T) {
	limit{what: "exported mutexes", remedy: "make the mutex private, and lock it in the methods of its owner",
		exceptions: exportedMutexes}.check(t, exportedMutexCounts(handWritten(t)))
}

// sampleFiles returns the same declarations in a public package, a, and in an internal one, a/internal/b.
func sampleFiles(t *testing.T, declarations string) []productFile {
	files, err := readProductFiles(fstest.MapFS{
		"a/a.go":            {Data: []byte("package a\n" + declarations)},
		"a/internal/b/b.go": {Data: []byte("package b\n" + declarations)},
		"c/c.go":            {Data: []byte("package c\ntype Pair[T any] interface{ One(); Two() }")},
	})
	require.NoError(t, err)
	return files
}

func TestMethodsOfEmbeddedInterfacesCount(t *testing.T) {
	files := sampleFiles(t, `
		import ("io"; other "`+modulePath+`/c")
		type I interface{ other.Pair[int]; Two(); Three() }
		type j interface{ I; io.Closer }`)
	assert.Equal(t, map[string]int{"a.j": 4, "a/internal/b.I": 3, "a/internal/b.j": 4}, interfaceSizes(files))
}

func TestExportedMutexesAreFound(t *testing.T) {
	for sample, want := range map[string]int{
		"type X struct{ Mu sync.Mutex }":                  1,
		"type X struct{ A *sync.RWMutex; B sync.Locker }": 2,
		"type X struct{ sync.Mutex }":                     1,
		"type X struct{ In struct{ Mu sync.Mutex } }":     1,
		"var X sync.Mutex":                                1,
		"var X = new(sync.Mutex)":                         1,

		"type X struct{ mu sync.Mutex; Once sync.Once }": 0,
		"var X struct{ mu sync.Mutex }":                  0,
		"var x sync.Mutex":                               0,
	} {
		counts := exportedMutexCounts(sampleFiles(t, "import \"sync\"\n"+sample))
		assert.Equal(t, want, counts["a/internal/b.X"]+counts["a/internal/b.x"], sample)
		assert.Zero(t, counts["a.X"], "the public API cannot change: %s", sample)
	}
}
