package avro

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Anybody who may write a record chooses these bytes. They give an error, or JSON that can be written again.
func FuzzValues(f *testing.F) {
	s, err := Parse(`{"type":"record","name":"R","fields":[{"name":"next","type":["null","R"]},{"name":"none","type":{"type":"array","items":"null"}},
		{"name":"any","type":["null","int","double","string","bytes",{"type":"map","values":"long"}]}]}`, nil)
	require.NoError(f, err)
	values, err := s.Values()
	require.NoError(f, err)
	f.Add([]byte("\x00\x00\x08\x02\xff"))
	f.Add([]byte("\x00\xfe\xff\xff\xff\xff\x7f\x00\x00")) // a list of 2^41 nulls
	f.Add([]byte(strings.Repeat("\x02", 20_000)))         // nested as deep
	f.Fuzz(func(t *testing.T, payload []byte) {
		if text, err := values.JSON(payload); err == nil {
			require.True(t, json.Valid(text), string(text))
			_, err = values.Payload(text)
			require.NoError(t, err, string(text))
		}
	})
}
