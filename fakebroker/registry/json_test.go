package registry_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/serde"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/fakebroker/internal/tools/schemajson"
	"github.com/ottla-kafka/ottla/fakebroker/registry"
)

// withClient starts a registry, and a client that reaches it without a socket.
func withClient(t *testing.T, opts ...registry.Option) (*registry.Server, *seam.Client) {
	r := registry.Start(t, fakebroker.Start(t, cheap), opts...)
	schemas, err := seam.Connect(serde.URL("http://registry"), serde.Transport(r))
	require.NoError(t, err)
	return r, seam.Wrap(schemas)
}

func register(t *testing.T, r http.Handler, subject, kind, schema string) {
	t.Helper()
	status, response := call(r, "POST", "/subjects/"+subject+"/versions", body(t, kind, schema))
	require.Equal(t, http.StatusOK, status, response)
}

func TestRecordsAreEncodedWithTheChosenSchema(t *testing.T) {
	r, c := withClient(t)
	register(t, r, "a-value", "AVRO", `"int"`)
	register(t, r, "a-value", "AVRO", `"long"`)
	register(t, r, "p-value", "PROTOBUF", `syntax = "proto3"; package shop;
		message A { int32 a = 1; } message B { message C { int32 c = 1; } }`)
	for _, x := range []struct {
		choice      schemajson.Choice
		json, bytes string
	}{
		{schemajson.Choice{Subject: "a-value"}, `1`, "\x00\x00\x00\x00\x02\x02"},
		{schemajson.Choice{Subject: "a-value", Version: "1"}, `1`, "\x00\x00\x00\x00\x01\x02"},
		{schemajson.Choice{ID: 3}, `{"a":1}`, "\x00\x00\x00\x00\x03\x00\x08\x01"},
		{schemajson.Choice{ID: 3, Message: "A"}, `{"a":1}`, "\x00\x00\x00\x00\x03\x00\x08\x01"},
		{schemajson.Choice{Subject: "p-value", Message: "shop.B.C"}, `{"c":1}`, "\x00\x00\x00\x00\x03\x04\x02\x00\x08\x01"},
	} {
		frame, err := schemajson.Frame(t.Context(), c, x.choice)
		require.NoError(t, err)
		b, err := frame.Encode([]byte(x.json))
		require.NoError(t, err)
		require.Equal(t, x.bytes, string(b))
		read, _, err := schemajson.Read(t.Context(), c, "other", schemajson.Value, b, nil)
		require.NoError(t, err)
		require.JSONEq(t, x.json, string(read.JSON))
	}
	for choice, want := range map[schemajson.Choice]string{{ID: 3, Message: "X"}: "it has [A, B, B.C]", {ID: -1}: "not a schema id",
		{ID: 1, Message: "A"}: "only Protobuf", {Subject: "none"}: "'none' not found"} {
		_, err := schemajson.Frame(t.Context(), c, choice)
		require.ErrorContains(t, err, want)
	}
	read, frame, err := schemajson.Read(t.Context(), c, "a", schemajson.Key, []byte("plain"), nil)
	require.True(t, read.JSON == nil && frame == nil && err == nil)
}
