package journal

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/wire"
)

// Notes are stored, so their form must stay.
func TestNoteOfVersion1(t *testing.T) {
	scope := noteScope("MARK", "shop/orders", "billing", consumer.TopicPartition{Topic: "input", Partition: 2})
	for note, want := range map[string]progress{
		"ottla.inbox1=cea5655cae1d3eb6,dGhlLWlkLW9mLWEtdG9waQ,3,40": {"dGhlLWlkLW9mLWEtdG9waQ", 3, 40},
		"ottla.inbox1=cea5655cae1d3eb6,,0,1":                        {"", 0, 1},
	} {
		require.Equal(t, note, want.note(scope))
		got, ok := parseNote(note, scope)
		require.True(t, ok)
		require.Equal(t, want, got)
	}
	require.Empty(t, progress{first: 3}.note(scope))
	require.Len(t, progress{wire.UUID{1}.String(), math.MaxInt64, math.MaxInt64}.note(scope), 92)
}

func TestOtherMetadataIsNoNote(t *testing.T) {
	for _, text := range []string{"", "id,3,40", "ottla.inbox2=s,id,3,40", "ottla.inbox1=other,id,3,40", "ottla.inbox1=s,id,3",
		"ottla.inbox1=s,id,3,40,1", "ottla.inbox1=s,id,-1,40", "ottla.inbox1=s,id,0,0", "ottla.inbox1=s,id,0,9223372036854775808"} {
		_, ok := parseNote(text, "s")
		require.False(t, ok, text)
	}
}
