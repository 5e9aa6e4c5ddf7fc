package jsonschema

import (
	"fmt"
	"maps"
	"math/big"
	"slices"
	"strconv"
	"strings"

	js "github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
)

// enum replaces the library's keyword enum, which searches a list. Comparing two enums validates each value of one with
// the other, so that would take quadratic time.
type enum struct {
	values []any
	keys   map[string]bool
}

// indexEnums moves each enum at and below root into an extension.
func indexEnums(root *js.Schema) {
	for _, s := range reachable(root) {
		if s.Enum == nil {
			continue
		}
		e := &enum{append([]any{}, s.Enum.Values...), map[string]bool{}}
		for _, v := range e.values {
			e.keys[valueKey(v)] = true
		}
		s.Enum, s.Extensions = nil, append(s.Extensions, e)
	}
}

// enumValues returns the values of a schema's enum, or nil if it has none.
func enumValues(s *js.Schema) []any {
	for _, extension := range s.Extensions {
		if e, ok := extension.(*enum); ok {
			return e.values
		}
	}
	return nil
}

// Validate implements js.SchemaExt.
func (e *enum) Validate(ctx *js.ValidatorContext, v any) {
	if !e.keys[valueKey(v)] {
		ctx.AddError(&kind.Enum{Got: v, Want: e.values})
	}
}

// valueKey returns a text that is the same for equal JSON values, such as 1 and 1.0.
func valueKey(v any) string {
	var parts []string
	switch v := v.(type) {
	case nil, bool:
		return fmt.Sprint(v)
	case string:
		return strconv.Quote(v)
	case []any:
		for _, item := range v {
			parts = append(parts, valueKey(item))
		}
		return "[" + strings.Join(parts, ",") + "]"
	case map[string]any:
		for _, name := range slices.Sorted(maps.Keys(v)) {
			parts = append(parts, strconv.Quote(name)+":"+valueKey(v[name]))
		}
		return "{" + strings.Join(parts, ",") + "}"
	}
	if number, ok := new(big.Rat).SetString(fmt.Sprint(v)); ok {
		return number.RatString()
	}
	return fmt.Sprint(v)
}
