package records

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/registry/seam"
	"github.com/ottla-kafka/ottla/producer"
)

func TestABinaryIDIsFoundInANamedHeader(t *testing.T) {
	raw := consumer.Record{Headers: producer.Headers{{Key: "Span", Value: []byte("\x4b\xf9\x2f\x35\x77\xb3\x4d\xa6")}}}
	for word, want := range map[string]bool{
		"header:span=4bf92f3577b34da6": true, "header:trace=4bf92f3577b34da6": false, "header:span=4bf92f3577b34da7": false,
	} {
		filter, err := ParseFilter(word)
		require.NoError(t, err)
		require.Equal(t, want, filter.Matches(ForFilter(raw, seam.Reading{}, seam.Reading{})), word)
	}
}

func TestOnlyALongHexWordWithALetterMatchesBytes(t *testing.T) {
	raw := consumer.Record{Key: []byte("\x00\x00\x00\x00\x00\x00\x00\x01"),
		Value: []byte("\n\x10\x4b\xf9\x2f\x35\x77\xb3\x4d\xa6\xa3\xce\x92\x9d\x0e\x0e\x47\x36")}
	for word, want := range map[string]bool{
		"4bf92f3577b34da6a3ce929d0e0e4736": true, "4BF92F35-77B3-4DA6-A3CE-929D0E0E4736": true, "4bf92f3577b34da6": true,
		"4bf92f3577b34d": false, "4bf92f3577b34da7": false, "key:4bf92f3577b34da6": false, "0000000000000001": false,
	} {
		filter, err := ParseFilter(word)
		require.NoError(t, err)
		for _, value := range []seam.Reading{{}, {JSON: []byte(`{"trace_id":"S/kvNXezTaajzpKdDg5HNg=="}`)}} {
			require.Equal(t, want, filter.Matches(ForFilter(raw, seam.Reading{}, value)), word)
		}
	}
}
