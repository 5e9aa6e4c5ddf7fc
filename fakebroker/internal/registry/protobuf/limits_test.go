package protobuf

import (
	"encoding/binary"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMillionsOfValuesAreRefusedWhereverTheyAre(t *testing.T) {
	s, err := Parse(`import "google/protobuf/any.proto";
		message M {
			repeated int32 numbers = 1;
			optional google.protobuf.Any any = 2;
			optional group G = 3 { optional M inner = 1; }
			optional bytes blob = 4;
			extensions 5;
		}
		extend M { optional M more = 5; }`, nil)
	require.NoError(t, err)
	m, _, err := s.Values([]byte{0})
	require.NoError(t, err)
	field := func(number byte, value string) string {
		return string(binary.AppendUvarint([]byte{number<<3 | 2}, uint64(len(value)))) + value
	}
	many := field(1, strings.Repeat("\x01", 2_000_001))
	for place, payload := range map[string]string{
		"list":      many,
		"Any":       field(2, field(2, many)+field(1, "x/M")),
		"group":     "\x1b" + field(1, many) + "\x1c",
		"after it":  "\x1b\x1c" + many,
		"extension": field(5, many),
	} {
		_, err := m.JSON([]byte(payload))
		require.ErrorContains(t, err, "more than 2000000 values", place)
	}
	_, err = m.JSON([]byte(field(4, many)))
	require.NoError(t, err)
}
