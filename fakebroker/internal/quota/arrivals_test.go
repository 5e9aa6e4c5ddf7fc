package quota

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Apache Kafka 4.4.0 served 20 of 40 connections that came within 200 ms, with a quota of 2 a second for their address.
func TestConnectionsOverTheRateAreRefused(t *testing.T) {
	a := Arrivals{Windows: Windows{Samples: 11, Size: time.Second}}
	admitted := 0
	start := time.UnixMilli(1_000_000)
	for i := range 40 {
		if a.Admit("127.0.0.1", 2, true, start.Add(time.Duration(i)*5*time.Millisecond)) == 0 {
			admitted++
		}
	}
	require.Equal(t, 20, admitted)
	require.Zero(t, a.Admit("127.0.0.2", 2, true, start))
	require.Zero(t, a.Admit("127.0.0.1", Unlimited, true, start))
	require.Zero(t, a.Admit("127.0.0.1", 2, true, start.Add(time.Minute)), "later there is room again")
	require.LessOrEqual(t, a.Admit("x", 0, true, start), time.Second)
}
