// Package jsonschema parses JSON Schemas, and checks whether one allows every value that another one allows.
//
// It compares sets of values, not changed keywords. An area is such a set: the values that are valid for some schemas.
// A schema covers an area if each of its keywords allows all values of the area. If that cannot be proved, the schemas
// count as incompatible.
//
// The library santhosh-tekuri/jsonschema validates schemas and values, and resolves references.
package jsonschema

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	js "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/ottla-kafka/ottla/fakebroker/registry/internal/ordered"
	"github.com/ottla-kafka/ottla/fakebroker/registry/internal/schema"
)

// Schema is a JSON Schema.
type Schema struct {
	tree *ordered.Value
	root *js.Schema
}

// home is the base URL of a schema. References are relative to it, unless the schema has an $id.
const home = "registry:///"

// MaxObjects is the most JSON objects in a new schema. The library's compiler takes time that is quadratic in the number
// of subschemas.
const MaxObjects = 20_000

// ParseNew is Parse for a schema that is being registered. It refuses more than MaxObjects objects.
func ParseNew(text string, imports []schema.Import) (*Schema, error) {
	if tree, err := ordered.Parse(text); err == nil && countObjects(tree) > MaxObjects {
		return nil, fmt.Errorf("it has %d objects, and the limit is %d: split it", countObjects(tree), MaxObjects)
	}
	return Parse(text, imports)
}

func countObjects(v *ordered.Value) (n int) {
	if v.Kind == ordered.Object {
		n++
	}
	for _, item := range v.Items {
		n += countObjects(item)
	}
	for _, m := range v.Members {
		n += countObjects(m.Value)
	}
	return n
}

// Parse parses a schema. imports are the other documents that its references may name.
func Parse(text string, imports []schema.Import) (*Schema, error) {
	tree, err := ordered.Parse(text)
	if err != nil {
		return nil, err
	}
	if tree.Kind != ordered.Object && tree.Kind != ordered.Bool {
		return nil, ordered.At(text, tree.Offset, "a schema is an object, true or false")
	}
	doc, err := js.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		return nil, err
	}
	c := js.NewCompiler()
	c.DefaultDraft(js.Draft7)
	c.UseLoader(loader(imports))
	c.UseRegexpEngine(pattern)
	if err := c.AddResource(home+"schema.json", doc); err != nil {
		return nil, err
	}
	root, err := c.Compile(home + "schema.json")
	if err != nil {
		return nil, locate(text, tree, err)
	}
	if s := findCycle(root); s != nil {
		return nil, ordered.At(text, tree.Offset, fmt.Sprintf("'%s' refers to itself in a circle, so no value can be judged", strings.TrimPrefix(s.Location, home+"schema.json")))
	}
	for _, s := range reachable(root) {
		indexEnum(s)
	}
	return &Schema{tree, root}, nil
}

// Canonical implements schema.Schema: the text without blanks.
func (s *Schema) Canonical() string { return s.tree.String() }

// Normal implements schema.Schema: the canonical text with members sorted by name.
func (s *Schema) Normal() string { return s.tree.Sorted().String() }

// Format implements schema.Schema.
func (s *Schema) Format(string) string { return s.Canonical() }

// CanRead implements schema.Schema: s must allow every value that the written schema allows.
func (s *Schema) CanRead(written schema.Schema) []schema.Problem {
	found, _ := compare(written.(*Schema).root, s.root, maxSteps)
	return found
}

// loader finds referenced documents among the imports. It never reads a file or uses the network.
type loader []schema.Import

func (l loader) Load(url string) (any, error) {
	var best schema.Import // "b/a.json" wins over "a.json"
	for _, i := range l {
		if (url == i.Name || strings.HasSuffix(url, "/"+strings.TrimLeft(i.Name, "./"))) && len(i.Name) > len(best.Name) {
			best = i
		}
	}
	if best.Name != "" {
		return js.UnmarshalJSON(strings.NewReader(best.Text))
	}
	return nil, fmt.Errorf("no reference is called '%s': name the subject that has it in \"references\"", strings.TrimPrefix(url, home))
}

// opaque is a pattern that Go's regexp cannot compile, such as a lookahead. It matches every string, and is compared by
// its text.
type opaque string

func (o opaque) MatchString(string) bool { return true }
func (o opaque) String() string          { return string(o) }

func pattern(text string) (js.Regexp, error) {
	if re, err := regexp.Compile(text); err == nil {
		return re, nil
	}
	if strings.Count(text, "(") != strings.Count(text, ")") && !strings.Contains(text, "\\") && !strings.Contains(text, "[") {
		return nil, errors.New("its brackets do not match")
	}
	return opaque(text), nil
}

// locate adds a line and column to an error of the compiler.
func locate(text string, tree *ordered.Value, err error) error {
	invalid := (*js.SchemaValidationError)(nil)
	if !errors.As(err, &invalid) {
		if load := (*js.LoadURLError)(nil); errors.As(err, &load) {
			err = load.Err
		}
		return ordered.At(text, tree.Offset, strings.ReplaceAll(err.Error(), home+"schema.json", ""))
	}
	deepest := (*js.ValidationError)(nil)
	if !errors.As(invalid.Err, &deepest) {
		return ordered.At(text, tree.Offset, err.Error())
	}
	for len(deepest.Causes) > 0 {
		deepest = slices.MaxFunc(deepest.Causes, func(a, b *js.ValidationError) int { return len(a.InstanceLocation) - len(b.InstanceLocation) })
	}
	at := tree
	for _, step := range deepest.InstanceLocation {
		next := at.Get(step)
		if i, err := strconv.Atoi(step); err == nil && at.Kind == ordered.Array && i < len(at.Items) {
			next = at.Items[i]
		}
		if next == nil {
			break
		}
		at = next
	}
	problem := deepest.Error()
	if i := strings.LastIndex(problem, "': "); i >= 0 {
		problem = problem[i+3:]
	}
	return ordered.At(text, at.Offset, "/"+strings.Join(deepest.InstanceLocation, "/")+": "+problem)
}
