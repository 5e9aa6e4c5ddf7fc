package dispatch

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestQuicknessFollowsTheHandlers(t *testing.T) {
	var c quickness
	note := func(times, calls int, each time.Duration, partitions int) {
		for range times {
			c.note(time.Duration(calls)*each, allowedFor(calls, partitions))
		}
	}
	note(100, 1, 0, 1)
	require.False(t, c.suffices(), "a few quick calls prove nothing")
	note(1000, 1, 100*time.Nanosecond, 1)
	require.True(t, c.suffices())
	note(1000, 1000, 100*time.Nanosecond, 1)
	note(1, 1, time.Minute, 1)
	require.True(t, c.suffices(), "one slow call may be an accident")
	note(8, 1000, time.Microsecond, 1)
	require.True(t, c.suffices())
	note(4, 1, time.Minute, 1)
	require.False(t, c.suffices(), "a long quick past is forgotten")
	note(10_000, 1, 5*time.Microsecond, 1)
	require.False(t, c.suffices(), "workers can share one partition")
	note(10_000, 1, 5*time.Microsecond, 4)
	require.True(t, c.suffices(), "each worker has a partition of its own")
	note(10_000, 1, 50*time.Microsecond, 1000)
	require.False(t, c.suffices(), "the handler may be waiting")
}
