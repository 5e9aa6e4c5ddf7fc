package serde_test

import (
	"encoding/binary"
	"encoding/json"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/client/serde/avroserde"
	"github.com/ottla-kafka/ottla/client/serde/jsonserde"
	"github.com/ottla-kafka/ottla/client/serde/protoserde"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// serving is a registry that has one schema for every id.
func serving(kind, schema string) *serde.Registry {
	body := must(json.Marshal(map[string]string{"schemaType": kind, "schema": schema}))
	return scripted(func(*http.Request) (*http.Response, error) { return respond(200, string(body)) })
}

func decodeErr[T any](s *serde.Serde[T], err error) func(payload string) error {
	return func(payload string) error {
		if err != nil {
			return err
		}
		_, err := s.Decode("orders", nil, slices.Concat([]byte{0, 0, 0, 0, 1}, []byte(payload)))
		return err
	}
}

func TestMillionsOfValuesAreRefusedWhereTheyWouldTakeMuchMemory(t *testing.T) {
	const n = 2_000_001
	avro := serving("AVRO", `{"type":"array","items":"int"}`)
	avroList := string(binary.AppendVarint(nil, n)) + strings.Repeat("\x02", n) + "\x00"
	text, textList := serving("JSON", `{}`), "["+strings.Repeat("1,", n)+"1]"
	values := serving("PROTOBUF", `syntax = "proto3"; package google.protobuf; message ListValue {}`)
	paths := serving("PROTOBUF", `package google.protobuf; message SourceCodeInfo { message Location {} }`)
	location := &descriptorpb.SourceCodeInfo_Location{}
	packed := "\x04\x00\x00\x0a" + string(binary.AppendUvarint(nil, n)) + strings.Repeat("\x01", n)
	type reader = func(string) error
	for name, c := range map[string]struct {
		with    func(serde.Option) reader
		payload string
		cheap   bool
	}{
		"Avro into any": {payload: avroList,
			with: func(o serde.Option) reader { return decodeErr(avroserde.New[any](avro, "", o)) }},
		"Avro into numbers": {payload: avroList, cheap: true,
			with: func(o serde.Option) reader { return decodeErr(avroserde.New[[]int32](avro, "", o)) }},
		"JSON": {payload: textList,
			with: func(o serde.Option) reader { return decodeErr(jsonserde.New[json.RawMessage](text, "", o)) }},
		"messages": {payload: "\x00" + strings.Repeat("\x0a\x00", n),
			with: func(o serde.Option) reader { return decodeErr(protoserde.New(values, &structpb.ListValue{}, o)) }},
		"packed numbers": {payload: packed, cheap: true,
			with: func(o serde.Option) reader { return decodeErr(protoserde.New(paths, location, o)) }},
		"packed numbers of a dynamic message": {payload: packed, with: func(o serde.Option) reader {
			return decodeErr(protoserde.New(paths, dynamicpb.NewMessage(location.ProtoReflect().Descriptor()), o))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			err := c.with(serde.LimitValues())(c.payload)
			runtime.ReadMemStats(&after)
			require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(64<<20))
			if c.cheap {
				require.NoError(t, err)
				return
			}
			refused(t, "more than 2000000 values, which serde.LimitValues refuses")(nil, err)
			if name == "Avro into any" || wiretest.Effort(t, false, true) { // the others are slow to decode
				require.NoError(t, c.with(nil)(c.payload), "without the option")
			}
		})
	}
}

func TestAHugeJSONNumberIsAnError(t *testing.T) {
	read := decodeErr(jsonserde.New[any](serving("JSON", `{"items":{"minimum":0}}`), ""))
	for _, number := range []string{"1e9999999999", "1E-9999999", "0.5e+999999", "1e99999999999999999999",
		strings.Repeat("7", 2001)} {
		refused(t, "the number at byte 1 has more than 2000 digits")(nil, read("["+number+"]"))
	}
	require.NoError(t, read(`[1e2000, 1e-00000000002000, "\"1e9999999999", true]`))

	err := decodeErr(jsonserde.New[any](serving("JSON", `{"multipleOf":1e9999999999}`), ""))("1")
	require.ErrorContains(t, err, "more than 2000 digits")
	require.True(t, unavailable(err), "the schema is at fault")
}
