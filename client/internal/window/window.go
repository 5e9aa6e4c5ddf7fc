// Package window is the one rule by which batches, requests and fetches take their size from the link to a broker.
//
// A Gauge measures one direction of one connection. Its Window has two bounds:
//
//	fill   so many bytes on their way hide the round trip, so that the link is busy
//	fit    so many bytes arrive well within request.timeout.ms
//
// A slow request may be due to a thin link or to a slow broker. Smaller requests help only the first, and starve the
// second. So the window shrinks only when the link has shown that it is thin; see history.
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
	// limit is the rate of the link if that is what made the latest exchanges slow. It is zero if they were quick.
	limit float64
	// room is the least fit while the broker may be the cause of slow requests.
	room   int
	recent history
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
func (g *Gauge) Slow() bool { return g.limit > 0 }

// RoundTrip returns the least latency on this connection.
func (g *Gauge) RoundTrip() time.Duration { return g.roundTrip }

// Add notes a request that has its response. own has its bytes, and its time without the wait for earlier requests. all
// covers its whole time, and the earlier requests that finished meanwhile. Both include the time of the broker.
func (g *Gauge) Add(own, all Sample, timeout time.Duration) {
	g.arriving = slowResponse{}
	if isSlow(own.Took, timeout) {
		g.addSlow(own, timeout)
		return
	}
	g.addQuick(all.rate(), g.fillFor(all))
}

// Received notes a complete response. Its time is a round trip and the transfer, so only the link can make it slow.
func (g *Gauge) Received(s Sample, timeout time.Duration) {
	seenArriving := g.arriving.took > 0
	g.arriving = slowResponse{}
	g.proven = g.proven || s.Bytes >= proof
	if seenArriving || isSlow(s.Took-g.roundTrip, timeout) {
		g.limitTo(s)
		return
	}
	quick := Sample{Bytes: s.Bytes, Took: min(s.Took, timeout/slowShare)}
	g.addQuick(quick.rate(), g.fillFor(s))
}

func isSlow(took, timeout time.Duration) bool { return took > 0 && took >= timeout/slowShare }

// addQuick notes that the link carries at least that rate.
func (g *Gauge) addQuick(rate, fill float64) {
	g.fill = max(g.fill, fill)
	g.rate = max(g.rate, rate)
	if rate > 2*max(g.limit, g.recent.bestRate()) { // the slow times are over
		g.limit, g.recent = 0, history{}
	}
}

// addSlow notes a request that was slow because of the link or because of the broker.
func (g *Gauge) addSlow(s Sample, timeout time.Duration) {
	if g.recent.explains(s) {
		return
	}
	g.recent.add(s, timeout)
	g.limitTo(s)
	if !g.recent.thin {
		g.room = g.recent.room(timeout)
		g.limit = g.recent.latest().rate()
	}
}

// limitTo takes s for the limit of the link.
func (g *Gauge) limitTo(s Sample) {
	g.rate, g.limit = s.rate(), s.rate()
	g.fill = g.fillFor(s)
	g.room = 0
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
	g.limitTo(Sample{Bytes: least, Took: timeout / margin})
	g.fill = 0
	g.recent = history{}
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
	fixed := min(g.roundTrip, timeout)
	allowed := fixed + (timeout-fixed)/margin
	fit := max(bytes(g.rate*allowed.Seconds()), least, g.room)
	return Window{fill: bytes(g.fill), fit: fit, distant: g.roundTrip >= near}
}

// Extension returns how much longer than the timeout a request may take that is too large for a thin link. Not every
// request can be made smaller: it may have one large record. And a request that is sized for a slow broker must not
// time out if the link is thin after all.
func (g *Gauge) Extension(size int, timeout time.Duration) time.Duration {
	if !g.Slow() {
		return 0
	}
	seconds := float64(size) / g.limit
	if seconds <= timeout.Seconds()/2 {
		return 0
	}
	return time.Duration(min(seconds, mostExtensions*timeout.Seconds()) * float64(time.Second))
}

func (s Sample) rate() float64 {
	return float64(s.Bytes) / max(s.Took, time.Microsecond).Seconds()
}

func bytes(n float64) int { return int(min(n, math.MaxInt32)) }
