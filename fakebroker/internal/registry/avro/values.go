package avro

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/ottla-kafka/ottla/client/serde/avroserde/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/ordered"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/schema"
)

// values converts between payloads and JSON. The binary encoding ignores logical types. This package converts those, so
// that JSON has them as people write them.
type values struct {
	root   *node
	binary *seam.Schema
}

// Values returns the decoder and encoder for records with this schema.
func (s *Schema) Values() (schema.Values, error) {
	text := s.Format("resolved")
	binary, err := seam.Parse(text, nil)
	if err != nil {
		return nil, err
	}
	// The graph of s keeps a name that is used before its definition, because the stored text does.
	tree, err := parseJSON(text)
	if err != nil {
		return nil, err
	}
	b := newBuilder()
	root := b.node(tree, "")
	b.link()
	if len(b.flaws) > 0 {
		return nil, errors.New(b.flaws[0].problem)
	}
	return values{root, binary}, nil
}

// JSON implements schema.Values.
func (v values) JSON(payload []byte) ([]byte, error) {
	value, err := v.binary.Decode(payload)
	if err != nil {
		return nil, err
	}
	tree, err := newConverter().toJSON(v.root, value)
	if err != nil {
		return nil, err
	}
	return tree.Append(make([]byte, 0, 3*len(payload))), nil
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
	return v.binary.Encode(value)
}

// toJSON converts a value that the library has decoded with the type n.
func (c *converter) toJSON(n *node, value any) (ordered.Value, error) {
	if shown, err := showLogical(n, value); err != nil {
		return ordered.Value{}, err
	} else if shown != nil {
		return *shown, nil
	}
	switch value := value.(type) {
	case nil:
		return ordered.Value{Text: "null"}, nil
	case bool:
		return ordered.Value{Kind: ordered.Bool, Text: strconv.FormatBool(value)}, nil
	case int32:
		return *jsonNumber(strconv.Itoa(int(value))), nil
	case int64:
		return *jsonNumber(strconv.FormatInt(value, 10)), nil
	case float32:
		return *jsonFloat(float64(value), 32), nil
	case float64:
		return *jsonFloat(value, 64), nil
	case string:
		return *jsonString(value), checkUTF8(value)
	case []byte: // one character for each byte, as in Avro's JSON encoding
		runes := make([]rune, len(value))
		for i, b := range value {
			runes[i] = rune(b)
		}
		return *jsonString(string(runes)), nil
	case []any:
		out := ordered.Value{Kind: ordered.Array, Items: make([]*ordered.Value, 0, len(value))}
		items := make([]ordered.Value, len(value)) // one allocation for all
		for i, item := range value {
			var err error
			items[i], err = c.toJSON(n.items, item)
			if err != nil {
				return ordered.Value{}, err
			}
			out.Items = append(out.Items, &items[i])
		}
		return out, nil
	case map[string]any:
		if n.kind == "union" {
			return c.unionToJSON(n, value)
		}
		return c.objectToJSON(n, value)
	}
	return ordered.Value{}, fmt.Errorf("a value of %v was decoded as %T", n, value)
}

func (c *converter) objectToJSON(n *node, value map[string]any) (ordered.Value, error) {
	fields := n.fields
	if n.kind == "map" {
		for _, key := range slices.Sorted(maps.Keys(value)) {
			if err := checkUTF8(key); err != nil {
				return ordered.Value{}, err
			}
			fields = append(fields, field{name: key, kind: n.items})
		}
	}
	out := ordered.Value{Kind: ordered.Object, Members: make([]ordered.Member, 0, len(fields))}
	members := make([]ordered.Value, len(fields)) // one allocation for all
	for i := range fields {
		f := &fields[i]
		var err error
		members[i], err = c.toJSON(f.kind, value[f.name])
		if err != nil {
			return ordered.Value{}, &fieldError{f.name, err}
		}
		out.Members = append(out.Members, ordered.Member{Name: f.name, Value: &members[i]})
	}
	return out, nil
}

// unionToJSON names the branch only if the bare value would be read back as another branch.
func (c *converter) unionToJSON(union *node, tagged map[string]any) (ordered.Value, error) {
	for _, branch := range union.branches {
		value, ok := tagged[branch.tag()]
		if !ok {
			continue
		}
		bare, err := c.toJSON(branch, value)
		if err != nil {
			return ordered.Value{}, err
		}
		if chosen := c.chooseBranch(union, &bare); chosen.branch == branch && !chosen.tagged {
			return bare, nil
		}
		return ordered.Value{Kind: ordered.Object, Members: []ordered.Member{{Name: branch.tag(), Value: &bare}}}, nil
	}
	return ordered.Value{}, fmt.Errorf("a value of a union was decoded with the branch %v", slices.Collect(maps.Keys(tagged)))
}

// checkUTF8 refuses a string that JSON could only show with U+FFFD, and that would be written again with it.
func checkUTF8(s string) error {
	if !utf8.ValidString(s) {
		return fmt.Errorf("the string %.60q is not UTF-8", s)
	}
	return nil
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
	case f == math.Trunc(f): // the shortest digits would be those of another whole number
		return jsonNumber(strconv.FormatFloat(f, 'f', 0, bits))
	}
	return jsonNumber(strconv.FormatFloat(f, 'f', -1, bits))
}
