package jsonschema

import (
	"math/big"
	"reflect"
	"slices"

	js "github.com/santhosh-tekuri/jsonschema/v6"
)

// says are fields of a schema that allow and forbid nothing.
var says = []string{"Location", "ID", "Anchor", "DynamicAnchor", "Title", "Description", "Default", "Comment", "ReadOnly", "WriteOnly", "Examples", "Deprecated"}

// same reports whether two schemas have the same keywords, also below them.
func same(a, b reflect.Value, seen map[[2]any]bool) bool {
	if a.Kind() != b.Kind() {
		return false
	}
	switch a.Kind() {
	case reflect.Pointer:
		if a.IsNil() || b.IsNil() {
			return a.IsNil() && b.IsNil()
		}
		if one, ok := a.Interface().(*big.Rat); ok {
			return one.Cmp(b.Interface().(*big.Rat)) == 0
		}
		key := [2]any{a.Interface(), b.Interface()}
		if _, ok := a.Interface().(*js.Schema); !ok || seen[key] {
			return ok || same(a.Elem(), b.Elem(), seen)
		}
		seen[key] = true
		for i := range a.Elem().NumField() {
			f := a.Elem().Type().Field(i)
			if f.IsExported() && !slices.Contains(says, f.Name) && !same(a.Elem().Field(i), b.Elem().Field(i), seen) {
				return false
			}
		}
		return true
	case reflect.Interface:
		return a.IsNil() && b.IsNil() || !a.IsNil() && !b.IsNil() && same(a.Elem(), b.Elem(), seen)
	case reflect.Slice:
		for i := range min(a.Len(), b.Len()) {
			if !same(a.Index(i), b.Index(i), seen) {
				return false
			}
		}
		return a.Len() == b.Len()
	case reflect.Map:
		if a.Len() != b.Len() || a.Len() > 0 && a.Type().Key().Kind() != reflect.String {
			return false // patterns: not worth the trouble
		}
		for _, key := range a.MapKeys() {
			if other := b.MapIndex(key); !other.IsValid() || !same(a.MapIndex(key), other, seen) {
				return false
			}
		}
		return true
	}
	return reflect.DeepEqual(a.Interface(), b.Interface())
}
