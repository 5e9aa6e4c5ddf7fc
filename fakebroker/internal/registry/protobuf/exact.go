package protobuf

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// checkFloats refuses a whole number that a float or a double would change, and a number that would become 0.
// Protobuf's parser of JSON rounds both. It must have accepted the text.
func (t *anyTypes) checkFloats(text []byte, d protoreflect.MessageDescriptor) error {
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	var value any
	if err := decoder.Decode(&value); err != nil {
		return err
	}
	return t.checkMessage(value, d)
}

func (t *anyTypes) checkMessage(value any, d protoreflect.MessageDescriptor) error {
	object, _ := value.(map[string]any)
	switch d.FullName() {
	case "google.protobuf.FloatValue":
		return checkFloat(value, 32)
	case "google.protobuf.DoubleValue":
		return checkFloat(value, 64)
	case "google.protobuf.Struct", "google.protobuf.ListValue", "google.protobuf.Value":
		return checkDoubles(value)
	case "google.protobuf.Any":
		url, _ := object["@type"].(string)
		packed := t.find(url)
		if packed == nil {
			return nil
		}
		if packed.Descriptor().ParentFile().Package() == "google.protobuf" && object["value"] != nil {
			value = object["value"]
		} else {
			delete(object, "@type")
		}
		return t.checkMessage(value, packed.Descriptor())
	}
	for name, member := range object {
		f := d.Fields().ByJSONName(name)
		if f == nil {
			f = d.Fields().ByTextName(name)
		}
		if f == nil { // an extension
			continue
		}
		if err := t.checkField(member, f); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
	}
	return nil
}

func (t *anyTypes) checkField(value any, f protoreflect.FieldDescriptor) (err error) {
	all := []any{value}
	if f.IsList() || f.IsMap() {
		all = members(value)
	}
	if f.IsMap() {
		f = f.MapValue()
	}
	for _, one := range all {
		switch {
		case f.Kind() == protoreflect.FloatKind:
			err = checkFloat(one, 32)
		case f.Kind() == protoreflect.DoubleKind:
			err = checkFloat(one, 64)
		case f.Message() != nil:
			err = t.checkMessage(one, f.Message())
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// members returns the values in an array or an object.
func members(value any) []any {
	all, _ := value.([]any)
	object, _ := value.(map[string]any)
	for _, member := range object {
		all = append(all, member)
	}
	return all
}

// checkDoubles checks the numbers of any JSON.
func checkDoubles(value any) error {
	if _, ok := value.(json.Number); ok {
		return checkFloat(value, 64)
	}
	for _, member := range members(value) {
		if err := checkDoubles(member); err != nil {
			return err
		}
	}
	return nil
}

func checkFloat(value any, bits int) error {
	text := fmt.Sprint(value) // a number may be in quotes
	x, err := strconv.ParseFloat(text, bits)
	if err != nil { // null
		return nil
	}
	digits, _, _ := strings.Cut(strings.ToLower(text), "e")
	vanishes := x == 0 && strings.ContainsAny(digits, "123456789")
	whole := strings.Trim(text, "-0123456789") == ""
	shortest := strconv.FormatFloat(x, 'f', -1, bits) // as the number is shown
	changes := whole && text != shortest && text != strconv.FormatFloat(x, 'f', 0, bits)
	if vanishes || changes {
		return fmt.Errorf("a number of %d bits cannot hold %s: it would become %s", bits, text, shortest)
	}
	return nil
}
