package seam

import (
	"maps"
	"slices"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/ottla-kafka/ottla/client/serde/internal/format"
)

// formatSince has the draft that defines each format. In an earlier draft the name means nothing.
var formatSince = map[string]int{
	"date-time": 4, "email": 4, "hostname": 4, "ipv4": 4, "ipv6": 4, "uri": 4,
	"json-pointer": 6, "uri-reference": 6, "uri-template": 6,
	"date": 7, "iri": 7, "iri-reference": 7, "regex": 7, "relative-json-pointer": 7, "time": 7,
	"duration": 2019, "uuid": 2019,
}

// relax removes the checks that Checker names.
//
// A removed check counts neither as passed nor as failed. So keywords such as "not" and "oneOf" are relaxed too, if
// they depend on it. The schema then allows every value that it allowed with any result of those checks.
func relax(root *jsonschema.Schema, reading bool) {
	dependencies := func(s *jsonschema.Schema) []*jsonschema.Schema {
		if s.DynamicRef != nil || s.RecursiveRef != nil { // it may lead to any schema, as the root does
			return append(parts(s), root)
		}
		return parts(s)
	}
	loosen := func(s *jsonschema.Schema) bool { return removeChecks(s, reading) }
	unsure := map[*jsonschema.Schema]bool{}
	format.Spread(root, dependencies, loosen, func(s *jsonschema.Schema) { unsure[s] = true })

	for s := range unsure {
		removeNegations(s, func(part *jsonschema.Schema) bool { return unsure[part] })
	}
}

// removeChecks reports whether it has removed any.
func removeChecks(s *jsonschema.Schema, reading bool) (removed bool) {
	if s.Format != nil {
		since, defined := formatSince[s.Format.Name]
		if reading || !defined || s.DraftVersion < since {
			s.Format, removed = nil, true
		}
	}
	if _, ok := s.Pattern.(opaque); ok {
		s.Pattern, removed = nil, true
	}
	for pattern := range s.PatternProperties {
		if _, ok := pattern.(opaque); ok {
			delete(s.PatternProperties, pattern)
			s.AdditionalProperties, removed = nil, true // any name may have matched
		}
	}
	return removed
}

// removeNegations removes the keywords of s that could refuse a value because a relaxed part allows it.
func removeNegations(s *jsonschema.Schema, unsure func(*jsonschema.Schema) bool) {
	if unsure(s.Not) {
		s.Not = nil
	}
	if unsure(s.If) {
		s.If = nil
		s.Then, s.Else = nil, nil
	}
	if unsure(s.Contains) {
		s.MaxContains = nil
	}
	if slices.ContainsFunc(s.OneOf, unsure) {
		if s.AnyOf == nil {
			s.AnyOf = s.OneOf
		}
		s.OneOf = nil
	}
	// These depend on what the removed keywords would have evaluated. true still evaluates the rest, for an outer
	// schema.
	for _, rest := range []**jsonschema.Schema{&s.UnevaluatedProperties, &s.UnevaluatedItems} {
		if *rest != nil {
			anything := **rest
			anything.Bool = new(true)
			*rest = &anything
		}
	}
}

func parts(s *jsonschema.Schema) []*jsonschema.Schema {
	all := []*jsonschema.Schema{s.Ref, s.RecursiveRef, s.Not, s.If, s.Then, s.Else, s.PropertyNames,
		s.UnevaluatedProperties, s.Contains, s.Items2020, s.UnevaluatedItems}
	all = slices.Concat(all, s.AllOf, s.AnyOf, s.OneOf, s.PrefixItems)
	all = slices.AppendSeq(all, maps.Values(s.Properties))
	all = slices.AppendSeq(all, maps.Values(s.PatternProperties))
	all = slices.AppendSeq(all, maps.Values(s.DependentSchemas))
	if s.DynamicRef != nil {
		all = append(all, s.DynamicRef.Ref)
	}
	untyped := slices.AppendSeq([]any{s.Items, s.AdditionalItems, s.AdditionalProperties}, maps.Values(s.Dependencies))
	for _, value := range untyped {
		switch value := value.(type) {
		case *jsonschema.Schema:
			all = append(all, value)
		case []*jsonschema.Schema:
			all = append(all, value...)
		}
	}
	return slices.DeleteFunc(all, func(part *jsonschema.Schema) bool { return part == nil })
}
