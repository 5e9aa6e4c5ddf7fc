package format

import (
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
)

// jsonProblem says why encoding/json cannot handle a type, or returns "". With whole, it also says what would be lost
// between encoding and decoding.
func jsonProblem(t reflect.Type, whole bool, seen map[reflect.Type]bool) string {
	if seen[t] {
		return ""
	}
	seen[t] = true
	p := reflect.PointerTo(t)
	reads := p.Implements(reflect.TypeFor[json.Unmarshaler]()) || p.Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
	switch {
	case whole && marshals(t) && !reads:
		return fmt.Sprintf("%v has a method to encode it, but none to decode it", t)
	case marshals(t) || reads && !whole:
		return ""
	}
	switch t.Kind() {
	case reflect.Chan, reflect.Func, reflect.Complex64, reflect.Complex128, reflect.UnsafePointer:
		return fmt.Sprintf("JSON has no %v", t)
	case reflect.Interface:
		if whole {
			return fmt.Sprintf("a value in the interface %v would come back with another type", t)
		}
	case reflect.Map:
		if k := t.Key(); !marshals(k) && (plainName(k) == "" || k.Kind() == reflect.Float64) {
			return fmt.Sprintf("the keys of %v must be strings or integers", t)
		}
		return jsonProblem(t.Elem(), whole, seen)
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return jsonProblem(t.Elem(), whole, seen)
	case reflect.Struct:
		return fieldProblem(t, whole, seen)
	}
	return ""
}

func fieldProblem(t reflect.Type, whole bool, seen map[reflect.Type]bool) string {
	visible, hidden := 0, ""
	for f := range t.Fields() {
		switch {
		case f.Tag.Get("json") == "-" || f.Name == "_":
		case f.IsExported() || f.Anonymous && f.Type.Kind() == reflect.Struct:
			if why := jsonProblem(f.Type, whole, seen); why != "" {
				return why
			}
			visible++
		case hidden == "":
			hidden = f.Name
		}
	}
	if hidden != "" && (whole || visible == 0 && len(seen) == 1) {
		return fmt.Sprintf("the field %s of %v is not exported, and would be lost", hidden, t)
	}
	return ""
}
