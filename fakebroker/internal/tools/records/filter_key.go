package records

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// WithKey returns the filter with a further condition: the record has exactly this key. That is its bytes, or the key
// as it is shown. The JSON of a decoded key may have another layout, and a string needs no quotes.
func (f Filter) WithKey(key string) Filter {
	var wanted any
	if json.Valid([]byte(key)) {
		wanted = parseJSON(key)
	}
	holds := func(r *Record) bool {
		switch k := &r.Key; {
		case k.Format == Null:
			return false
		case k.Text == key && !k.Cut, k.raw != nil && string(k.raw) == key:
			return true
		case k.decoded:
			have := parseJSON(k.Text)
			return have == key || (wanted != nil && sameJSON(have, wanted))
		}
		return false
	}
	return append(slices.Clip(f), condition{test: testOf(holds), meaning: fmt.Sprintf("the key %q", key), onKey: true})
}

// parseJSON returns the first value of a text, with exact numbers. It returns nil if there is none.
func parseJSON(text string) (value any) {
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	if d.Decode(&value) != nil {
		return nil
	}
	return value
}

// sameJSON compares two values. A number equals a string with its digits: Protobuf's JSON has 64-bit numbers in quotes.
func sameJSON(have, wanted any) bool {
	switch h := have.(type) {
	case map[string]any:
		w, ok := wanted.(map[string]any)
		return ok && maps.EqualFunc(h, w, sameJSON)
	case []any:
		w, ok := wanted.([]any)
		return ok && slices.EqualFunc(h, w, sameJSON)
	case json.Number:
		have = string(h)
	}
	if w, ok := wanted.(json.Number); ok {
		wanted = string(w)
	}
	return have == wanted
}
