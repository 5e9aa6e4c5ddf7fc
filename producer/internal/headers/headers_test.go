package headers_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer/internal/headers"
	"github.com/ottla-kafka/ottla/wire/record"
)

func TestHeadersOfAnotherTypeArriveUnchanged(t *testing.T) {
	type header record.Header
	list := []header{{"null", nil}, {"empty", []byte{}}, {"", []byte("v")}}
	want := []record.Header{{Key: "null"}, {Key: "empty", Value: []byte{}}, {Value: []byte("v")}}
	require.Equal(t, want, headers.Wire(list))
	require.Empty(t, headers.Wire[header](nil))
}
