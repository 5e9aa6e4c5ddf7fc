package jsonschema

import (
	"encoding/json"
	"fmt"
	"math/big"
	"slices"
	"strings"

	js "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/ottla-kafka/ottla/fakebroker/internal/lazy"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
)

// values validates each value of a list with s, and returns a problem for each invalid one.
func values(s *js.Schema, list []any, at place) (found []schema.Problem) {
	for _, v := range list {
		if len(found) < schema.MaxProblems && s.Validate(v) != nil {
			b, _ := json.Marshal(v) // cannot fail: v came from JSON
			found = append(found, at.problem("ENUM_ARRAY_NARROWED",
				"%s can be "+string(b)+" in {writer}, and {reader} forbids it", "allow "+string(b), "leave out "+string(b)))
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
	for i, name := range []string{"maximum", "minimum"} {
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
		found = append(found, narrowed(at, "multipleOf", m.RatString()))
	}
	return found
}

func texts(s *js.Schema, a area, at place) (found []schema.Problem) {
	found = sizes(s, a, at, "Length", func(o *js.Schema) (least, most *int) { return o.MinLength, o.MaxLength })
	if s.Pattern != nil && !has(a, func(o *js.Schema) bool { return o.Pattern != nil && o.Pattern.String() == s.Pattern.String() }) {
		found = append(found, narrowed(at, "pattern", s.Pattern.String()))
	}
	if s.Format != nil && !has(a, func(o *js.Schema) bool { return o.Format != nil && o.Format.Name == s.Format.Name }) {
		found = append(found, narrowed(at, "format", s.Format.Name))
	}
	return found
}

// has reports whether strict is true for any schema of the area.
func has(a area, strict func(*js.Schema) bool) bool { return slices.ContainsFunc(a.all, strict) }

// sizes checks a pair of limits, such as minLength and maxLength, against the area. Their keywords end with name.
func sizes(s *js.Schema, a area, at place, name string,
	limits func(*js.Schema) (least, most *int)) (found []schema.Problem) {
	least, most := limits(s)
	notLarger := func(o *js.Schema) bool { _, n := limits(o); return n != nil && *n <= *most }
	if most != nil && !has(a, notLarger) {
		found = append(found, narrowed(at, "max"+name, fmt.Sprint(*most)))
	}

	notSmaller := func(o *js.Schema) bool { n, _ := limits(o); return n != nil && *n >= *least }
	if least != nil && *least > 0 && !has(a, notSmaller) {
		found = append(found, narrowed(at, "min"+name, fmt.Sprint(*least)))
	}
	return found
}

var capital = lazy.Regexp(`[A-Z]`)

// narrowed returns the problem for a keyword that allows less than before. The rule of maxItems is MAX_ITEMS_NARROWED.
func narrowed(at place, keyword, value string) schema.Problem {
	rule := strings.ToUpper(capital().ReplaceAllString(keyword, "_$0"))
	return at.problem(rule+"_NARROWED", "%s has "+keyword+" "+value+" in {reader}, and {writer} allows more",
		"keep the old "+keyword+", or remove it", "use "+keyword+" "+value+" as well")
}
