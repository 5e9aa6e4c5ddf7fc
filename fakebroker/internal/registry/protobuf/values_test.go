package protobuf

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
)

func firstMessage(t *testing.T, text string) *Message {
	s, err := Parse(`syntax = "proto3"; import "google/protobuf/any.proto"; import "google/protobuf/struct.proto";
		import "google/protobuf/wrappers.proto"; `+text, nil)
	require.NoError(t, err)
	v, _, err := s.Values([]byte{0})
	require.NoError(t, err)
	return v
}

func TestFieldsThatTheSchemaLacksAreNamed(t *testing.T) {
	v := firstMessage(t, `message A { repeated B list = 1; map<int32, B> map = 2; google.protobuf.Any any = 3;
		B one = 4; map<int32, int32> counts = 5; } message B { int32 n = 1; }`)
	for payload, want := range map[string]string{
		"\x0a\x02\x08\x07":                         "",
		"\x48\x01\x48\x02":                         "field 9 of A",
		"\x08\x01":                                 "field 1 of A", // of another type
		"\x0a\x04\x08\x07\x10\x01":                 "field 2 of B",
		"\x0a\x02\x10\x01\x0a\x00":                 "field 2 of B", // in the first of two
		"\x22\x02\x28\x01\x2a\x04\x08\x01\x10\x02": "field 5 of B",
		"\x12\x04\x12\x02\x18\x01":                 "field 3 of B",
		"\x1a\x09\x0a\x03x/B\x12\x02\x20\x01":      "field 4 of B",
		"\x1a\x09\x0a\x03x/C\x12\x02\x20\x01":      "", // its bytes are shown
	} {
		_, omitted, err := v.Known([]byte(payload))
		require.NoError(t, err)
		require.Equal(t, want, omitted)
		_, err = v.JSON([]byte(payload))
		require.Equal(t, want != "", err != nil)
	}
}

func TestANumberThatAFloatWouldChangeIsRefused(t *testing.T) {
	v := firstMessage(t, `message A { float f = 1; repeated double d = 2; map<string, A> by_name = 3; int64 n = 4;
		google.protobuf.Struct s = 5; google.protobuf.FloatValue w = 6; google.protobuf.Any any = 7; }`)
	for _, text := range []string{`{"f":20260131}`, `{"f":"1e-50"}`, `{"d":[1,9007199254740993]}`, `{"w":16777217}`,
		`{"byName":{"a":{"f":16777217}}}`, `{"s":{"a":[9007199254740993]}}`, `{"any":{"@type":"x/A","f":16777217}}`,
		`{"any":{"@type":"x/google.protobuf.FloatValue","value":16777217}}`} {
		_, err := v.Payload([]byte(text))
		require.ErrorContains(t, err, "cannot hold", text)
	}
	for _, text := range []string{`{"f":0.1}`, `{"f":-0}`, `{"f":"NaN"}`, `{"f":null}`, `{"f":0e5}`, `{"d":[1e-50]}`,
		`{"f":100000000000000000000}`, `{"f":4294967296}`, `{"n":9007199254740993}`, `{"s":{"a":"9007199254740993"}}`} {
		_, err := v.Payload([]byte(text))
		require.NoError(t, err, text)
	}
}

// JSON is Known for the tests that expect no unknown field.
func (v *Message) JSON(payload []byte) ([]byte, error) {
	text, omitted, err := v.Known(payload)
	if err == nil && omitted != "" {
		return nil, errors.New("the schema lacks " + omitted)
	}
	return text, err
}

func TestAMissingRequiredFieldIsRefused(t *testing.T) {
	s, err := Parse(`syntax = "proto2"; message A { optional B b = 1; } message B { required int32 n = 1; }`, nil)
	require.NoError(t, err)
	v, _, err := s.Values([]byte{0})
	require.NoError(t, err)
	_, _, err = v.Known([]byte("\x0a\x00"))
	require.ErrorContains(t, err, "required field B.n not set")
}
