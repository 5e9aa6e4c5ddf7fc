package manual

import (
	"go/types"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var (
	spans = regexp.MustCompile("`([^`]+)`")
	// qualified is pkg.Name or pkg.Type.Member, anywhere in a span.
	qualified = regexp.MustCompile(`(?:^|[^\w./])([a-z]\w*)\.([A-Z]\w*)(?:\.([A-Z]\w*))?`)
	// leading is Name, Type.Member or variable.Member at the start of a span.
	leading = regexp.MustCompile(`^\*?(?:(\w+)\.)?([A-Z]\w*[a-z]\w*)(?:$|[({\[])`)
	// setting is a key, a variable, a metric, an error code or a flag.
	setting = regexp.MustCompile(`^([a-z]+(?:\.[a-z0-9]+)+|[A-Za-z]+(?:_[A-Za-z0-9]+)+|--[a-z][a-z-]*)(?:$|[= {])`)
	words   = regexp.MustCompile(`[\w.-]*\w`)
)

// index has all names that a page may mention.
type index struct {
	*library
	names map[string]bool // Name and Type.Member of the library
	words map[string]bool // of the product's source, its data and its help texts
}

func newIndex(t *testing.T) *index {
	l, err := loadLibrary()
	require.NoError(t, err)
	x := &index{library: l, names: map[string]bool{}, words: map[string]bool{}}
	for _, pkg := range l.byName {
		for _, name := range pkg.Scope().Names() {
			x.names[name] = true
			if typ, ok := pkg.Scope().Lookup(name).(*types.TypeName); ok {
				for _, member := range members(typ.Type()) {
					x.names[member], x.names[name+"."+member] = true, true
				}
			}
		}
	}
	add := func(text string) {
		for _, word := range words.FindAllString(text, -1) {
			x.words[word] = true
		}
	}
	require.NoError(t, filepath.WalkDir(root, func(file string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (d.Name() == ".git" || d.Name() == "testdata" || d.Name() == "interop"):
			return filepath.SkipDir
		case d.IsDir() || strings.HasSuffix(file, "_test.go") || strings.HasSuffix(file, ".md"):
			return nil
		}
		text, err := os.ReadFile(file)
		add(d.Name() + " " + string(text))
		return err
	}))
	for _, help := range helpTexts(t) {
		add(help)
	}
	return x
}

// members returns the fields and methods of a type, the promoted ones too.
func members(typ types.Type) (names []string) {
	if fields, ok := typ.Underlying().(*types.Struct); ok {
		for field := range fields.Fields() {
			names = append(names, field.Name())
			if field.Embedded() {
				names = append(names, members(field.Type())...)
			}
		}
	}
	if !types.IsInterface(typ) {
		typ = types.NewPointer(typ)
	}
	for method := range types.NewMethodSet(typ).Methods() {
		names = append(names, method.Obj().Name())
	}
	return names
}

// unknown returns the names in a span that do not exist.
func (x *index) unknown(span string) (names []string) {
	for _, m := range qualified.FindAllStringSubmatch(span, -1) {
		pkg := x.byName[m[1]]
		if pkg == nil {
			continue
		}
		object := pkg.Scope().Lookup(m[2])
		if object == nil {
			names = append(names, m[1]+"."+m[2])
		} else if m[3] != "" {
			if member, _, _ := types.LookupFieldOrMethod(object.Type(), true, pkg, m[3]); member == nil {
				names = append(names, m[1]+"."+m[2]+"."+m[3])
			}
		}
	}
	if m := leading.FindStringSubmatch(span); m != nil && x.byName[m[1]] == nil {
		name := m[2]
		if m[1] != strings.ToLower(m[1]) {
			name = m[1] + "." + name
		}
		if !x.names[name] && !x.words[name] {
			names = append(names, name)
		}
	}
	if m := setting.FindStringSubmatch(span); m != nil && !x.words[m[1]] {
		names = append(names, m[1])
	}
	return names
}

func TestNamesExist(t *testing.T) {
	x := newIndex(t)
	for _, span := range []string{"consumer.Nothing(1)", "producer.Record.Nothing", "Producer.Poll", "c.NoSuchMethod()",
		"NoSuchOption", "no.such.key=1", "OTTLA_NO_SUCH_VARIABLE", "--no-such-flag"} {
		require.NotEmpty(t, x.unknown(span), "the check misses %s", span)
	}
	checked := 0
	for _, p := range append(manual(t), readPage(t, "README.md")) {
		foreign := map[string]bool{}
		for _, line := range p.hidden {
			if list, ok := strings.CutPrefix(line, "foreign:"); ok {
				for name := range strings.FieldsSeq(list) {
					foreign[name] = true
				}
			}
		}
		for _, span := range spans.FindAllStringSubmatch(p.prose, -1) {
			checked++
			for _, name := range x.unknown(span[1]) {
				if !foreign[name] {
					t.Errorf("%s: there is no %s", p.name, name)
				}
			}
			for _, problem := range checkCommands(t, span[1]) {
				// The upgrade step for a removed flag has to name it with its command.
				if _, flag, _ := strings.Cut(problem, " has no flag "); !foreign[flag] {
					t.Errorf("%s: %s", p.name, problem)
				}
			}
		}
	}
	assert.NotZero(t, checked)
	t.Log(checked, "spans")
}
