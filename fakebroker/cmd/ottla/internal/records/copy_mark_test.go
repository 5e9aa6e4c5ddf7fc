package records

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

// Scripts store the mark between two runs, so this sample must stay readable.
func TestAStoredMarkIsRead(t *testing.T) {
	const sample = "1.BwgDrAIBAAAFAAkCAgQB7d3xwg"
	m, err := parseMark(sample)
	require.NoError(t, err)
	require.Equal(t, &copyMark{source: 7, target: 8, partitions: 3, end: 300, unsure: 1,
		written: map[int32][]offsetSpan{0: {{0, 5}, {9, 11}}, 2: {{4, 5}}}}, m)
	require.Equal(t, sample, m.String())
	for offset, want := range map[int64]bool{0: true, 4: true, 5: false, 8: false, 9: true, 11: false} {
		require.Equal(t, want, m.hasWritten(&consumer.Record{Offset: offset}), offset)
	}
	for length := 1; length < len(sample); length++ {
		_, err := parseMark(sample[:length])
		require.Error(t, err, length)
	}
}
