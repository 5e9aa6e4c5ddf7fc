package jsonschema

import (
	"maps"
	"slices"

	js "github.com/santhosh-tekuri/jsonschema/v6"
)

// loops finds schemas that apply themselves to the same value, such as {"$ref":"#"}. Validating with one would never
// end. A value is true while the search is inside that schema, and false after it.
type loops map[*js.Schema]bool

// inPlace returns the subschemas that apply to the same value as s.
func inPlace(s *js.Schema) []*js.Schema {
	out := slices.Concat([]*js.Schema{s.Ref, s.RecursiveRef, s.Not, s.If, s.Then, s.Else},
		s.AllOf, s.AnyOf, s.OneOf, slices.Collect(maps.Values(s.DependentSchemas)))
	for _, d := range s.Dependencies {
		if schema, ok := d.(*js.Schema); ok {
			out = append(out, schema)
		}
	}
	return out
}

// valueSubschemas returns the subschemas that apply to the properties and items of a value.
func valueSubschemas(s *js.Schema) []*js.Schema {
	first, rest := items(s)
	out := slices.Concat([]*js.Schema{s.PropertyNames, others(s), s.UnevaluatedProperties, s.UnevaluatedItems, s.Contains, rest}, first,
		slices.Collect(maps.Values(s.Properties)), slices.Collect(maps.Values(s.PatternProperties)))
	if s.DynamicRef != nil { // its target depends on the path to it, so it is not checked for cycles
		out = append(out, s.DynamicRef.Ref)
	}
	return out
}

// find returns a schema in a cycle of inPlace, or nil. It visits each schema once.
func (l loops) find(s *js.Schema) *js.Schema {
	if s == nil {
		return nil
	}
	if inside, seen := l[s]; seen {
		if inside {
			return s
		}
		return nil
	}
	l[s] = true
	for _, part := range inPlace(s) {
		if found := l.find(part); found != nil {
			return found
		}
	}
	l[s] = false
	return nil
}

// findCycle returns a schema at or below root that is in a cycle, or nil.
func findCycle(root *js.Schema) *js.Schema {
	l := loops{}
	for _, s := range reachable(root) {
		if found := l.find(s); found != nil {
			return found
		}
	}
	return nil
}

// reachable returns root and all schemas below it.
func reachable(root *js.Schema) (all []*js.Schema) {
	seen, todo := map[*js.Schema]bool{}, []*js.Schema{root}
	for len(todo) > 0 {
		s := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		if s != nil && s != &never && !seen[s] {
			seen[s], all = true, append(all, s)
			todo = append(append(todo, inPlace(s)...), valueSubschemas(s)...)
		}
	}
	return all
}
