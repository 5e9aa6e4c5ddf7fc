// Package window is the one rule by which batches, requests and fetches take their size from the link to a broker.
//
// A Gauge measures one direction of one connection. Its Window has two bounds:
//
//	fill   so many bytes on their way hide the round trip, so that the link is busy
//	fit    so many bytes arrive well within request.timeout.ms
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
	// delayShare says how short the transfer must be, at most, if the size of a request does not change its time.
	delayShare = 32
	// proof is the size of an exchange that shows what a link can carry. Smaller ones mostly show the round trip.
	proof = 2 * least
	// mostExtensions limits Gauge.Extension, in timeouts.
	mostExtensions = 3
)

// Window says how many bytes should be on their way on a connection at once. The zero value knows nothing.
type Window struct {
	fill, fit int
	distant   bool
}

// Distant reports whether the round trip is so long that it can limit the throughput.
func (w Window) Distant() bool { return w.distant }

// Size returns usual if nothing is known, or if usual suits the link. It returns more if the round trip limits the
// throughput, and less if usual would not arrive well within request.timeout.ms.
func (w Window) Size(usual int) int {
	if w.fit == 0 {
		return usual
	}
	return min(max(usual, w.fill), w.fit)
}

// Sample is a number of bytes, and the time in which they have crossed the link. That includes one round trip.
type Sample struct {
	Bytes int
	Took  time.Duration
}

// Gauge measures a link. Only one goroutine may use it at a time.
type Gauge struct {
	roundTrip time.Duration // the least latency on this connection
	rate      float64       // bytes per second that the link has carried; zero before the first sample
	fill      float64
	// slow is the latest sample if that showed the limit of the link, or else zero.
	slow Sample
	// delay is how long a slow broker takes for a request of any size. It is zero if the time depends on the size.
	delay time.Duration
	// probe, if not zero, is the size of the next request. It differs from the last one, so that delay can show.
	probe int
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

// Slow reports whether the latest exchanges have shown a limit of the link or of the broker.
func (g *Gauge) Slow() bool { return g.slow.Bytes > 0 }

// RoundTrip returns the least latency on this connection.
func (g *Gauge) RoundTrip() time.Duration { return g.roundTrip }

// Add notes a finished exchange. own has its bytes, and its time without the wait for earlier requests. all covers its
// whole time, and the earlier requests that finished meanwhile.
func (g *Gauge) Add(own, all Sample, timeout time.Duration) {
	seenArriving := g.arriving.took > 0
	g.arriving = slowResponse{}
	g.proven = g.proven || own.Bytes >= proof
	if seenArriving {
		g.limitTo(own)
		return
	}
	if own.Took >= timeout/slowShare && own.Took > 0 {
		g.addSlow(own, timeout)
		return
	}
	g.delay, g.probe = 0, 0
	g.fill = max(g.fill, g.fillFor(all))
	if all.rate() > g.rate {
		g.rate = all.rate()
		g.slow = Sample{}
	}
}

// addSlow notes an exchange that was slow because of the link or because of the broker.
func (g *Gauge) addSlow(s Sample, timeout time.Duration) {
	first, probed := !g.Slow(), g.probe > 0
	delay := g.delayOf(s)
	g.limitTo(s)
	switch {
	case delay > 0:
		g.delay = delay
		g.rate *= delayShare
	case first:
		g.probe = firstProbe(s, timeout)
	case !probed:
		g.probe = g.probeAfter(s, timeout)
	}
}

// limitTo takes s for the limit of the link.
func (g *Gauge) limitTo(s Sample) {
	g.slow = s
	g.rate = s.rate()
	g.fill = g.fillFor(s)
	g.delay, g.probe = 0, 0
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
		g.limitTo(Sample{Bytes: recent.Bytes, Took: recent.Took + g.roundTrip})
	}
}

// TimedOut notes a request without a response. The link may have become thin, so the measuring starts again.
func (g *Gauge) TimedOut(timeout time.Duration) {
	g.slow = Sample{Bytes: least, Took: timeout / margin}
	g.rate = g.slow.rate()
	g.fill = 0
	g.delay, g.probe = 0, 0
}

// delayOf tells a slow broker from a thin link: its time does not follow the size. Smaller requests would then lower
// the throughput, and arrive no sooner.
func (g *Gauge) delayOf(s Sample) time.Duration {
	sameTime := (s.Took - g.slow.Took).Abs() <= s.Took/10
	otherSize := 10*min(s.Bytes, g.slow.Bytes) <= 8*max(s.Bytes, g.slow.Bytes)
	if sameTime && (otherSize || g.delay > 0) {
		return s.Took
	}
	return 0
}

// firstProbe returns a size that differs clearly from that of s. Each request costs a slow broker a whole delay, so the
// second one should settle the question. On a thin link it takes two thirds of the timeout, or twice as long as s.
func firstProbe(s Sample, timeout time.Duration) int {
	return max(bytes(s.rate()*(timeout*2/3).Seconds()), 2*s.Bytes)
}

// probeAfter returns a third more than the size of s, if the window would stay about that size and the timeout allows.
func (g *Gauge) probeAfter(s Sample, timeout time.Duration) int {
	larger := s.Bytes + s.Bytes/3
	fit := g.Window(timeout).fit
	similar := fit < larger && fit > s.Bytes*3/4
	if similar && s.Took < timeout*2/3 {
		return larger
	}
	return 0
}

// fillFor returns the bytes that keep the link of a sample busy.
func (g *Gauge) fillFor(s Sample) float64 {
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
	fixed := min(max(g.roundTrip, g.delay), timeout)
	allowed := fixed + (timeout-fixed)/margin
	fit := max(bytes(g.rate*allowed.Seconds()), least, g.probe)
	return Window{fill: bytes(g.fill), fit: fit, distant: g.roundTrip >= near}
}

// Extension returns how much longer than the timeout a request may take that is too large for a thin link. Not every
// request can be made smaller: it may have one large record, or be a probe.
func (g *Gauge) Extension(size int, timeout time.Duration) time.Duration {
	if !g.Slow() {
		return 0
	}
	seconds := float64(size) / g.rate
	if seconds <= timeout.Seconds()/2 {
		return 0
	}
	return time.Duration(min(seconds, mostExtensions*timeout.Seconds()) * float64(time.Second))
}

func (s Sample) rate() float64 {
	return float64(s.Bytes) / max(s.Took, time.Microsecond).Seconds()
}

func bytes(n float64) int { return int(min(n, math.MaxInt32)) }
