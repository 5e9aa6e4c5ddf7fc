package archtest

import (
	"bytes"
	"go/ast"
	"go/doc"
	"go/doc/comment"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// reference is the Go reference as pkg.go.dev builds it, for the packages that programs can import.
type reference struct {
	packages map[string]*doc.Package   // by import path
	examples map[string][]*doc.Example // by file
}

var ourReference = sync.OnceValues(func() (reference, error) { return readReference(os.DirFS(rootPath)) })

func readReference(tree fs.FS) (reference, error) {
	ref := reference{packages: map[string]*doc.Package{}, examples: map[string][]*doc.Example{}}
	set := token.NewFileSet()
	byDir := map[string][]*ast.File{}
	err := fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		hidden := strings.HasPrefix(d.Name(), ".") && name != "."
		if d.IsDir() && (hidden || within(d.Name(), []string{"internal", "testdata", "examples", "interop"})) {
			return fs.SkipDir
		}
		if !strings.HasSuffix(name, ".go") {
			return nil
		}

		text, err := fs.ReadFile(tree, name)
		isTest := strings.HasSuffix(name, "_test.go")
		if err != nil || (isTest && !bytes.Contains(text, []byte("\nfunc Example"))) {
			return err
		}
		mode := parser.ParseComments
		if !isTest {
			mode |= parser.SkipObjectResolution // only doc.Examples needs it
		}
		f, err := parser.ParseFile(set, name, text, mode)
		if err != nil {
			return err
		}
		if isTest {
			ref.examples[name] = doc.Examples(f)
		} else {
			byDir[path.Dir(name)] = append(byDir[path.Dir(name)], f)
		}
		return nil
	})
	if err != nil {
		return ref, err
	}

	for dir, files := range byDir {
		importPath := path.Join(modulePath, dir)
		ref.packages[importPath], err = doc.NewFromFiles(set, files, importPath)
		if err != nil {
			return ref, err
		}
	}
	return ref, nil
}

// commentsOf returns the comments in which the reference shows links. Those of fields are shown as code.
func commentsOf(p *doc.Package) []string {
	all := []string{p.Doc}
	add := func(funcs []*doc.Func, values []*doc.Value) {
		for _, f := range funcs {
			all = append(all, f.Doc)
		}
		for _, v := range values {
			all = append(all, v.Doc)
		}
	}
	add(p.Funcs, p.Consts)
	add(nil, p.Vars)
	for _, t := range p.Types {
		all = append(all, t.Doc)
		add(t.Funcs, t.Consts)
		add(t.Methods, t.Vars)
	}
	return all
}

// proseOf returns the text of paragraphs and lists, without code blocks.
func proseOf(blocks []comment.Block) (prose []comment.Text) {
	for _, b := range blocks {
		switch b := b.(type) {
		case *comment.Paragraph:
			prose = append(prose, b.Text...)
		case *comment.List:
			for _, item := range b.Items {
				prose = append(prose, proseOf(item.Content)...)
			}
		}
	}
	return prose
}

// bracketedName matches [Name], [*Type] or [pkg.Type.Method], but no index and no type argument.
var bracketedName = regexp.MustCompile(`(?:^|[\s(])(\[\*?(?:[a-z][\w./-]*\.)?[A-Z]\w*[a-z]\w*(?:\.[A-Z]\w*)?\])`)

// brokenLinks returns the names in brackets that lead nowhere.
func (ref reference) brokenLinks(p *doc.Package) (broken []string) {
	for _, text := range commentsOf(p) {
		for _, part := range proseOf(p.Parser().Parse(text).Content) {
			switch part := part.(type) {
			case comment.Plain: // the parser leaves a name that it cannot find as text
				for _, m := range bracketedName.FindAllStringSubmatch(string(part), -1) {
					broken = append(broken, m[1])
				}
			case *comment.DocLink: // the parser does not look into other packages
				if !ref.has(part) {
					broken = append(broken, part.DefaultURL(""))
				}
			}
		}
	}
	return broken
}

// has reports whether the target of a link exists. It believes links to other modules.
func (ref reference) has(link *comment.DocLink) bool {
	if _, isOurs := ours(link.ImportPath); !isOurs {
		return true
	}
	target := ref.packages[link.ImportPath]
	return target != nil && (link.Name == "" || target.Parser().LookupSym(link.Recv, link.Name))
}

func TestDocLinksResolve(t *testing.T) {
	ref, err := ourReference()
	require.NoError(t, err)
	require.Contains(t, ref.packages, modulePath+"/consumer")
	for importPath, p := range ref.packages {
		assert.Empty(t, ref.brokenLinks(p), "%s: a link to another package needs an import of it, or its whole path", importPath)
	}
}

// The reasons why a reader cannot copy an Example from pkg.go.dev, each with its remedy.
const (
	notWhole     = "the page would show only its body: declare all that it uses in its own file, in a package named *_test"
	usesInternal = "it imports an internal package, which no reader can"
)

// whyNotCopyable returns one of those reasons, or "".
func whyNotCopyable(e *doc.Example) string {
	if e.Play == nil {
		return notWhole
	}
	for node := range ast.Preorder(e.Play) {
		if spec, ok := node.(*ast.ImportSpec); ok && strings.Contains(spec.Path.Value, "/internal/") {
			return usesInternal
		}
	}
	return ""
}

func TestExamplesAreWholePrograms(t *testing.T) {
	ref, err := ourReference()
	require.NoError(t, err)
	require.NotEmpty(t, ref.examples)
	for file, examples := range ref.examples {
		for _, e := range examples {
			if why := whyNotCopyable(e); why != "" {
				t.Errorf("%s: Example%s: %s", file, e.Name, why)
			}
		}
	}
}

func TestFaultsOfTheReferenceAreFound(t *testing.T) {
	ref, err := readReference(fstest.MapFS{
		"a/a.go": {Data: []byte("package a\n\nfunc Known() {}\n")},
		"b/b.go": {Data: []byte(`// Package b links [Own], [a.Known] and list[Index], but also [Gone], [a.Gone] and [c.Known].
package b

import "` + modulePath + `/a"

func Own() { a.Known() }
`)},
		"b/example_test.go": {Data: []byte(`package b_test

import "` + modulePath + `/b/internal/peer"

func here()            {}
func Example_whole()   { here() }
func Example_hidden()  { elsewhere() }
func Example_private() { peer.Start() }
`)},
	})
	require.NoError(t, err)
	assert.Equal(t, []string{"[Gone]", "/" + modulePath + "/a#Gone", "[c.Known]"}, ref.brokenLinks(ref.packages[modulePath+"/b"]))

	found := map[string]string{}
	for _, e := range ref.examples["b/example_test.go"] {
		found[e.Name] = whyNotCopyable(e)
	}
	assert.Equal(t, map[string]string{"_whole": "", "_hidden": notWhole, "_private": usesInternal}, found)
}
