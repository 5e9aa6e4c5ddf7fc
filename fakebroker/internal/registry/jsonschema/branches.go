package jsonschema

import (
	"maps"
	"slices"

	js "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
)

// This file compares a new anyOf or oneOf with an old one. Trying each old branch with each new one takes cubic time
// for a oneOf. So equal branches are paired first, and changed ones are found by their discriminator.

// branchList is an anyOf or a oneOf.
type branchList struct {
	branches  []*js.Schema
	exclusive bool
}

// undivided returns an anyOf or oneOf by which the area has not been divided yet, or nil. It prefers the one that has
// most in common with choices.
func (j *comparison) undivided(a area, choices []*js.Schema) (best *branchList) {
	most := -1
	for _, s := range a.all {
		for _, list := range []branchList{{s.AnyOf, false}, {s.OneOf, true}} {
			j.spend(len(list.branches) / 16)
			if len(list.branches) == 0 || slices.ContainsFunc(list.branches, func(c *js.Schema) bool { return slices.Contains(a.all, c) }) {
				continue
			}
			if _, added := j.pairEqual(list.branches, choices); len(choices)-len(added) > most {
				best, most = &list, len(choices)-len(added)
			}
		}
	}
	return best
}

// pairEqual returns for each old branch an equal new one or nil, and the new branches that are left over.
func (j *comparison) pairEqual(old, new []*js.Schema) (twins, added []*js.Schema) {
	free := map[int][]int{} // indexes into new, by class
	for i, c := range new {
		free[j.classes[c]] = append(free[j.classes[c]], i)
	}
	twins, added = make([]*js.Schema, len(old)), slices.Clone(new)
	for i, c := range old {
		if class := j.classes[c]; class != 0 && len(free[class]) > 0 {
			twins[i], added[free[class][0]] = new[free[class][0]], nil
			free[class] = free[class][1:]
		}
	}
	return twins, slices.DeleteFunc(added, func(c *js.Schema) bool { return c == nil })
}

// branchByBranch checks that the values of each old branch fit one of the choices, and with exclusive no other.
func (j *comparison) branchByBranch(old *branchList, choices []*js.Schema, exclusive bool, a area, at place) []schema.Problem {
	twins, rivals := j.pairEqual(old.branches, choices)
	// A value of an old oneOf fits no other old branch, so it fits none of their twins. For an anyOf that is not so.
	if exclusive && !old.exclusive {
		rivals = choices
	}
	index := j.indexBranches(rivals)
	j.depth++
	defer func() { j.depth-- }()
	for i, branch := range old.branches {
		part := a.and(branch)
		if part.kinds == 0 || j.fitsOne(twins[i], index.candidates(part), exclusive, part, at) {
			continue
		}
		if old.exclusive {
			part.none = slices.Concat(part.none, old.branches[:i], old.branches[i+1:])
		}
		if found := j.coversWithOne(choices, exclusive, part, at); len(found) > 0 {
			return found
		}
	}
	return nil
}

// fitsOne reports whether twin or a candidate covers the area, and with exclusive whether the other candidates are
// disjoint from it. False only means that this quick check has found no proof.
func (j *comparison) fitsOne(twin *js.Schema, candidates []*js.Schema, exclusive bool, a area, at place) bool {
	if twin == nil {
		i := slices.IndexFunc(candidates, func(c *js.Schema) bool { return len(j.covers(c, a, at)) == 0 })
		if i < 0 {
			return false
		}
		twin = candidates[i]
	}
	return !exclusive || !slices.ContainsFunc(candidates, func(c *js.Schema) bool { return c != twin && !j.disjoint(c, a, at) })
}

// branchIndex groups branches by their discriminator: a property with one fixed value in each of them.
type branchIndex struct {
	property string
	all      []*js.Schema
	byValue  map[string][]*js.Schema // by valueKey; under "" are the branches without a fixed value
}

func (j *comparison) indexBranches(branches []*js.Schema) branchIndex {
	distinct := map[string]map[string]bool{} // the fixed values of each property
	for _, c := range branches {
		a := j.anything().and(c)
		for _, name := range a.names() {
			if key := a.fixedValue(name); key != "" {
				if distinct[name] == nil {
					distinct[name] = map[string]bool{}
				}
				distinct[name][key] = true
			}
		}
	}
	x := branchIndex{all: branches, byValue: map[string][]*js.Schema{}}
	for _, name := range slices.Sorted(maps.Keys(distinct)) {
		if len(distinct[name]) > len(distinct[x.property]) {
			x.property = name
		}
	}
	for _, c := range branches {
		key := j.anything().and(c).fixedValue(x.property)
		x.byValue[key] = append(x.byValue[key], c)
	}
	return x
}

// candidates leaves out the branches that have no value in common with the area, because their discriminator differs.
func (x branchIndex) candidates(a area) []*js.Schema {
	key := a.fixedValue(x.property)
	if key == "" || a.kinds != object || !a.requires(x.property) {
		return x.all
	}
	return slices.Concat(x.byValue[key], x.byValue[""])
}

// fixedValue returns the valueKey of the only value that a property can have in the area, or "".
func (a area) fixedValue(name string) string {
	for _, s := range a.property(name).all {
		if s.Const != nil {
			return valueKey(*s.Const)
		}
		if values := enumValues(s); len(values) == 1 {
			return valueKey(values[0])
		}
	}
	return ""
}
