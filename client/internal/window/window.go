// Package window says how many bytes should be on their way on a connection at once. A Window has two bounds:
//
//	needed    so many bytes keep the link busy: a multiple of its bandwidth-delay product
//	allowed   so many bytes arrive soon enough, also on a link with low bandwidth
//
// A Gauge measures the responses of a connection, for fetches. A Sender measures its Produce requests.
//
// The package is pure: times are arguments.
package window

import (
	"math"
	"time"
)

const (
	// least is the smallest window: Kafka's default batch.size.
	least = 16 << 10
	// margin is how many times slower the link may become before a window no longer arrives within the timeout. That
	// happens when other connections begin to share it.
	margin = 4
	// roundTrips is how long a window that fills the link takes to arrive. With one request at a time, the link then
	// rests for a ninth of the time.
	roundTrips = 8
	// near is the round trip below which larger sizes gain nothing, and only cost memory.
	near = time.Millisecond
	// slowShare says which part of the timeout an exchange must take to show the limit of the link. A quicker one only
	// shows that the link carries at least that much.
	slowShare = 30
	// proof is the size of an exchange that shows what a link can carry. Smaller ones mostly show the round trip.
	proof = 2 * least
)

// Window says how many bytes should be on their way on a connection at once. The zero value knows nothing.
type Window struct {
	needed, allowed int
	distant         bool
}

// Distant reports whether the round trip is so long that it can limit the throughput.
func (w Window) Distant() bool { return w.distant }

// Size returns usual if nothing is known, or if usual suits the link. It returns more if the round trip limits the
// throughput, and less if usual would take too long.
func (w Window) Size(usual int) int {
	if w.allowed == 0 {
		return usual
	}
	return min(max(usual, w.needed), w.allowed)
}

// Sample is a number of bytes, and the time in which they have crossed the link. That includes one round trip.
type Sample struct {
	Bytes int
	Took  time.Duration
}

// Gauge measures the link from a broker. Only one goroutine may use it at a time.
type Gauge struct {
	roundTrip time.Duration // the least latency on this connection
	rate      float64       // bytes per second that the link has carried; zero before the first sample
	needed    float64
	// proven is set once the link has carried an exchange of the size proof.
	proven   bool
	arriving slowResponse
}

// slowResponse is what has been seen of a response that is still arriving.
type slowResponse struct {
	took   time.Duration // so far
	recent Sample        // its end, of up to half a timeout
}

// Connected notes the round trip of a new connection's handshake. The rate is kept, because the link is the same.
func (g *Gauge) Connected(roundTrip time.Duration) {
	g.roundTrip = roundTrip
	g.arriving = slowResponse{}
}

// Responded notes the time from a request to the first byte of its response.
func (g *Gauge) Responded(latency time.Duration) { g.roundTrip = min(g.roundTrip, latency) }

// RoundTrip returns the least latency on this connection.
func (g *Gauge) RoundTrip() time.Duration { return g.roundTrip }

// Received notes a complete response. Its time is a round trip and the transfer, so only the link can make it slow.
func (g *Gauge) Received(s Sample, timeout time.Duration) {
	seenArriving := g.arriving.took > 0
	g.arriving = slowResponse{}
	g.proven = g.proven || s.Bytes >= proof

	transfer := s.Took - g.roundTrip
	if seenArriving || transfer >= max(timeout/slowShare, 1) {
		g.setBandwidth(s)
		return
	}

	// A quick response only shows that the link carries at least that much.
	atLeast := Sample{Bytes: s.Bytes, Took: min(s.Took, timeout/slowShare)}
	g.rate = max(g.rate, atLeast.rate())
	g.needed = max(g.needed, g.neededFor(s))
}

// setBandwidth sets the link's bandwidth to the rate of s.
func (g *Gauge) setBandwidth(s Sample) {
	g.rate = s.rate()
	g.needed = g.neededFor(s)
}

// Arriving notes a part of a response that is still arriving. The link was busy all that time, so it shows its limit.
//
// But links pause and recover, and a smaller window may cost the response. So a link that has proven itself gets the
// whole timeout first, and is then judged by half a timeout at a time.
func (g *Gauge) Arriving(part Sample, timeout time.Duration) {
	a := &g.arriving
	a.took += part.Took
	a.recent.Bytes += part.Bytes
	a.recent.Took += part.Took
	g.proven = g.proven || part.Bytes >= proof

	if g.proven && a.recent.Took < timeout/2 {
		return
	}

	recent := a.recent
	a.recent = Sample{}
	if !g.proven || a.took >= timeout {
		g.setBandwidth(Sample{Bytes: recent.Bytes, Took: recent.Took + g.roundTrip})
	}
}

// TimedOut notes a request without a response. The link may have lost bandwidth, so the measuring starts again.
func (g *Gauge) TimedOut(timeout time.Duration) {
	g.setBandwidth(Sample{Bytes: least, Took: timeout / margin})
	g.needed = 0
}

// neededFor returns the bytes that keep the link of a sample busy.
func (g *Gauge) neededFor(s Sample) float64 {
	if g.roundTrip < near {
		return 0
	}
	// A transfer that is much shorter than the round trip cannot be measured.
	transfer := Sample{Bytes: s.Bytes, Took: max(s.Took-g.roundTrip, g.roundTrip/16)}
	return transfer.rate() * roundTrips * g.roundTrip.Seconds()
}

// Window returns the bounds for requests with this timeout.
func (g *Gauge) Window(timeout time.Duration) Window {
	if g.rate == 0 {
		return Window{}
	}

	fixed := min(g.roundTrip, timeout) // no size changes this part of the time
	within := fixed + (timeout-fixed)/margin
	allowed := max(bytes(g.rate*within.Seconds()), least)
	return Window{needed: bytes(g.needed), allowed: allowed, distant: g.roundTrip >= near}
}

func (s Sample) rate() float64 {
	return float64(s.Bytes) / max(s.Took, time.Microsecond).Seconds()
}

func bytes(n float64) int { return int(min(n, math.MaxInt32)) }
