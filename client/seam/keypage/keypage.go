// Package keypage generates a package's KEYS.md, which lists the keys of Kafka's Java clients that the package accepts
// and refuses. Tests use it.
package keypage

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/ottla-kafka/ottla/client/internal/property"
)

// Test compares the file KEYS.md in the test's directory with the page for keys. With update it writes the file. The page names the
// command that writes it. If the file names another command there, Test keeps that one.
func Test[C any](t *testing.T, update bool, keys property.Table[C]) {
	t.Helper()
	text, err := render(keys)
	if err != nil {
		t.Fatal(err)
	}
	have, err := os.ReadFile("KEYS.md")
	if err != nil && !update {
		t.Fatal(err)
	}
	command := fmt.Sprintf("go test -run %s -update", t.Name())
	if own := commandLine.FindSubmatch(have); own != nil && string(own[1]) != usualCommand {
		command = string(own[1])
		text = strings.Replace(text, usualCommand, command, 1)
	}
	if update {
		if err := os.WriteFile("KEYS.md", []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if !bytes.Equal(have, []byte(text)) {
		t.Errorf("KEYS.md is not what the table of keys says; run: %s", command)
	}
}

const usualCommand = "go test -run Keys -update"

var commandLine = regexp.MustCompile("(?m)^A test writes this page: `(.+)`\\.$")

// render returns the page for a table. It reads the Go files of the current directory to find the options' names.
func render[C any](keys property.Table[C]) (string, error) {
	pkg, options, err := exported()
	if err != nil {
		return "", err
	}
	var taken, differing, refused strings.Builder
	var reasons []string
	refusals := map[string][]string{}
	for _, p := range keys {
		if !property.Known(p.Key) {
			return "", fmt.Errorf("%s is missing in client/internal/property/known.go", p.Key)
		}
		if p.Refuse != "" {
			if refusals[p.Refuse] == nil {
				reasons = append(reasons, p.Refuse)
			}
			refusals[p.Refuse] = append(refusals[p.Refuse], "`"+p.Key+"`")
			continue
		}
		option, err := optionOf(p, options)
		if err != nil {
			return "", err
		}
		def := printed(p.Default)
		if ours, why, ok := strings.Cut(p.Differs, ": "); ok {
			fmt.Fprintf(&differing, "* `%s`: %s. Reason: %s.\n", p.Key, ours, why)
			def = fmt.Sprintf("%s (Kafka: %s)", ours, def)
		}
		fmt.Fprintf(&taken, "| `%s` | `%s` | %s | %s |\n", p.Key, option, def, strings.ReplaceAll(p.Doc, "|", "\\|"))
	}
	for _, why := range reasons {
		fmt.Fprintf(&refused, "* %s: %s.\n", strings.Join(refusals[why], ", "), why)
	}
	text := fmt.Sprintf("# Keys of Kafka's Java clients in package %s\n\n"+
		"`%[1]s.Properties` takes these keys. It ignores keys of the other packages, so one map serves them all.\n"+
		"A test writes this page: `"+usualCommand+"`.\n\n"+
		"| key | option or field | default | what it does |\n|---|---|---|---|\n%s", pkg, taken.String())
	if differing.Len() > 0 {
		text += "\n## Defaults that differ from Kafka's\n\n" + differing.String()
	}
	if refused.Len() > 0 {
		text += "\n## Keys that are refused\n\nA refused key is an error, unless its value is Kafka's default.\n\n" + refused.String()
	}
	return text, nil
}

// printed is a default as the page shows it.
func printed(def string) string {
	if def == "" || def == "(null)" {
		return "none"
	}
	return shortClasses.ReplaceAllString(def, "")
}

// shortClasses finds the packages of Java classes.
var shortClasses = regexp.MustCompile(`(class )?org\.apache\.kafka\.[a-z.]*`)

// optionOf names the option that does what the key does, or else the field of Config.
func optionOf[C any](p property.Property[C], options map[string]bool) (string, error) {
	if p.Option != "" {
		field, isField := strings.CutPrefix(p.Option, "Config.")
		_, isFunc := options[p.Option]
		if isFunc || (isField && hasField(reflect.TypeFor[C](), field)) {
			return p.Option, nil
		}
		return "", fmt.Errorf("%s: there is no %s", p.Key, p.Option)
	}
	if p.Field == nil {
		return "", fmt.Errorf("%s: set Option to the option or the field that does the same", p.Key)
	}
	c := new(C)
	path := pathTo(reflect.ValueOf(c).Elem(), reflect.ValueOf(p.Field(c)))
	if path == "" {
		return "", fmt.Errorf("%s: Field returns no field", p.Key)
	}
	if name := path[strings.LastIndexByte(path, '.')+1:]; options[name] {
		return name, nil
	}
	return "Config." + path, nil
}

func hasField(t reflect.Type, path string) bool {
	for name := range strings.SplitSeq(path, ".") {
		f, ok := t.FieldByName(name)
		if !ok {
			return false
		}
		t = f.Type
	}
	return true
}

// pathTo finds the field of a struct to which a pointer points, as "Group.ID".
func pathTo(in, to reflect.Value) string {
	for i := range in.NumField() {
		f, name := in.Field(i), in.Type().Field(i).Name
		if f.Addr().Pointer() == to.Pointer() && f.Type() == to.Type().Elem() {
			return name
		}
		if f.Kind() == reflect.Struct {
			if rest := pathTo(f, to); rest != "" {
				return name + "." + rest
			}
		}
	}
	return ""
}

// exported returns the name of the package in the current directory, and its exported functions. Those that return an
// Option map to true.
func exported() (pkg string, options map[string]bool, err error) {
	files, err := filepath.Glob("*.go")
	if err != nil {
		return "", nil, err
	}
	options = map[string]bool{}
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			return "", nil, err
		}
		pkg = f.Name.Name
		for _, d := range f.Decls {
			if fn, ok := d.(*ast.FuncDecl); ok && fn.Recv == nil && fn.Name.IsExported() {
				options[fn.Name.Name] = returnsOption(fn.Type)
			}
		}
	}
	return pkg, options, nil
}

func returnsOption(f *ast.FuncType) bool {
	if f.Results == nil || len(f.Results.List) != 1 {
		return false
	}
	name, ok := f.Results.List[0].Type.(*ast.Ident)
	return ok && name.Name == "Option"
}
