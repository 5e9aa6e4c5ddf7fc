package machine

import (
	"math"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// limit returns how many bytes may be in flight to the broker.
//
// A window below two full requests is for the sake of records that come later. There are none in a transaction, which
// waits as a whole, or after Closing. Then it would only cost a slow broker more requests. But a producer that has
// measured a link with low bandwidth keeps its window: if the time of Close is too short, the first requests still get
// through.
func (b *broker) limit() int {
	m, full := b.machine, b.machine.cfg.MaxRequestSize
	switch {
	case b.window == 0:
		return math.MaxInt32
	case b.refusing:
		return b.window
	case m.closing && (b.window >= full/2 || b.pace.slowBroker):
		if b.pace.queuesUp() { // more requests would gain nothing, and all be sent again if the connection ends
			return max(b.window, 2*full)
		}
		return max(b.window, m.cfg.MaxInFlight*full)
	case m.cfg.Transactional, m.closing && b.responses < probes:
		return max(b.window, 2*full)
	}
	return b.window
}

// resize applies the window that the driver has measured with a request. A broker that refuses all batches gets no larger
// one, because they would be sent again and again in that size.
func (b *broker) resize(r *Request) {
	if r.Window == 0 || b.machine.cfg.Window == 0 {
		return
	}
	b.responses++
	goesOn := func(res Result) bool { return res.Code == errcode.None || res.Code == errcode.ConcurrentTransactions }
	b.refusing = r.Err == nil && !slices.ContainsFunc(r.Results, goesOn)
	if r.Window < b.window || !b.refusing {
		b.window = r.Window
	}
}

// probes is how many responses it takes for the window to grow to full requests.
const probes = 3

// Saturated reports whether the partition's broker takes no further batch before its next response.
func (p *Partition) Saturated() bool {
	return p.broker != nil && (p.broker.atMaxInFlight() || !p.broker.hasRoom())
}

// atMaxInFlight reports whether no further request may go to the broker, whatever its size.
func (b *broker) atMaxInFlight() bool {
	cfg := &b.machine.cfg
	full := b.inFlightBytes >= b.inFlight*(cfg.MaxRequestSize/2)
	return b.inFlight >= cfg.MaxInFlight && (!full || b.inFlight >= cfg.MaxFullInFlight)
}

// hasRoom reports whether half of the window is free, or enough for a full request.
func (b *broker) hasRoom() bool {
	return b.limit()-b.inFlightBytes >= min(b.limit()/2, b.machine.cfg.MaxRequestSize)
}

// wantsRequest reports whether another request is worth sending now. If only time is missing for that, it sets wakeAt.
func (b *broker) wantsRequest(now time.Time) bool {
	m := b.machine
	if !b.hasRoom() {
		return false
	}
	if m.cfg.Concurrent {
		return b.wantsConcurrentRequest(now)
	}

	at := b.pace.smallRequestAt(now, b.inFlight, m.cfg.MaxInFlight)
	// With more in flight, others may go on submitting during the flush, and need the requests that are left.
	endsBurst := m.flushes > 0 && b.pace.overlaps && b.inFlight < m.cfg.MaxInFlight/2
	lastRecords := (m.closing || endsBurst) && !Never(at)
	if b.window == 0 || lastRecords || !now.Before(at) {
		return true
	}
	b.wakeAt = earlier(b.wakeAt, at)
	return m.fillsRequest(now, b) || b.leavesLinkIdle(now)
}

// wantsConcurrentRequest is wantsRequest for a broker that is known to work on many requests at once. Small requests are
// spread out. Otherwise all that are allowed would leave together, and the next records would wait for their responses.
func (b *broker) wantsConcurrentRequest(now time.Time) bool {
	m := b.machine
	at := b.pace.spreadAt(m.cfg.MaxInFlight)
	callerWaits := m.flushes > 0 || m.memoryWaiters > 0 // so the request would not grow by waiting
	if b.inFlight == 0 || callerWaits || !now.Before(at) {
		return true
	}
	b.wakeAt = earlier(b.wakeAt, at)
	return m.fillsRequest(now, b)
}

// leavesLinkIdle reports whether a backlog needs a second request on its way while the broker works on the first. A
// request has one batch of each partition, so with small batches it cannot grow by waiting.
func (b *broker) leavesLinkIdle(now time.Time) bool {
	hasBacklog := func(p *Partition) bool {
		x := b.machine.sendable(now, p)
		return x != nil && x != p.queue[len(p.queue)-1]
	}
	return b.inFlight == 1 && !b.pace.slowBroker && slices.ContainsFunc(b.active, hasBacklog)
}

// admits reports whether x fits into the request r, and into the window. One batch may exceed both. wanted is the
// result of wantsRequest.
func (b *broker) admits(r *Request, x *Batch, wanted bool) bool {
	if len(r.Batches) > 0 && r.Size+x.Size > b.machine.cfg.MaxRequestSize {
		return false
	}
	used := b.inFlightBytes + r.Size
	if used == 0 || (wanted && used+x.Size <= b.limit()) {
		return true
	}

	// After a broker's restart, only the later batches can tell whether the first is in the log; see onBatchNotFound.
	first := x.part.first()
	return x.maybeWritten && x != first && first.awaitsLaterBatch()
}

// cutToWindow splits a grown batch if the next request to an idle broker would otherwise exceed the window, or leave
// half of it empty. It reports whether it has.
func (b *broker) cutToWindow(now time.Time) bool {
	m, window := b.machine, b.limit()
	if b.inFlight > 0 || window >= m.cfg.MaxRequestSize {
		return false
	}

	room := window
	for i := 0; i < len(b.active) && room >= window/2; i++ {
		x := m.sendable(now, b.active[(b.start+i)%len(b.active)])
		if x == nil {
			continue
		}
		// A batch in doubt stays whole: a broker recognizes a duplicate only by its exact range of sequences.
		splittable := x.Grown && x.Count > 1 && !x.maybeWritten
		if x.Size > room && splittable {
			x.Head = room - window/8 // the rest is for the small batches of other partitions
			x.split(&m.eff)
			return true
		}
		room -= x.Size
	}
	return false
}
