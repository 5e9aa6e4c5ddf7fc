package window_test

import (
	"fmt"
	"math"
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

// link carries one request at a time, each as large as the window allows.
type link struct {
	rate      float64
	roundTrip time.Duration
	delay     time.Duration // of the broker
	gauge     window.Gauge
	size      int
}

func connect(rate float64, roundTrip time.Duration) *link {
	l := &link{rate: rate, roundTrip: roundTrip, size: 32 << 10}
	l.gauge.Connected(roundTrip)
	return l
}

func (l *link) time() time.Duration {
	return l.roundTrip + l.delay + time.Duration(float64(l.size)/l.rate*float64(time.Second))
}

// exchange makes n requests, and returns how many have timed out.
func (l *link) exchange(n int) (timeouts int) {
	for range n {
		s := window.Sample{Bytes: l.size, Took: l.time()}
		if s.Took > timeout+l.gauge.Extension(l.size, timeout) {
			timeouts++
			l.gauge.TimedOut(timeout)
		} else {
			l.gauge.Responded(s.Took)
			l.gauge.Add(s, s, timeout)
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

func TestSmallRequestsDoNotShrinkTheWindow(t *testing.T) {
	l := connect(100e6, 20*time.Millisecond)
	l.exchange(5)
	before := l.gauge.Window(timeout)
	require.True(t, before.Distant())
	small := window.Sample{Bytes: 100, Took: 80 * time.Millisecond}
	l.gauge.Add(small, small, timeout)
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

func TestASlowBrokerKeepsLargeRequests(t *testing.T) {
	for _, delay := range []time.Duration{2 * time.Second, 6 * time.Second, 10 * time.Second, 20 * time.Second} {
		l := connect(1e9, 200*time.Microsecond)
		l.exchange(5)
		l.delay = delay
		require.Zero(t, l.exchange(40))
		require.Equal(t, usual, l.size, "delay %s", delay)
	}
}

func TestABrokerThatIsSlowFromTheStartSoonGetsLargeRequests(t *testing.T) {
	for delay := time.Second; delay < 25*time.Second; delay += time.Second / 2 {
		l := connect(1e9, 200*time.Microsecond)
		l.delay = delay
		require.Zero(t, l.exchange(2))
		require.Equal(t, usual, l.size, "delay %s", delay)
	}
}

func TestOnlyARequestTooLargeForAThinLinkGetsMoreTime(t *testing.T) {
	l := connect(100e6, 20*time.Millisecond)
	require.Zero(t, l.gauge.Extension(math.MaxInt32, timeout), "nothing is known")
	l.exchange(1)
	require.Zero(t, l.gauge.Extension(math.MaxInt32, timeout), "the link has not shown its limit")
	l.rate = 8e3
	l.exchange(5)
	require.Zero(t, l.gauge.Extension(l.size, timeout))
	require.InDelta(t, 50, l.gauge.Extension(400e3, timeout).Seconds(), 1)
	require.Equal(t, 3*timeout, l.gauge.Extension(math.MaxInt32, timeout))
}
