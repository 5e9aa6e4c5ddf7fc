package protobuf

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var (
	draftLabels = []string{"optional", "optional", "repeated", "required", "map", "x", "y", "none"} // x and y are oneofs
	draftTypes  = []string{"int32", "uint64", "bool", "E", "sint32", "sint64", "fixed32", "sfixed32", "float", "fixed64", "double", "string", "bytes", "N"}
)

// draftField is a field, as indexes of these lists.
type draftField struct{ label, kind int }

// draftText is a file in which M has the first three fields, and N the others.
func draftText(syntax int, fields []draftField) string {
	text := fmt.Sprintf(`syntax = "proto%d"; enum E { A = 0; B = 1; }`, syntax)
	for m, own := range [][]draftField{fields[:3], fields[3:]} {
		parts := map[string]string{}
		for i, f := range own {
			label, kind, rest := draftLabels[f.label], draftTypes[f.kind], fmt.Sprintf(" f%d = %d;", i, i+1)
			switch {
			case label == "none", m == 1 && kind == "N":
			case label == "x", label == "y":
				parts[label] += kind + rest
			case label == "map":
				parts[""] += "map<string," + kind + ">" + rest
			case label == "required" && syntax == 3:
				parts[""] += kind + rest
			default:
				parts[""] += label + " " + kind + rest
			}
		}
		text += "\nmessage " + "MN"[m:m+1] + " {" + parts[""]
		for _, name := range []string{"x", "y"} {
			if parts[name] != "" {
				text += "oneof " + name + " {" + parts[name] + "}"
			}
		}
		text += "}"
	}
	return text
}

// draftValues are values other than zero. The bytes are no UTF-8.
var draftValues = map[string]any{"int32": int32(-7), "uint64": uint64(1<<40 + 1), "bool": true, "enum": protoreflect.EnumNumber(1), "sint32": int32(-7),
	"sint64": int64(-7), "fixed32": uint32(7), "sfixed32": int32(-7), "float": float32(1.5), "fixed64": uint64(7), "double": 1.5, "string": "text", "bytes": []byte{0xff}}

func filled(r *rand.Rand, d protoreflect.MessageDescriptor) *dynamicpb.Message {
	value := func(f protoreflect.FieldDescriptor) protoreflect.Value {
		if f.Message() != nil {
			return protoreflect.ValueOfMessage(filled(r, f.Message()))
		}
		return protoreflect.ValueOf(draftValues[f.Kind().String()])
	}
	m := dynamicpb.NewMessage(d)
	for i := range d.Fields().Len() {
		switch f := d.Fields().Get(i); {
		case f.Cardinality() != protoreflect.Required && r.IntN(3) == 0:
		case f.IsMap():
			m.Mutable(f).Map().Set(value(f.MapKey()).MapKey(), value(f.MapValue()))
		case f.IsList():
			m.Mutable(f).List().Append(value(f))
		default:
			m.Set(f, value(f))
		}
	}
	return m
}

// Google's library reads old bytes with each accepted descriptor. It finds every field that was set and still has its number.
func TestCompatibleSchemasReadOldBytes(t *testing.T) {
	accepted := 0
	seeds := wiretest.Seeds(t, 200)
	for _, seed := range seeds {
		r := rand.New(rand.NewPCG(seed, 9))
		before := make([]draftField, 5)
		for i := range before {
			before[i] = draftField{r.IntN(len(draftLabels)), r.IntN(len(draftTypes))}
		}
		after, syntax := slices.Clone(before), 2+r.IntN(2)
		for range 1 + r.IntN(2) {
			if f := &after[r.IntN(len(after))]; r.IntN(2) == 0 {
				f.label = r.IntN(len(draftLabels))
			} else { // a neighbour, which often has the same bytes
				f.kind = (f.kind + len(draftTypes) + 2*r.IntN(2) - 1) % len(draftTypes)
			}
		}
		one, two := draftText(syntax, before), draftText(syntax, after)
		old, err := Parse(one, nil)
		require.NoError(t, err, one)
		new, err := Parse(two, nil)
		require.NoError(t, err, two)
		if one == two || len(new.CanRead(old)) > 0 {
			continue
		}
		accepted++
		for i := range 10 {
			written, read := filled(r, old.file.Messages().Get(i%2)), dynamicpb.NewMessage(new.file.Messages().Get(i%2))
			bytes, err := proto.Marshal(written)
			require.NoError(t, err)
			require.NoError(t, proto.Unmarshal(bytes, read), "seed %d:\n%s\n%s", seed, one, two)
			for f := range written.Range {
				kept := read.Descriptor().Fields().ByNumber(f.Number())
				require.True(t, kept == nil || read.Has(kept), "seed %d: %s is lost:\n%s\n%s", seed, f.FullName(), one, two)
			}
		}
	}
	t.Logf("%d of %d changed schemas are compatible", accepted, len(seeds))
	require.Greater(t, accepted, len(seeds)/10)
}
