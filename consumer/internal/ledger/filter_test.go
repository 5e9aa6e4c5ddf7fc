package ledger

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/seam/aside"
)

func TestTheEvidenceOfAListGoesToItsOldestFailedRecords(t *testing.T) {
	entries := []aside.Entry{{Offset: 1}, {Offset: 2, Attempts: 3}, {Offset: 5}, {Offset: 7, Keyed: true, Attempts: 1}}
	for count, want := range [][]int64{nil, {2}, {2, 7}, {1, 2, 7}, {1, 2, 5, 7}, {1, 2, 5, 7}} {
		f := NewFilter(&aside.List{Start: 1, End: 10, Entries: entries, Proven: count})
		var proven []int64
		for offset := range int64(11) {
			if f.Proven(offset) {
				proven = append(proven, offset)
			}
		}
		require.Equal(t, want, proven, "with a count of %d", count)
	}
}

func TestTheEvidenceAgainstAFinishedRecordIsNotHandedOn(t *testing.T) {
	f := NewFilter(&aside.List{Start: 1, End: 10, Entries: []aside.Entry{{Offset: 1}, {Offset: 2, Keyed: true}}, Proven: 2})
	later := &aside.List{Start: 1, End: 20, Entries: []aside.Entry{{Offset: 1}, {Offset: 4, Keyed: true}, {Offset: 15}}}
	require.Equal(t, 1, f.StillProven(later))
	require.Zero(t, (*Filter)(nil).StillProven(later))
}
