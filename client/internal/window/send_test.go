package window_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/internal/window"
)

// way carries one Produce request at a time, each as large as the window allows.
type way struct {
	rate      float64
	roundTrip time.Duration
	delay     time.Duration // of the broker
	sender    window.Sender
}

func (w *way) size() int { return w.sender.Window(w.roundTrip).Size(usual) }

func (w *way) time(size int) time.Duration {
	return w.roundTrip + w.delay + time.Duration(float64(size)/w.rate*float64(time.Second))
}

func (w *way) send(size int) {
	s := window.Sample{Bytes: size, Took: w.time(size)}
	w.sender.Add(s, s, w.roundTrip, timeout)
}

func (w *way) sendFull(requests int) {
	for range requests {
		w.send(w.size())
	}
}

func TestRequestsStayShortOnALinkWithLowBandwidth(t *testing.T) {
	for _, rate := range []float64{10e3, 30e3, 300e3} {
		w := way{rate: rate, roundTrip: 20 * time.Millisecond}
		for range 50 {
			w.send(200) // says nothing about the bandwidth
			w.sendFull(5)
			require.Less(t, w.time(w.size()), 7*time.Second, "%.0f bytes per second", rate)
		}
	}
}

func TestASlowBrokerGetsFullRequestsAfterTwo(t *testing.T) {
	for delay := 130 * time.Millisecond; delay < 25*time.Second; delay += delay / 4 {
		w := way{rate: 1e9, roundTrip: time.Millisecond}
		w.send(200) // while it was quick
		w.delay = delay
		w.sendFull(2)
		require.InEpsilon(t, usual, w.size(), 0.05, "delay %s", delay)
	}
}

func TestABrokerThatBecomesSlowKeepsFullRequests(t *testing.T) {
	w := way{rate: 1e9, roundTrip: time.Millisecond}
	w.sendFull(1)
	w.delay = 20 * time.Second
	for _, size := range []int{200, usual, 200, 200} {
		w.send(size)
		require.Equal(t, usual, w.size())
	}
}

func TestTheWindowFillsALongLinkAndNoMore(t *testing.T) {
	w := way{rate: 100e6, roundTrip: 100 * time.Millisecond}
	w.sendFull(20)
	require.Greater(t, w.time(w.size()), 2*w.roundTrip)
	require.Less(t, w.time(w.size()), 5*w.roundTrip)
}

func TestARequestThatExceedsItsTimeoutRestartsTheWindow(t *testing.T) {
	w := way{rate: 1e9, roundTrip: time.Millisecond}
	w.sendFull(1)
	w.rate = 10e3
	w.sendFull(1)
	require.Equal(t, 16<<10, w.size())
}

func TestTheWindowFollowsABrokerThatSlowsDown(t *testing.T) {
	for _, delay := range []time.Duration{600 * time.Millisecond, 2 * time.Second, 12 * time.Second} {
		w := way{rate: 1e9, roundTrip: 20 * time.Millisecond, delay: 150 * time.Millisecond}
		w.send(10_000)
		w.delay = delay
		w.sendFull(4 + int(10*time.Second/delay))
		require.InEpsilon(t, usual, w.size(), 0.05, "delay %s", delay)
	}
}

func TestTheWindowFollowsALinkThatLosesBandwidth(t *testing.T) {
	w := way{rate: 100e3, roundTrip: 20 * time.Millisecond}
	w.sendFull(5)
	w.rate = 10e3
	w.sendFull(5)
	require.Less(t, w.size(), 70_000)
}

func TestALinkIsRarelyProbed(t *testing.T) {
	w := way{rate: 50e3, roundTrip: 300 * time.Millisecond}
	w.sendFull(1)
	probes := 0
	for passed := time.Duration(0); passed < 10*time.Minute; passed += w.time(w.size()) {
		if w.size() == 16<<10 {
			probes++
		}
		w.sendFull(1)
	}
	require.InDelta(t, 2, probes, 1)
}
