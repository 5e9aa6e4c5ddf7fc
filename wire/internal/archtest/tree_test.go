package archtest

import (
	"go/ast"
	"go/parser"
	"go/printer"
	"go/token"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"runtime/debug"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

const modulePath = "github.com/ottla-kafka/ottla"

func TestMain(m *testing.M) {
	debug.SetGCPercent(400) // the syntax trees live until the end, so a collection finds little
	m.Run()
}

// source is one Go file of the module.
type source struct {
	dir     string // below the root, with slashes
	name    string
	test    bool
	imports []string
}

func (s *source) String() string { return path.Join(s.dir, s.name) }

const rootPath = "../../.."

// root returns the directory of the root go.mod.
func root(t *testing.T) string {
	dir, err := filepath.Abs(rootPath)
	require.NoError(t, err)
	require.FileExists(t, filepath.Join(dir, "go.mod"))
	return dir
}

// walk calls fn with every Go file of the root module. It skips nested modules.
func walk(t *testing.T, fn func(dir, name string)) {
	top := root(t)
	require.NoError(t, filepath.WalkDir(top, func(p string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			_, nested := os.Stat(filepath.Join(p, "go.mod"))
			if p != top && (nested == nil || d.Name() == "testdata" || strings.HasPrefix(d.Name(), ".") || strings.HasPrefix(d.Name(), "_")) {
				return filepath.SkipDir
			}
			return nil
		}
		if strings.HasSuffix(p, ".go") {
			dir, err := filepath.Rel(top, filepath.Dir(p))
			if err != nil {
				return err
			}
			fn(filepath.ToSlash(dir), d.Name())
		}
		return nil
	}))
}

func parseFile(t *testing.T, dir, name string, mode parser.Mode) (*ast.File, *token.FileSet) {
	set := token.NewFileSet()
	f, err := parser.ParseFile(set, filepath.Join(root(t), filepath.FromSlash(dir), name), nil, mode|parser.SkipObjectResolution)
	require.NoError(t, err)
	return f, set
}

// allSources is read by the first test that needs it.
var allSources []source

func sources(t *testing.T) []source {
	if allSources != nil {
		return allSources
	}

	var all []source
	walk(t, func(dir, name string) {
		f, _ := parseFile(t, dir, name, parser.ImportsOnly)
		s := source{dir: dir, name: name, test: strings.HasSuffix(name, "_test.go")}
		for _, i := range f.Imports {
			p, err := strconv.Unquote(i.Path.Value)
			require.NoError(t, err)
			s.imports = append(s.imports, p)
		}
		all = append(all, s)
	})
	require.NotEmpty(t, all)
	allSources = all
	return all
}

// productFile is a hand-written Go file that is not a test.
type productFile struct {
	path, dir string // below the root, with slashes
	text      string
	syntax    *ast.File
	set       *token.FileSet
}

func (f productFile) position(n ast.Node) token.Position { return f.set.Position(n.Pos()) }

// handWritten returns the product files of all modules, for all platforms.
func handWritten(t *testing.T) []productFile {
	files, err := productFiles()
	require.NoError(t, err)
	require.NotEmpty(t, files)
	return files
}

var productFiles = sync.OnceValues(func() ([]productFile, error) { return readProductFiles(os.DirFS(rootPath)) })

func readProductFiles(tree fs.FS) ([]productFile, error) {
	var files []productFile
	set := token.NewFileSet()
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		hidden := strings.HasPrefix(d.Name(), ".") && name != "." && name != ".ci"
		if d.IsDir() && (hidden || d.Name() == "testdata") {
			return fs.SkipDir
		}
		if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return nil
		}
		text, err := fs.ReadFile(tree, name)
		if err != nil {
			return err
		}
		syntax, err := parser.ParseFile(set, name, text, parser.ParseComments|parser.SkipObjectResolution)
		if err == nil && !ast.IsGenerated(syntax) {
			files = append(files, productFile{name, path.Dir(name), string(text), syntax, set})
		}
		return err
	})
	return files, err
}

// within reports whether dir is one of some, or below one.
func within(dir string, some []string) bool {
	for _, s := range some {
		if dir == s || strings.HasPrefix(dir, s+"/") {
			return true
		}
	}
	return false
}

// ours returns the directory of an import of this module.
func ours(importPath string) (string, bool) {
	if importPath == modulePath {
		return ".", true
	}
	return strings.CutPrefix(importPath, modulePath+"/")
}

func topPackage(dir string) string {
	if within(dir, []string{serdes}) {
		return serdes
	}
	first, _, _ := strings.Cut(dir, "/")
	return first
}

// textOf returns the source of an expression. Package go/types can do that too, but takes four seconds to compile.
func textOf(e ast.Expr) string {
	if name, ok := e.(*ast.Ident); ok {
		return name.Name
	}
	if s, ok := e.(*ast.SelectorExpr); ok { // most other cases, for which the printer is slow
		return textOf(s.X) + "." + s.Sel.Name
	}
	var text strings.Builder
	_ = printer.Fprint(&text, token.NewFileSet(), e) // a Builder cannot fail
	return text.String()
}
