package window_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/internal/window"
)

const (
	timeout = 30 * time.Second
	usual   = 1 << 20
	most    = 64 << 20 // the caller's own limit
)

// link carries one response at a time, each as large as the window allows.
type link struct {
	rate      float64
	roundTrip time.Duration
	gauge     window.Gauge
	size      int
}

func connect(rate float64, roundTrip time.Duration) *link {
	l := &link{rate: rate, roundTrip: roundTrip, size: 32 << 10}
	l.gauge.Connected(roundTrip)
	return l
}

func (l *link) time() time.Duration {
	return l.roundTrip + time.Duration(float64(l.size)/l.rate*float64(time.Second))
}

// exchange makes n requests, and returns how many have timed out.
func (l *link) exchange(n int) (timeouts int) {
	for range n {
		if l.time() > timeout {
			timeouts++
			l.gauge.TimedOut(timeout)
		} else {
			l.gauge.Received(window.Sample{Bytes: l.size, Took: l.time()}, timeout)
		}
		l.size = min(l.gauge.Window(timeout).Size(usual), most)
	}
	return timeouts
}

func (l *link) share() float64 { return float64(l.size) / l.time().Seconds() / l.rate }

func TestAnUnknownLinkGetsTheUsualSize(t *testing.T) {
	require.Equal(t, usual, new(window.Gauge).Window(timeout).Size(usual))
}

func TestTheWindowFillsTheLinkAndFitsIntoTheTimeout(t *testing.T) {
	for _, rate := range []float64{8e3, 32e3, 1e6, 20e6} {
		for _, roundTrip := range []time.Duration{2 * time.Millisecond, 20 * time.Millisecond, 300 * time.Millisecond} {
			t.Run(fmt.Sprint(rate, "/", roundTrip), func(t *testing.T) {
				l := connect(rate, roundTrip)
				require.Zero(t, l.exchange(3))
				for range 20 {
					require.Greater(t, l.share(), 0.85)
					require.Less(t, l.time(), timeout*3/8)
					require.Zero(t, l.exchange(1))
				}
			})
		}
	}
}

func TestANearBrokerKeepsTheUsualSize(t *testing.T) {
	l := connect(5e9, 300*time.Microsecond)
	l.exchange(10)
	require.Equal(t, usual, l.size)
	require.False(t, l.gauge.Window(timeout).Distant())
}

func TestSmallResponsesDoNotShrinkTheWindow(t *testing.T) {
	l := connect(100e6, 20*time.Millisecond)
	l.exchange(5)
	before := l.gauge.Window(timeout)
	require.True(t, before.Distant())
	small := window.Sample{Bytes: 100, Took: 80 * time.Millisecond}
	l.gauge.Received(small, timeout)
	require.Equal(t, before, l.gauge.Window(timeout))
}

func TestTheWindowFollowsALinkThatChanges(t *testing.T) {
	l := connect(100e6, 20*time.Millisecond)
	l.exchange(5)
	l.rate = 8e3
	require.Equal(t, 1, l.exchange(10))
	require.Greater(t, l.share(), 0.85)
	l.rate = 100e6
	require.Zero(t, l.exchange(3))
	require.Greater(t, l.share(), 0.85)
}

// The records of a share fetch are locked while they travel, so a response must never be sized for a slow broker.
func TestASlowResponseAlwaysShowsTheLimitOfTheLink(t *testing.T) {
	var g window.Gauge
	for _, size := range []int{40_000, 80_000, 320_000} {
		g.Received(window.Sample{Bytes: size, Took: timeout / 4}, timeout)
		require.InDelta(t, size, g.Window(timeout).Size(usual), 1)
	}
}
