package control

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
)

// millis is a duration in milliseconds.
type millis int64

func (m millis) duration() time.Duration { return time.Duration(m) * time.Millisecond }

// field is a field of a request or a response. These tags describe it:
//
//	json      its name
//	doc       its meaning
//	need      it must be there
//	min, max  the range of a number, or of those in a list. Default: 0 to 2^31-1.
//	enum      the values of a string, by their name in enums
//	rival     at most one of the fields with this tag may be there
//
// No string and no list may be empty, and nothing null. That is usually a variable without a value, and a missing
// field often means "all".
type field struct{ reflect.StructField }

var enums = map[string]func() []string{
	"api":    func() []string { return slices.Sorted(maps.Keys(apiKeys())) },
	"error":  func() []string { return slices.Sorted(maps.Keys(errorCodes())) },
	"action": func() []string { return slices.Sorted(maps.Keys(actions)) },
	"state":  func() []string { return brokerStates },
}

func fieldsOf(t reflect.Type) (all []field) {
	for f := range t.Fields() {
		if f.IsExported() {
			all = append(all, field{f})
		}
	}
	return all
}

func (f field) name() string { return strings.TrimSuffix(f.Tag.Get("json"), ",omitempty") }

func (f field) has(tag string) bool {
	_, ok := f.Tag.Lookup(tag)
	return ok
}

// values returns nil if any string is allowed.
func (f field) values() []string {
	if !f.has("enum") {
		return nil
	}
	return enums[f.Tag.Get("enum")]()
}

func (f field) bounds() (least, most int64) {
	bound := func(tag string, otherwise int64) int64 {
		if n, err := strconv.ParseFloat(f.Tag.Get(tag), 64); err == nil {
			return int64(n)
		}
		return otherwise
	}
	return bound("min", 0), bound("max", math.MaxInt32)
}

// decode checks a JSON object, and stores its fields in the structs that targets point to. An empty body has no fields.
func decode(body []byte, targets ...any) error {
	var given map[string]json.RawMessage
	if len(body) > 0 && (json.Unmarshal(body, &given) != nil || given == nil) {
		return refuse(http.StatusBadRequest, "the body must be one JSON object, and it begins with %.60q", body)
	}
	var fields []field
	var names []string
	var places []reflect.Value
	for _, target := range targets {
		v := reflect.ValueOf(target).Elem()
		for _, f := range fieldsOf(v.Type()) {
			fields, names = append(fields, f), append(names, f.name())
			places = append(places, v.FieldByIndex(f.Index))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(given)) {
		if !slices.Contains(names, name) {
			return blame(http.StatusBadRequest, name, "there is no such field: %s",
				suggest(name, names, "use "+strings.Join(names, ", ")))
		}
	}
	if err := checkPresence(fields, given); err != nil {
		return err
	}
	for i, f := range fields {
		if raw, ok := given[f.name()]; ok {
			if err := f.store(places[i], raw); err != nil {
				return err
			}
		}
	}
	return nil
}

func checkPresence(fields []field, given map[string]json.RawMessage) error {
	rival := ""
	for _, f := range fields {
		_, present := given[f.name()]
		switch {
		case !present && f.has("need"):
			return blame(http.StatusBadRequest, f.name(), "the field is missing")
		case present && f.has("rival") && rival != "":
			return blame(http.StatusBadRequest, f.name(), "it does not work together with %s: leave out one", rival)
		case present && f.has("rival"):
			rival = f.name()
		}
	}
	return nil
}

// store checks the value of a field, or an element of its list, and stores it.
func (f field) store(to reflect.Value, raw json.RawMessage) error {
	expected := func(what string) error {
		return blame(http.StatusBadRequest, f.name(), "expected %s, got %.60s", what, string(raw))
	}
	switch to.Kind() {
	case reflect.Pointer:
		to.Set(reflect.New(to.Type().Elem()))
		return f.store(to.Elem(), raw)
	case reflect.Slice:
		var list []json.RawMessage
		if json.Unmarshal(raw, &list) != nil || len(list) == 0 {
			return expected("a list that is not empty")
		}
		to.Set(reflect.MakeSlice(to.Type(), len(list), len(list)))
		for i, element := range list {
			if err := f.store(to.Index(i), element); err != nil {
				return err
			}
		}
	case reflect.Bool:
		if string(raw) != "true" && string(raw) != "false" {
			return expected("true or false")
		}
		to.SetBool(string(raw) == "true")
	case reflect.String:
		var text string
		if json.Unmarshal(raw, &text) != nil || text == "" {
			return expected("a string that is not empty")
		}
		if values := f.values(); values != nil && !slices.Contains(values, text) {
			return blame(http.StatusBadRequest, f.name(), "%.60q is unknown: %s", text,
				suggest(text, values, "/openapi.json lists all values"))
		}
		to.SetString(text)
	default:
		least, most := f.bounds()
		n, err := strconv.ParseFloat(string(raw), 64) // many languages write 1000.0
		inRange := n >= float64(least) && n <= float64(most)
		if err != nil || n != math.Trunc(n) || !inRange {
			return expected(fmt.Sprintf("a whole number from %d to %d", least, most))
		}
		to.SetInt(int64(n))
	}
	return nil
}
