package jsonschema

import (
	"maps"
	"slices"

	js "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
)

// others returns the schema for the properties that s does not name, or nil if it allows any.
func others(s *js.Schema) *js.Schema {
	switch a := s.AdditionalProperties.(type) {
	case bool:
		if !a {
			return &never
		}
		return nil
	case *js.Schema:
		return a
	}
	if plainObject(s) {
		return s.UnevaluatedProperties
	}
	return nil
}

var never = js.Schema{Bool: new(false)}

// plainObject reports whether s has no subschema that evaluates properties. Its unevaluatedProperties then equals
// additionalProperties.
func plainObject(s *js.Schema) bool {
	return s.Ref == nil && s.DynamicRef == nil && s.RecursiveRef == nil &&
		len(s.AllOf)+len(s.AnyOf)+len(s.OneOf)+len(s.DependentSchemas) == 0 && s.If == nil && s.Not == nil
}

// named returns the schemas that s has for a property, by its name or by a pattern.
func named(s *js.Schema, name string) (out []*js.Schema) {
	if p := s.Properties[name]; p != nil {
		out = append(out, p)
	}
	for re, p := range s.PatternProperties {
		if re.MatchString(name) {
			out = append(out, p)
		}
	}
	return out
}

// property returns the area of a property's values, for the objects of an area.
func (a area) property(name string) area {
	out := a.j.anything()
	for _, s := range a.all {
		if own := named(s, name); own != nil {
			out = out.and(own...)
		} else {
			out = out.and(others(s))
		}
	}
	return out
}

// unnamed returns the area of the values of properties that no schema names.
func (a area) unnamed() area {
	out := a.j.anything()
	for _, s := range a.all {
		out = out.and(others(s))
	}
	return out
}

// requires reports whether all objects of the area have a property.
func (a area) requires(name string) bool {
	return has(a, func(o *js.Schema) bool {
		if a.j.required[o] == nil && len(o.Required) > 0 {
			a.j.required[o] = make(map[string]bool, len(o.Required))
			for _, name := range o.Required {
				a.j.required[o][name] = true
			}
		}
		return a.j.required[o][name]
	})
}

// names returns all properties that the area's schemas name, sorted.
func (a area) names() []string {
	all := map[string]bool{}
	for _, s := range a.all {
		for name := range s.Properties {
			all[name] = true
		}
	}
	a.j.spend(len(all) / 16)
	return slices.Sorted(maps.Keys(all))
}

func (j *comparison) objects(s *js.Schema, a area, at place) (found []schema.Problem) {
	for _, name := range s.Required {
		if !a.requires(name) {
			found = append(found, at.below(name).problem("REQUIRED_ATTRIBUTE_ADDED",
				"%s is required in {reader} and not in {writer}", "leave it optional", "make it required"))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.Properties)) {
		was := a.property(name)
		problems := j.covers(s.Properties[name], was, at.below(name))
		if len(problems) > 0 && len(was.all) == 0 {
			problems = []schema.Problem{at.below(name).problem("PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
				"%s is new in {reader}, and {writer} allows any value there, because it does not forbid additional properties",
				"give it the schema true, or begin with additionalProperties false", "set additionalProperties to false")}
		}
		found = schema.Limit(append(found, problems...))
	}
	limits := func(o *js.Schema) (least, most *int) { return o.MinProperties, o.MaxProperties }
	found = slices.Concat(found, j.patterns(s, a, at), j.additional(s, a, at), sizes(s, a, at, "Properties", limits))
	if s.PropertyNames != nil {
		was := area{j: j, kinds: text}
		for _, o := range a.all {
			was = was.and(o.PropertyNames)
		}
		if len(j.covers(s.PropertyNames, was, at)) > 0 {
			found = append(found, at.problem("PROPERTY_NAMES_NARROWED",
				"%s has propertyNames in {reader} that {writer} does not have",
				"remove propertyNames", "add the same propertyNames"))
		}
	}
	return append(found, j.dependencies(s, a, at)...)
}

