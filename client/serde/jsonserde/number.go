package jsonserde

import (
	"bytes"
	"encoding/json"
	"reflect"
	"strconv"
	"strings"
)

// unmarshalExact is json.Unmarshal, except that an interface gets a json.Number where a float64 would be another
// number.
func unmarshalExact(text []byte, v any) error {
	if floatsHoldAll(text) {
		return json.Unmarshal(text, v)
	}
	defer restoreFloats(reflect.ValueOf(v))
	return unmarshalNumbers(text, v)
}

// unmarshalNumbers is json.Unmarshal, except that an interface gets each number as a json.Number.
func unmarshalNumbers(text []byte, v any) error {
	if !json.Valid(text) { // a Decoder would ignore what follows the value
		return json.Unmarshal(text, v)
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	return d.Decode(v)
}

// floatsHoldAll reports whether a float64 holds each number of a JSON text.
func floatsHoldAll(text []byte) bool {
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			for i++; i < len(text) && text[i] != '"'; i++ {
				if text[i] == '\\' {
					i++
				}
			}
		case c >= '0' && c <= '9':
			const safeDigits = 15
			start := i
			for i < len(text) && strings.IndexByte("0123456789.+-eE", text[i]) >= 0 {
				i++
			}
			number := text[start:i]
			if len(number) <= safeDigits && !bytes.ContainsAny(number, "eE") {
				continue
			}
			if _, holds := asFloat(string(number)); !holds {
				return false
			}
		}
	}
	return true
}

// asFloat reports whether a number is the text of a float64: the shortest one, or one with more digits, as C prints it.
// An integer of up to 64 bits may be an id, so it must be both: it then survives int64(f) and json.Marshal.
func asFloat(number string) (f float64, holds bool) {
	f, err := strconv.ParseFloat(number, 64)
	if err != nil {
		return 0, false
	}
	want := digits(number)
	if want == "" {
		return f, true
	}
	shortest := digits(strconv.FormatFloat(f, 'e', -1, 64)) == want
	magnitude := strings.TrimPrefix(number, "-")
	if _, err := strconv.ParseUint(magnitude, 10, 64); err == nil {
		return f, shortest && strings.TrimPrefix(strconv.FormatFloat(f, 'f', 0, 64), "-") == magnitude
	}
	if shortest {
		return f, true
	}
	fraction := strings.ContainsAny(number, ".eE")
	return f, fraction && digits(strconv.FormatFloat(f, 'e', len(want)-1, 64)) == want
}

// digits returns the significant digits of a number.
func digits(number string) string {
	if exponent := strings.IndexAny(number, "eE"); exponent >= 0 {
		number = number[:exponent]
	}
	return strings.Trim(strings.Replace(number, ".", "", 1), "-0")
}

func decodesItself(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]())
}

// hasInterface reports whether package json chooses the type of any part of a t.
func hasInterface(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || decodesItself(t) {
		return false
	}
	seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		return hasInterface(t.Elem(), seen)
	case reflect.Struct:
		for field := range t.Fields() {
			if (field.IsExported() || field.Anonymous) && hasInterface(field.Type, seen) {
				return true
			}
		}
	}
	return t.Kind() == reflect.Interface
}

// restoreFloats replaces each json.Number in an interface by a float64, if that holds it.
func restoreFloats(v reflect.Value) {
	if !v.IsValid() || decodesItself(v.Type()) {
		return
	}
	switch v.Kind() {
	case reflect.Interface:
		if !v.CanSet() {
			return
		}
		if n, ok := v.Interface().(json.Number); !ok {
			restoreFloats(v.Elem())
		} else if f, holds := asFloat(string(n)); holds {
			v.Set(reflect.ValueOf(f))
		}
	case reflect.Pointer:
		restoreFloats(v.Elem())
	case reflect.Slice, reflect.Array:
		for i := range v.Len() {
			restoreFloats(v.Index(i))
		}
	case reflect.Struct:
		for field, value := range v.Fields() {
			embedsFields := field.Anonymous && reflect.Indirect(value).Kind() == reflect.Struct
			if field.IsExported() || embedsFields {
				restoreFloats(value)
			}
		}
	case reflect.Map:
		element := reflect.New(v.Type().Elem()).Elem() // those of the map cannot be set
		for key, value := range v.Seq2() {
			element.Set(value)
			restoreFloats(element)
			v.SetMapIndex(key, element)
		}
	}
}
