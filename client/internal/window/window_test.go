package window_test

import (
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/internal/window"
	"github.com/ottla-kafka/ottla/wire/wiretest"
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

func between(random *rand.Rand, low, high float64) float64 { return low + random.Float64()*(high-low) }

// requireRare fails if the story goes badly for more than one seed in a hundred. Random times can look like either
// cause for a while, so no rule is always right.
func requireRare(t *testing.T, goesBadly func(*rand.Rand) bool) {
	var bad []uint64
	seeds := wiretest.Seeds(t, 200)
	for _, seed := range seeds {
		if goesBadly(rand.New(rand.NewPCG(seed, 1))) {
			bad = append(bad, seed)
		}
	}
	require.LessOrEqual(t, len(bad), 1+len(seeds)/100, "seeds %v", bad)
}

// A steady load goes to a broker on a fast link. The window may delay it by the time of a few requests.
func TestAnUnevenBrokerKeepsUpWithItsLoad(t *testing.T) {
	for _, x := range []struct{ shortest, longest, load float64 }{
		{0.1, 8, 100e3}, {2, 8, 100e3}, {3, 12, 50e3}, {5, 14, 50e3}, {5, 20, 30e3}, {10, 20, 30e3},
	} {
		t.Run(fmt.Sprintf("%+v", x), func(t *testing.T) {
			requireRare(t, func(random *rand.Rand) bool {
				l := connect(1e9, 200*time.Microsecond)
				backlog, withoutWindow := 16e3, 16e3
				secondsLost := 0.0
				for range 60 {
					seconds := between(random, x.shortest, x.longest)
					l.delay = time.Duration(seconds * float64(time.Second))
					l.size = min(l.size, int(backlog), usual)
					backlog += seconds*x.load - float64(l.size)
					withoutWindow += seconds*x.load - min(withoutWindow, usual)
					secondsLost = max(secondsLost, (backlog-withoutWindow)/x.load)
					timeouts := l.exchange(1)
					if timeouts > 0 { // require would cost more than the exchange
						t.Fatal("a request has timed out")
					}
				}
				return secondsLost > 3*x.longest
			})
		})
	}
}

// Such a link sometimes looks like a slow broker. That may cost a long request, but no timeout.
func TestAThinLinkWhoseRateVariesKeepsShortRequests(t *testing.T) {
	const requests = 60
	for _, lowest := range []float64{2e3, 8e3, 30e3} {
		t.Run(fmt.Sprint(lowest), func(t *testing.T) {
			requireRare(t, func(random *rand.Rand) bool {
				l := connect(lowest, 20*time.Millisecond)
				long := 0
				for range requests {
					l.rate = between(random, lowest, 1.5*lowest)
					l.size = min(l.size, usual)
					if l.time() > timeout/2 {
						long++
					}
					require.Zero(t, l.exchange(1))
				}
				return long > requests/4
			})
		})
	}
}

func TestSmallRequestsToASlowBrokerDoNotShrinkTheWindow(t *testing.T) {
	l := connect(1e9, 200*time.Microsecond)
	l.delay = 12 * time.Second
	l.exchange(5)
	for i := range 30 {
		l.size, l.delay = 200, time.Duration(3+i%9)*time.Second
		l.exchange(1)
		require.Equal(t, usual, l.size)
	}
	require.Zero(t, l.gauge.Extension(usual, timeout), "a dead connection would be noticed late")
}

// The records of a share fetch are locked while they travel, so a response must never be sized for a slow broker.
func TestASlowResponseAlwaysShowsTheLimitOfTheLink(t *testing.T) {
	var g window.Gauge
	for _, size := range []int{40_000, 80_000, 320_000} {
		g.Received(window.Sample{Bytes: size, Took: timeout / 4}, timeout)
		require.InDelta(t, size, g.Window(timeout).Size(usual), 1)
	}
}
