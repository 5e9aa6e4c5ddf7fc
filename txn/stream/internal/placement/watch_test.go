package placement

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWatchDoubtsRarelyUnlessKeysMove(t *testing.T) {
	doubts := func(w *Watch, place partitioner, partitions int32, now int64) (n int) {
		for i := range 1000 {
			if key := fmt.Append(nil, "k", i); w.Doubts(key, place(key, partitions), 3, now) {
				n++
			}
		}
		return n
	}
	for before, place := range partitioners {
		w := new(Watch)
		require.LessOrEqual(t, doubts(w, place, 3, 0), before, "only to rule out the partitioners before it")
		require.Zero(t, doubts(w, place, 6, 0), "each key keeps its task")
		require.NotZero(t, doubts(w, place, 4, 0))
		require.Zero(t, doubts(w, place, 4, watchRest-1))
		require.NotZero(t, doubts(w, place, 4, watchRest))
	}
}
