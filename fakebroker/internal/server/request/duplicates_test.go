package request

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheLastEntryOfAPartitionWins(t *testing.T) {
	type entry struct{ index, value int32 }
	index := func(e *entry) int32 { return e.index }
	for _, others := range []int32{1, 1000} {
		for _, twice := range []int32{1000, 16383, 16384, -1} {
			parts := []entry{{twice, 1}}
			for i := range others {
				parts = append(parts, entry{i, 0})
			}
			require.Same(t, &parts[0], &LastOfEach(parts, index)[0])
			kept := LastOfEach(append(parts, entry{twice, 2}), index)
			require.Equal(t, entry{twice, 2}, kept[0])
			require.Equal(t, parts[1:], kept[1:])
		}
	}
}
