package core

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestLatencyQuantilesAreNear(t *testing.T) {
	var l Latency
	for i := 1; i <= 1000; i++ {
		l.Add(time.Duration(i) * time.Millisecond)
	}
	s := l.Stats()
	require.EqualValues(t, 1000, s.Count)
	require.Equal(t, time.Second, s.Max)
	require.InEpsilon(t, 500*time.Millisecond, s.P50, 0.1)
	require.InEpsilon(t, 990*time.Millisecond, s.P99, 0.1)
	require.InEpsilon(t, 500500*time.Microsecond, s.Mean, 0.001)
	var edge Latency
	for _, d := range []time.Duration{-1, 0, 1, time.Microsecond, 24 * time.Hour, 1<<63 - 1} {
		edge.Add(d)
	}
	require.EqualValues(t, 6, edge.Stats().Count)
	require.Zero(t, (&Latency{}).Stats())
}
