package jsonschema

import (
	"encoding/json"
	"fmt"
	"math/big"
	"slices"

	js "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/ottla-kafka/ottla/fakebroker/registry/internal/schema"
)

// values validates each value of a list with s, and returns a problem for each invalid one.
func values(s *js.Schema, list []any, at place) (found []schema.Problem) {
	for _, v := range list {
		if len(found) < schema.MaxProblems && s.Validate(v) != nil {
			b, _ := json.Marshal(v) // cannot fail: v came from JSON
			found = append(found, at.problem("ENUM_ARRAY_NARROWED", "%s can be "+string(b)+" in {writer}, and {reader} forbids it", "allow "+string(b), "leave out "+string(b)))
		}
	}
	return found
}

// bound is a minimum or a maximum. If at is nil, there is none.
type bound struct {
	at        *big.Rat
	exclusive bool
}

// tighter reports whether b allows nothing that other forbids. sign is 1 for maxima and -1 for minima.
func (b bound) tighter(other bound, sign int) bool {
	if b.at == nil {
		return false
	}
	c := b.at.Cmp(other.at) * sign
	return c < 0 || (c == 0 && (b.exclusive || !other.exclusive))
}

// bounds returns the inclusive and the exclusive limit of a schema. sign is 1 for maxima and -1 for minima.
func bounds(s *js.Schema, sign int) []bound {
	if sign > 0 {
		return []bound{{s.Maximum, false}, {s.ExclusiveMaximum, true}}
	}
	return []bound{{s.Minimum, false}, {s.ExclusiveMinimum, true}}
}

func numbers(s *js.Schema, a area, at place) (found []schema.Problem) {
	for i, name := range []string{"MAXIMUM", "MINIMUM"} {
		sign := 1 - 2*i
		for _, limit := range bounds(s, sign) {
			if limit.at == nil || has(a, func(o *js.Schema) bool {
				own := bounds(o, sign)
				return own[0].tighter(limit, sign) || own[1].tighter(limit, sign)
			}) {
				continue
			}
			found = append(found, narrowed(at, name, limit.at.RatString()))
		}
	}
	if m := s.MultipleOf; m != nil && !has(a, func(o *js.Schema) bool {
		return o.MultipleOf != nil && new(big.Rat).Quo(o.MultipleOf, m).IsInt()
	}) && !(a.kinds&fraction == 0 && new(big.Rat).Inv(m).IsInt()) {
		found = append(found, narrowed(at, "MULTIPLE_OF", m.RatString()))
	}
	return found
}

func texts(s *js.Schema, a area, at place) (found []schema.Problem) {
	found = append(found, most(s.MaxLength, a, func(o *js.Schema) *int { return o.MaxLength }, at, "MAX_LENGTH")...)
	found = append(found, least(s.MinLength, a, func(o *js.Schema) *int { return o.MinLength }, at, "MIN_LENGTH")...)
	if s.Pattern != nil && !has(a, func(o *js.Schema) bool { return o.Pattern != nil && o.Pattern.String() == s.Pattern.String() }) {
		found = append(found, narrowed(at, "PATTERN", s.Pattern.String()))
	}
	if s.Format != nil && !has(a, func(o *js.Schema) bool { return o.Format != nil && o.Format.Name == s.Format.Name }) {
		found = append(found, narrowed(at, "FORMAT", s.Format.Name))
	}
	return found
}

// has reports whether strict is true for any schema of the area.
func has(a area, strict func(*js.Schema) bool) bool { return slices.ContainsFunc(a.all, strict) }

// most checks an upper limit, such as maxLength, against the area. least checks a lower one.
func most(limit *int, a area, of func(*js.Schema) *int, at place, rule string) []schema.Problem {
	if limit == nil || has(a, func(o *js.Schema) bool { n := of(o); return n != nil && *n <= *limit }) {
		return nil
	}
	return []schema.Problem{narrowed(at, rule, fmt.Sprint(*limit))}
}

func least(limit *int, a area, of func(*js.Schema) *int, at place, rule string) []schema.Problem {
	if limit == nil || *limit <= 0 || has(a, func(o *js.Schema) bool { n := of(o); return n != nil && *n >= *limit }) {
		return nil
	}
	return []schema.Problem{narrowed(at, rule, fmt.Sprint(*limit))}
}

// keywords maps the names of rules to JSON Schema's keywords.
var keywords = map[string]string{"MAXIMUM": "maximum", "MINIMUM": "minimum", "MULTIPLE_OF": "multipleOf", "MAX_LENGTH": "maxLength", "MIN_LENGTH": "minLength",
	"PATTERN": "pattern", "FORMAT": "format", "MAX_ITEMS": "maxItems", "MIN_ITEMS": "minItems", "UNIQUE_ITEMS": "uniqueItems", "CONTAINS": "contains",
	"MAX_PROPERTIES": "maxProperties", "MIN_PROPERTIES": "minProperties"}

// narrowed returns the problem for a keyword that allows less than before.
func narrowed(at place, rule, value string) schema.Problem {
	keyword := keywords[rule]
	return at.problem(rule+"_NARROWED", "%s has "+keyword+" "+value+" in {reader}, and {writer} allows more", "keep the old "+keyword+", or remove it", "use "+keyword+" "+value+" as well")
}
