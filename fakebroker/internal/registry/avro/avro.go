// Package avro parses Avro schemas, prints them as Apache Avro for Java does, and checks compatibility by its rules. It
// also converts records to JSON and back.
//
// The code of client/serde/avroserde validates schemas and handles the binary encoding. Everything else works on this
// package's own graph of types, which keeps each attribute of the text.
package avro

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/ottla-kafka/ottla/client/serde/avroserde/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/ordered"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
)

// Schema is an Avro schema.
type Schema struct {
	root      *node
	imported  map[string]bool // full names of types that other schemas define
	canonical string
	flaws     []flaw
}

// Parse parses and validates a schema. imports are the schemas that it refers to, directly or not, each after its own
// references.
func Parse(text string, imports []schema.Import) (*Schema, error) {
	s, err := Stored(text, imports)
	if err != nil {
		return nil, err
	}
	if len(s.flaws) > 0 {
		return nil, ordered.At(text, s.flaws[0].offset, s.flaws[0].problem)
	}
	texts := make([]string, len(imports))
	for i, imported := range imports {
		texts[i] = imported.Text
	}
	if err := seam.Validate(text, texts); err != nil {
		return nil, locate(text, err)
	}
	if text == s.canonical {
		return s, nil
	}
	// The registry stores the canonical text. A form that only the validator knows would be damaged in it.
	if err := seam.Validate(s.canonical, texts); err != nil {
		return nil, fmt.Errorf("it has a form that Apache Avro does not read: %w", err)
	}
	return s, nil
}

// parseJSON parses the text of a schema, which may have comments.
func parseJSON(text string) (*ordered.Value, error) { return ordered.Parse(seam.BlankComments(text)) }

// Stored parses a schema without validating it, because other registries accept more than Parse does.
func Stored(text string, imports []schema.Import) (*Schema, error) {
	b := newBuilder()
	for _, i := range imports {
		v, err := parseJSON(i.Text)
		if err != nil {
			return nil, fmt.Errorf("the referenced schema %s: %w", i.Name, err)
		}
		b.node(v, "")
	}
	s := &Schema{imported: map[string]bool{}}
	for name := range b.names {
		s.imported[name] = true
	}
	v, err := parseJSON(text)
	if err != nil {
		return nil, err
	}
	b.flaws = nil // those of stored imports
	s.root = b.node(v, "")
	s.flaws = b.flaws
	s.canonical = s.print(false)
	return s, nil
}

// Canonical implements schema.Schema: the text that Schema.toString of Apache Avro returns.
func (s *Schema) Canonical() string { return s.canonical }

// Normal implements schema.Schema: the canonical text with properties and aliases sorted.
func (s *Schema) Normal() string { return s.print(true) }

// Format implements schema.Schema. The format "resolved" inlines the types of referenced schemas.
func (s *Schema) Format(name string) string {
	if name != "resolved" {
		return s.canonical
	}
	return (&Schema{root: s.root}).print(false)
}

// Names returns the full name of the schema, or those of its branches if it is a union. A type may have no name.
func (s *Schema) Names() (name string, branches []string) {
	for _, b := range s.root.branches {
		branches = append(branches, b.full())
	}
	return s.root.full(), branches
}

// ChangedMeanings describes each place where s has another logical type or scale than an older version. Avro calls
// that compatible, and Java then reads the old bytes as other values.
func (s *Schema) ChangedMeanings(old *Schema) ([]string, error) {
	before, err := seam.Parse(old.Format("resolved"), nil)
	if err != nil {
		return nil, err
	}
	after, err := seam.Parse(s.Format("resolved"), nil)
	if err != nil {
		return nil, err
	}
	return after.ChangedMeanings(before), nil
}

var quoted = lazy.Regexp(`"(?:[^"\\]|\\.)*"`)

// locate adds a line and column to an error of the library. It searches the schema for the name that the error quotes.
func locate(text string, err error) error {
	v, _ := parseJSON(text) // Stored has parsed it
	problem := err.Error()
	for _, outer := range []string{"invalid record field: ", "invalid union: "} { // the library adds a prefix for each enclosing type
		if i := strings.LastIndex(problem, outer); i >= 0 {
			problem = problem[i+len(outer):]
		}
	}
	name, unquote := strconv.Unquote(quoted().FindString(problem))
	if unquote != nil {
		return ordered.At(text, v.Offset, problem)
	}
	var places []int
	var walk func(v, parent *ordered.Value)
	walk = func(v, parent *ordered.Value) {
		isName := v.Kind == ordered.String && v.Text == name
		if isName && (!strings.Contains(problem, "default") || parent.Get("default") != nil) {
			places = append(places, v.Offset-len(v.Text)-1)
		}
		for _, i := range v.Items {
			walk(i, v)
		}
		for _, m := range v.Members {
			walk(m.Value, v)
		}
	}
	walk(v, nil)
	switch {
	case len(places) == 0:
		places = []int{v.Offset}
	case len(places) > 1 && strings.HasPrefix(problem, "duplicate"):
		places = places[1:]
	}
	return ordered.At(text, places[0], problem)
}
