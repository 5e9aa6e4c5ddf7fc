package jsonschema

import (
	"fmt"
	"math"

	js "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
)

// items returns the schemas for an array's first items, and the schema for all others. nil allows any item.
func items(s *js.Schema) (first []*js.Schema, rest *js.Schema) {
	first, rest = s.PrefixItems, s.Items2020
	switch i := s.Items.(type) {
	case *js.Schema:
		rest = i
	case []*js.Schema:
		first = i
		switch more := s.AdditionalItems.(type) {
		case bool:
			if !more {
				rest = &never
			}
		case *js.Schema:
			rest = more
		}
	}
	onlyUnevaluated := rest == nil && s.UnevaluatedItems != nil
	if onlyUnevaluated && plainObject(s) && s.Contains == nil {
		rest = s.UnevaluatedItems
	}
	return first, rest
}

// item returns the area of the values at an index, for the arrays of an area.
func (a area) item(i int) area {
	out := a.j.anything()
	for _, s := range a.all {
		first, rest := items(s)
		switch {
		case s.MaxItems != nil && *s.MaxItems <= i:
			out = out.and(&never)
		case i < len(first):
			out = out.and(first[i])
		default:
			out = out.and(rest)
		}
	}
	return out
}

func (j *comparison) arrays(s *js.Schema, a area, at place) (found []schema.Problem) {
	first, rest := items(s)
	longest := len(first)
	for _, o := range a.all {
		theirs, _ := items(o)
		longest = max(longest, len(theirs))
	}
	for i := range longest {
		own := rest
		if i < len(first) {
			own = first[i]
		}
		found = append(found, j.covers(own, a.item(i), at.below(fmt.Sprintf("[%d]", i)))...)
	}
	found = append(found, j.covers(rest, a.item(longest), at.below("[]"))...)
	if s.UnevaluatedItems != nil && rest != s.UnevaluatedItems {
		found = append(found, at.problem("UNEVALUATED_ITEMS_NARROWED",
			"%s has unevaluatedItems beside other schemas in {reader}, which cannot be compared", "use items", "use items"))
	}
	limits := func(o *js.Schema) (least, most *int) { return o.MinItems, o.MaxItems }
	found = append(found, sizes(s, a, at, "Items", limits)...)
	if s.UniqueItems && !has(a, func(o *js.Schema) bool { return o.UniqueItems || (o.MaxItems != nil && *o.MaxItems < 2) }) {
		found = append(found, narrowed(at, "uniqueItems", "true"))
	}
	if s.Contains != nil && !j.contains(s, a, at) {
		found = append(found, narrowed(at, "contains", "and a schema"))
	}
	return found
}

// contains reports whether every array of the area satisfies contains, minContains and maxContains of s.
func (j *comparison) contains(s *js.Schema, a area, at place) bool {
	number := func(n *int, otherwise int) int {
		if n == nil {
			return otherwise
		}
		return *n
	}
	least, most := number(s.MinContains, 1), number(s.MaxContains, math.MaxInt)
	enough, few := least <= 0, most == math.MaxInt
	for _, o := range a.all {
		few = few || (o.MaxItems != nil && *o.MaxItems <= most)
		if o.Contains != nil {
			enough = enough || (number(o.MinContains, 1) >= least && len(j.covers(s.Contains, j.anything().and(o.Contains), at)) == 0)
			few = few || (number(o.MaxContains, math.MaxInt) <= most && len(j.covers(o.Contains, j.anything().and(s.Contains), at)) == 0)
		}
	}
	return enough && few
}
