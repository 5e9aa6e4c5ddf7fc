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
	"maps"
	"slices"
	"strconv"
	"strings"

	js "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/ottla-kafka/ottla/client/serde/jsonserde/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/ordered"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
)

// Schema is a JSON Schema.
type Schema struct {
	tree *ordered.Value
	root *js.Schema // as it is written, for comparisons
	// reading and writing check values as the serde does. They are compiled at their first use.
	reading, writing func() (checker, error)
}

// MaxObjects is the most JSON objects in a new schema. The library's compiler takes time that is quadratic in the number
// of subschemas.
const MaxObjects = 20_000

// ParseNew is Parse for a schema that is being registered. It refuses more than MaxObjects objects.
func ParseNew(text string, imports []schema.Import) (*Schema, error) {
	if tree, err := ordered.Parse(text); err == nil && countObjects(tree) > MaxObjects {
		return nil, fmt.Errorf("it has %d objects, and the limit is %d: split it", countObjects(tree), MaxObjects)
	}
	s, err := Parse(text, imports)
	if err != nil {
		return nil, err
	}
	return s, checkPatterns(s.root)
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
	root, err := seam.Compile(text, imports, false)
	if err != nil {
		return nil, locate(text, tree, err)
	}
	if s := findCycle(root); s != nil {
		return nil, ordered.At(text, tree.Offset, fmt.Sprintf("'%s' refers to itself in a circle, so no value can be judged", local(s.Location)))
	}
	indexEnums(root)
	s := &Schema{tree: tree, root: root}
	s.reading, s.writing = validator(text, imports, true), validator(text, imports, false)
	return s, nil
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

// checkPatterns refuses a pattern with brackets that do not match. Other patterns that Go cannot compile may be valid
// in Java. They are compared by their text.
func checkPatterns(root *js.Schema) error {
	for _, s := range reachable(root) {
		for _, pattern := range append(slices.Collect(maps.Keys(s.PatternProperties)), s.Pattern) {
			if pattern == nil || strings.ContainsAny(pattern.String(), `\[`) {
				continue
			}
			if text := pattern.String(); strings.Count(text, "(") != strings.Count(text, ")") {
				return fmt.Errorf("%s: the brackets of the pattern '%s' do not match", local(s.Location), text)
			}
		}
	}
	return nil
}

// local removes the address that the schema itself was compiled under.
func local(text string) string { return strings.ReplaceAll(text, "registry:///(schema)", "") }

// locate adds a line and column to an error of the compiler.
func locate(text string, tree *ordered.Value, err error) error {
	invalid, ok := errors.AsType[*js.SchemaValidationError](err)
	if !ok {
		if load, ok := errors.AsType[*js.LoadURLError](err); ok {
			err = fmt.Errorf(`no reference is called '%s': name the subject that has it in "references"`, load.URL)
		}
		return ordered.At(text, tree.Offset, local(err.Error()))
	}
	deepest, ok := errors.AsType[*js.ValidationError](invalid.Err)
	if !ok {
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
