// Package avro parses Avro schemas, prints them as Apache Avro for Java does, and checks compatibility by its rules. It
// also converts records to JSON and back.
//
// The library twmb/avro validates schemas and handles the binary encoding. Everything else works on this package's own
// graph of types.
package avro

import (
	"strconv"
	"strings"

	"github.com/twmb/avro"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/registry/internal/ordered"
	"github.com/ottla-kafka/ottla/fakebroker/registry/internal/schema"
)

// Schema is an Avro schema.
type Schema struct {
	root      *node
	imported  map[string]bool // full names of types that other schemas define
	canonical string
}

// Parse parses and validates a schema. imports are the schemas that it refers to, directly or not, each after its own
// references.
func Parse(text string, imports []schema.Import) (*Schema, error) {
	v, err := parseJSON(text)
	if err != nil {
		return nil, err
	}
	var cache avro.SchemaCache
	for _, i := range imports {
		imported, err := parseJSON(i.Text)
		if err == nil {
			_, err = cache.Parse(forValidation(imported, false).String(), avro.WithLaxNames(validName))
		}
		if err != nil && !strings.Contains(err.Error(), "duplicate") {
			return nil, &ImportError{i.Name, err}
		}
	}
	if _, err := cache.Parse(forValidation(v, false).String(), avro.WithLaxNames(validName)); err != nil {
		return nil, locate(text, v, err)
	}
	return Stored(text, imports)
}

// ImportError reports that a referenced schema is invalid.
type ImportError struct {
	Name string
	Err  error
}

func (e *ImportError) Error() string { return "the referenced schema " + e.Name + ": " + e.Err.Error() }
func (e *ImportError) Unwrap() error { return e.Err }

// Stored parses a schema without validating it, because other registries accept more than Parse does.
func Stored(text string, imports []schema.Import) (*Schema, error) {
	b := builder{names: map[string]*node{}}
	for _, i := range imports {
		v, err := parseJSON(i.Text)
		if err != nil {
			return nil, &ImportError{i.Name, err}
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
	s.root = b.node(v, "")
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

var quoted = lazy.Regexp(`"(?:[^"\\]|\\.)*"`)

// locate adds a line and column to an error of the library. It searches the schema for the name that the error quotes.
func locate(text string, v *ordered.Value, err error) error {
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