// patterns checks the patternProperties of s against the area.
func (j *comparison) patterns(s *js.Schema, a area, at place) (found []schema.Problem) {
	for re, p := range s.PatternProperties {
		if !j.spend(1) {
			return tooComplex
		}
		for _, name := range a.names() {
			if re.MatchString(name) {
				found = append(found, j.covers(p, a.property(name), at.below(name))...)
			}
		}
		below := at.below(re.String())
		if same := withPattern(re, a.all...); same != nil {
			found = append(found, j.covers(p, j.anything().and(same...), below)...)
			continue
		}
		found = append(found, j.covers(p, a.unnamed(), below)...)
		for _, o := range a.all {
			for _, other := range o.PatternProperties {
				found = append(found, j.covers(p, j.anything().and(other), below)...)
			}
		}
	}
	return found
}

// withPattern returns the subschemas that some schemas have for a key of patternProperties.
func withPattern(re js.Regexp, all ...*js.Schema) (out []*js.Schema) {
	for _, o := range all {
		for other, p := range o.PatternProperties {
			if other.String() == re.String() {
				out = append(out, p)
			}
		}
	}
	return out
}

// additional checks additionalProperties and unevaluatedProperties of s against the area.
func (j *comparison) additional(s *js.Schema, a area, at place) (found []schema.Problem) {
	rest := others(s)
	if rest == nil && s.UnevaluatedProperties != nil && s.AdditionalProperties == nil {
		return []schema.Problem{at.problem("UNEVALUATED_PROPERTIES_NARROWED",
			"%s has changed and has unevaluatedProperties beside other schemas in {reader}, which cannot be compared",
			"use additionalProperties", "use additionalProperties")}
	}
	if rest == nil {
		return nil
	}
	for _, name := range a.names() {
		if named(s, name) != nil {
			continue
		}
		if len(j.covers(rest, a.property(name), at.below(name))) > 0 {
			found = append(found, at.below(name).problem("PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL",
				"%s is missing in {reader}, which forbids it as an additional property, and {writer} allows it",
				"keep the property", "leave it out"))
		}
	}
	left := []area{a.unnamed()}
	for _, o := range a.all {
		for re, p := range o.PatternProperties {
			if withPattern(re, s) == nil {
				left = append(left, j.anything().and(p))
			}
		}
	}
	for _, was := range left {
		if len(j.covers(rest, was, at)) > 0 {
			return append(found, at.problem("ADDITIONAL_PROPERTIES_NARROWED",
				"%s can have additional properties in {writer} that {reader} forbids",
				"keep additionalProperties as it was", "set the same additionalProperties"))
		}
	}
	return found
}

// dependencies checks dependencies, dependentRequired and dependentSchemas of s against the area.
func (j *comparison) dependencies(s *js.Schema, a area, at place) (found []schema.Problem) {
	lists, schemas := dependencies(s)
	for _, name := range slices.Sorted(maps.Keys(lists)) {
		for _, needed := range lists[name] {
			if a.property(name).kinds != 0 && !a.requires(needed) && !has(a, func(o *js.Schema) bool {
				own, _ := dependencies(o)
				return slices.Contains(own[name], needed)
			}) {
				found = append(found, at.below(name).problem("DEPENDENCY_ARRAY_EXTENDED",
					"%s needs '"+needed+"' in {reader} and not in {writer}", "remove the dependency", "add the same dependency"))
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(schemas)) {
		was := a
		for _, o := range a.all {
			_, own := dependencies(o)
			was = was.and(own[name])
		}
		if a.property(name).kinds != 0 {
			found = append(found, j.covers(schemas[name], was, at)...)
		}
	}
	return found
}

func dependencies(s *js.Schema) (map[string][]string, map[string]*js.Schema) {
	lists, schemas := map[string][]string{}, map[string]*js.Schema{}
	maps.Copy(lists, s.DependentRequired)
	maps.Copy(schemas, s.DependentSchemas)
	for name, d := range s.Dependencies {
		switch d := d.(type) {
		case []string:
			lists[name] = d
		case *js.Schema:
			schemas[name] = d
		}
	}
	return lists, schemas
}
