package jsonschema

import (
	"slices"
	"strings"

	js "github.com/santhosh-tekuri/jsonschema/v6"
)

// kinds is a set of JSON types. Numbers are split into integers and those with a fraction.
type kinds uint8

const (
	null kinds = 1 << iota
	boolean
	integer
	fraction
	text
	array
	object
	every = 1<<iota - 1
)

var kindNames = map[string]kinds{"null": null, "boolean": boolean, "integer": integer,
	"number": integer | fraction, "string": text, "array": array, "object": object}

func (k kinds) String() string {
	names := []string{"null", "boolean", "integer", "string", "array", "object"}
	if k&fraction != 0 {
		names[2] = "number"
	}
	return strings.Join(slices.DeleteFunc(names, func(name string) bool { return k&kindNames[name] == 0 }), " or ")
}

// kindsOf returns the types that a schema's keyword "type" allows.
func kindsOf(s *js.Schema) kinds {
	if s.Types == nil {
		return every
	}
	var k kinds
	for _, name := range s.Types.ToStrings() {
		k |= kindNames[name]
	}
	return k
}

// possibleKinds returns the types that a schema allows, with its subschemas. It may return too many, but never too few.
func (j *comparison) possibleKinds(s *js.Schema) kinds {
	if k, ok := j.kinds[s]; ok {
		return k
	}
	j.kinds[s] = every // in case the schema refers to itself
	k := kindsOf(s)
	if s.Bool != nil && !*s.Bool {
		k = 0
	}
	for _, more := range slices.Concat([]*js.Schema{s.Ref}, s.AllOf) {
		if more != nil {
			k &= j.possibleKinds(more)
		}
	}
	for _, choices := range [][]*js.Schema{s.AnyOf, s.OneOf} {
		var some kinds
		for _, c := range choices {
			some |= j.possibleKinds(c)
		}
		if len(choices) > 0 {
			k &= some
		}
	}
	j.kinds[s] = k
	return k
}

// area is a set of JSON values: those that have one of its kinds, are valid for each schema in all, and for no schema
// in none.
type area struct {
	j     *comparison
	all   []*js.Schema
	none  []*js.Schema
	kinds kinds
}

// anything returns the area of all values.
func (j *comparison) anything() area { return area{j: j, kinds: every} }

// and narrows the area to the values that are also valid for more schemas. It adds their $ref and allOf, too.
func (a area) and(more ...*js.Schema) area {
	a.all = slices.Clone(a.all)
	for len(more) > 0 {
		s := more[0]
		more = more[1:]
		if s == nil || slices.Contains(a.all, s) {
			continue
		}
		a.all = append(a.all, s)
		a.kinds &= a.j.possibleKinds(s)
		more = append(append(more, s.Ref, s.RecursiveRef), s.AllOf...)
		if s.DynamicRef != nil {
			more = append(more, s.DynamicRef.Ref)
		}
		if s.Not != nil {
			a = a.without(s.Not)
		}
	}
	return a
}

// without narrows the area to the values that are invalid for a schema.
func (a area) without(s *js.Schema) area {
	a.none = append(slices.Clone(a.none), s)
	return a
}

// values lists the area's values, if it is limited by a const or an enum, or to null and booleans.
func (a area) values() (list []any, small bool) {
	if a.kinds == 0 {
		return nil, true
	}
	for _, s := range a.all {
		if s.Const != nil {
			list, small = []any{*s.Const}, true
		} else if values := enumValues(s); values != nil && !small {
			list, small = values, true
		}
	}
	if !small && a.kinds&^(null|boolean) == 0 {
		list, small = []any{nil, true, false}, true
	}
	if !a.j.spend(len(list) * (len(a.all) + len(a.none)) / 8) {
		return nil, false
	}
	return slices.DeleteFunc(slices.Clone(list), func(v any) bool {
		return slices.ContainsFunc(a.all, func(s *js.Schema) bool { return s.Validate(v) != nil }) ||
			slices.ContainsFunc(a.none, func(s *js.Schema) bool { return s.Validate(v) == nil })
	}), small
}

// byKind divides the area into one part for each of its kinds. It returns nothing if there is only one kind.
func (a area) byKind() (out []area) {
	for k := null; k <= object; k <<= 1 {
		if part := a; a.kinds&k != 0 && a.kinds != k {
			part.kinds = k
			out = append(out, part)
		}
	}
	return out
}
