package output

import (
	"errors"
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

var errRejected = errors.New("rejected")

// searchAmong plays a broker that takes batches of ten inputs in order, and stops at the first that it rejects.
func searchAmong(inputs int, bad []int, names bool) (found []int, trials int) {
	s := NewSearch(inputs)
	for group := s.Next(); group != nil; group = s.Next() {
		trial := Trial{Named: map[int]error{}, Open: map[int]bool{}}
		for batch := range slices.Chunk(group, 10) {
			sent := trial.Failure == nil
			for _, input := range batch {
				if sent && slices.Contains(bad, input) {
					trial.Failure = errRejected
					if names {
						trial.Named[input] = errRejected
					}
				}
			}
			for _, input := range batch {
				trial.Open[input] = trial.Failure != nil
			}
		}
		s.Tried(trial)
		trials++
	}
	return slices.Sorted(maps.Keys(s.Rejected)), trials
}

func TestASearchFindsOnlyTheRejectedInputs(t *testing.T) {
	for _, bad := range [][]int{nil, {0}, {999}, {17, 18, 500}} {
		found, trials := searchAmong(1000, bad, true)
		require.Equal(t, bad, found)
		require.LessOrEqual(t, trials, len(bad)+1)

		found, _ = searchAmong(1000, bad, false)
		require.Equal(t, bad, found, "without names")
	}
}

func TestASearchAmongManyRejectedInputsEndsEarly(t *testing.T) {
	var bad []int
	for input := 5; input < 10_000; input += 10 {
		bad = append(bad, input)
	}
	found, trials := searchAmong(10_000, bad, true)
	require.Equal(t, enoughTrials, trials)
	require.Equal(t, bad[:enoughTrials], found)
}
