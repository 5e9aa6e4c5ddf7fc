package avro

import (
	"encoding/binary"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"github.com/twmb/avro"

	"github.com/ottla-kafka/ottla/fakebroker/registry/internal/ordered"
	"github.com/ottla-kafka/ottla/fakebroker/registry/internal/schema"
)

// values converts between payloads and JSON. The library handles the binary encoding. It gets the schema without
// logical types, and this package converts those, so that JSON has them as people write them.
type values struct {
	root   *node
	binary *avro.Schema
}

// Values returns the decoder and encoder for records with this schema.
func (s *Schema) Values() (schema.Values, error) {
	parse := func(defaults bool) (*avro.Schema, error) {
		p := printer{known: map[string]bool{}, encodingOnly: true, noDefaults: !defaults}
		p.node(s.root, "")
		return avro.Parse(string(p.b), avro.WithLaxNames(nil))
	}
	parsed, err := parse(true)
	if err != nil { // other registries accept invalid defaults, and decoding needs none
		parsed, err = parse(false)
	}
	return values{s.root, parsed}, err
}

// JSON implements schema.Values.
func (v values) JSON(payload []byte) ([]byte, error) {
	if v.root.kind == "bytes" { // Confluent's serializers leave out the length of this one schema
		payload = append(binary.AppendVarint(nil, int64(len(payload))), payload...)
	}
	var value any
	rest, err := v.binary.Decode(payload, &value, avro.TaggedUnions())
	if err != nil {
		return nil, err
	}
	if len(rest) > 0 {
		return nil, fmt.Errorf("%d bytes are left after the value", len(rest))
	}
	tree, err := newConverter().toJSON(v.root, value)
	if err != nil {
		return nil, err
	}
	return tree.Append(nil), nil
}

// Payload implements schema.Values.
func (v values) Payload(json []byte) ([]byte, error) {
	tree, err := ordered.ParseData(string(json))
	if err != nil {
		return nil, err
	}
	value, err := newConverter().fromJSON(v.root, tree)
	if err != nil {
		return nil, err
	}
	if v.root.kind == "bytes" {
		return value.([]byte), nil
	}
	return v.binary.Encode(value)
}

// toJSON converts a value that the library has decoded with the type n.
func (c *converter) toJSON(n *node, value any) (*ordered.Value, error) {
	if shown, err := showLogical(n, value); shown != nil || err != nil {
		return shown, err
	}
	switch value := value.(type) {
	case nil:
		return &ordered.Value{Text: "null"}, nil
	case bool:
		return &ordered.Value{Kind: ordered.Bool, Text: strconv.FormatBool(value)}, nil
	case int32, int64:
		return jsonNumber(fmt.Sprint(value)), nil
	case float32:
		return jsonFloat(float64(value), 32), nil
	case float64:
		return jsonFloat(value, 64), nil
	case string:
		return jsonString(value), nil
	case []byte: // one character for each byte, as in Avro's JSON encoding
		runes := make([]rune, len(value))
		for i, b := range value {
			runes[i] = rune(b)
		}
		return jsonString(string(runes)), nil
	case []any:
		out := &ordered.Value{Kind: ordered.Array}
		for _, item := range value {
			converted, err := c.toJSON(n.items, item)
			if err != nil {
				return nil, err
			}
			out.Items = append(out.Items, converted)
		}
		return out, nil
	case map[string]any:
		if n.kind == "union" {
			return c.unionToJSON(n, value)
		}
		return c.objectToJSON(n, value)
	}
	return nil, fmt.Errorf("a value of %v was decoded as %T", n, value)
}

func (c *converter) objectToJSON(n *node, value map[string]any) (*ordered.Value, error) {
	fields := n.fields
	if n.kind == "map" {
		for _, key := range slices.Sorted(maps.Keys(value)) {
			fields = append(fields, field{name: key, kind: n.items})
		}
	}
	out := &ordered.Value{Kind: ordered.Object}
	for _, f := range fields {
		converted, err := c.toJSON(f.kind, value[f.name])
		if err != nil {
			return nil, err
		}
		out.Members = append(out.Members, ordered.Member{Name: f.name, Value: converted})
	}
	return out, nil
}

// unionToJSON names the branch only if the bare value would be read back as another branch.
func (c *converter) unionToJSON(union *node, tagged map[string]any) (*ordered.Value, error) {
	for _, branch := range union.branches {
		value, ok := tagged[branch.tag()]
		if !ok {
			continue
		}
		bare, err := c.toJSON(branch, value)
		if err != nil {
			return nil, err
		}
		if chosen := c.chooseBranch(union, bare); chosen.branch == branch && !chosen.tagged {
			return bare, nil
		}
		return &ordered.Value{Kind: ordered.Object, Members: []ordered.Member{{Name: branch.tag(), Value: bare}}}, nil
	}
	return nil, fmt.Errorf("a value of a union was decoded with the branch %v", slices.Collect(maps.Keys(tagged)))
}

func jsonString(s string) *ordered.Value { return &ordered.Value{Kind: ordered.String, Text: s} }
func jsonNumber(s string) *ordered.Value { return &ordered.Value{Kind: ordered.Number, Text: s} }

// jsonFloat writes the values that JSON lacks as strings, as Avro for Java does.
func jsonFloat(f float64, bits int) *ordered.Value {
	switch size := math.Abs(f); {
	case math.IsNaN(f):
		return jsonString("NaN")
	case math.IsInf(f, 1):
		return jsonString("Infinity")
	case math.IsInf(f, -1):
		return jsonString("-Infinity")
	case size != 0 && (size < 1e-6 || size >= 1e21):
		return jsonNumber(strconv.FormatFloat(f, 'e', -1, bits))
	}
	return jsonNumber(strconv.FormatFloat(f, 'f', -1, bits))
}
