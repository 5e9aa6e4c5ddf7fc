package machine

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestARoundWaitsForNoDeadOrFrozenBroker(t *testing.T) {
	now := time.Unix(1, 0)
	r := NewRound(now, []int32{1, 2, 3, SeedID(0)})
	tried := func(after time.Duration) []int32 {
		now = now.Add(after)
		if broker, ok := r.Next(now, func(id int32) bool { return id == 1 && len(r.candidates) > 2 }); ok {
			return []int32{broker}
		}
		return nil
	}
	require.Equal(t, []int32{2}, tried(0), "1 is resting")
	require.Empty(t, tried(slowMetadata-1))
	require.Equal(t, []int32{3}, tried(1), "2 is slow")
	require.False(t, r.Failed(now))
	require.Equal(t, []int32{1}, tried(0), "at once after a failure")
	require.Empty(t, tried(time.Hour), "a seed is asked only after a failure")
	require.False(t, r.Failed(now))
	require.Equal(t, []int32{SeedID(0)}, tried(0))
	require.False(t, r.Failed(now), "one answer may still come")
	require.True(t, r.Failed(now))
}
