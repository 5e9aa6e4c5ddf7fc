package avro

import (
	"fmt"
	"maps"
	"reflect"
	"slices"

	"github.com/twmb/avro"

	"github.com/ottla-kafka/ottla/fakebroker/registry/internal/ordered"
	"github.com/ottla-kafka/ottla/fakebroker/registry/internal/schema"
)

type values struct{ schema *avro.Schema }

// Values returns the reader and writer of records with this schema.
func (s *Schema) Values() (schema.Values, error) {
	parsed, err := avro.Parse(s.Format("resolved"))
	return values{parsed}, err
}

// JSON names the branches of unions only if the text would otherwise mean another value.
func (v values) JSON(payload []byte) ([]byte, error) {
	var value, again any
	rest, err := v.schema.Decode(payload, &value, avro.TaggedUnions())
	if err != nil {
		return nil, err
	}
	if len(rest) > 0 {
		return nil, fmt.Errorf("%d bytes are left after the value", len(rest))
	}
	bare, err := v.schema.EncodeJSON(value)
	if err == nil && v.schema.DecodeJSON(bare, &again, avro.TaggedUnions()) == nil && reflect.DeepEqual(value, again) {
		return bare, nil
	}
	return v.schema.EncodeJSON(value, avro.TaggedUnions())
}

func (v values) Payload(json []byte) ([]byte, error) {
	var value any
	if err := v.schema.DecodeJSON(json, &value, avro.TaggedUnions()); err != nil {
		return nil, err
	}
	// The library skips unknown fields. A misspelt name would leave the real field at its default.
	kept, err := v.schema.EncodeJSON(value, avro.TaggedUnions())
	if err != nil {
		return nil, err
	}
	known := members(kept)
	for _, name := range slices.Sorted(maps.Keys(members(json))) {
		if !known[name] {
			return nil, fmt.Errorf("it has no field %q", name)
		}
	}
	return v.schema.Encode(value)
}

// members returns the names of the members of all objects in a text.
func members(json []byte) map[string]bool {
	all := map[string]bool{}
	var walk func(*ordered.Value)
	walk = func(v *ordered.Value) {
		for _, item := range v.Items {
			walk(item)
		}
		for _, m := range v.Members {
			all[m.Name] = true
			walk(m.Value)
		}
	}
	if v, err := ordered.Parse(string(json)); err == nil {
		walk(v)
	}
	return all
}
