package jsonschema

import (
	"slices"

	js "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
)

// choices checks the keywords anyOf, oneOf, not and if of s against the area.
func (j *comparison) choices(s *js.Schema, a area, at place) (found []schema.Problem) {
	if len(s.AnyOf) > 0 {
		found = append(found, j.coversWithOne(s.AnyOf, false, a, at)...)
	}
	if len(s.OneOf) > 0 {
		found = append(found, j.coversWithOne(s.OneOf, true, a, at)...)
	}
	if s.Not != nil && !j.disjoint(s.Not, a, at) {
		found = append(found, at.problem("NOT_TYPE_EXTENDED", "%s has a 'not' in {reader} that forbids what {writer} allows",
			"keep the old 'not', or remove it", "add the same 'not'"))
	}
	if s.If != nil {
		found = append(found, j.covers(s.Then, j.conditions(a.and(s.If), at), at)...)
		found = append(found, j.covers(s.Else, j.conditions(a.without(s.If), at), at)...)
	}
	return found
}

// conditions narrows the area by the "then" or "else" of its schemas, where their "if" is the same for all its values.
func (j *comparison) conditions(a area, at place) area {
	for _, o := range a.all {
		switch {
		case o.If == nil:
		case slices.Contains(a.all, o.If) || len(j.covers(o.If, a, at)) == 0:
			a = a.and(o.Then)
		case slices.Contains(a.none, o.If) || j.disjoint(o.If, a, at):
			a = a.and(o.Else)
		}
	}
	return a
}

// coversWithOne checks that each value of the area is valid for one of the choices, and with exclusive for no other.
// Different parts of the area may use different choices.
func (j *comparison) coversWithOne(choices []*js.Schema, exclusive bool, a area, at place) (nearest []schema.Problem) {
	if a.kinds == 0 {
		return nil
	}
	if !j.spend(1 + len(choices)/16) {
		return tooComplex
	}
	if old := j.undivided(a, choices); old != nil {
		return j.branchByBranch(old, choices, exclusive, a, at)
	}
	for i, c := range choices {
		found := j.covers(c, a, at)
		if len(found) == 0 && exclusive {
			for k, other := range choices {
				if k != i && !j.disjoint(other, a, at) {
					found = []schema.Problem{at.problem("ONE_OF_OVERLAPS",
						"%s can fit two schemas of a oneOf in {reader}, which allows only one",
						"use anyOf, or choices without common values", "leave out what both choices allow")}
					break
				}
			}
		}
		if len(found) == 0 {
			return nil
		}
		if nearest == nil || len(found) < len(nearest) {
			nearest = found
		}
	}
	if parts := a.byKind(); len(parts) > 0 {
		j.depth++
		for _, part := range parts {
			nearest = j.coversWithOne(choices, exclusive, part, at)
			if len(nearest) > 0 {
				break
			}
		}
		j.depth--
		return nearest
	}
	manyProblems := len(choices) > 1 && len(nearest) > 1
	narrowedType := len(nearest) == 1 && nearest[0].Rule == "TYPE_NARROWED"
	if manyProblems || narrowedType {
		return []schema.Problem{at.problem("SUM_TYPE_NARROWED",
			"%s can be "+a.kinds.String()+" in {writer}, and no choice of {reader} allows all of it",
			"keep the old choices, and add new ones", "use one of the choices")}
	}
	return nearest
}

// disjoint reports whether a schema and an area have no value in common. If it cannot prove that, it returns false.
func (j *comparison) disjoint(s *js.Schema, a area, at place) bool {
	if !j.spend(1 + len(a.none)/16) {
		return false
	}
	both := a.and(s)
	if list, small := both.values(); small {
		return len(list) == 0
	}
	if slices.ContainsFunc(a.none, func(other *js.Schema) bool { return j.equal(other, s) }) {
		return true
	}
	for _, other := range a.none { // each value of s is valid for a schema that the area excludes
		if len(j.covers(other, j.anything().and(s), at)) == 0 {
			return true
		}
	}
	if both.kinds != object {
		return false
	}
	j.depth++
	defer func() { j.depth-- }()
	for _, name := range both.names() { // look for a required property that has no value valid for both
		if both.requires(name) {
			if list, small := both.property(name).values(); small && len(list) == 0 {
				return true
			}
		}
	}
	return false
}
