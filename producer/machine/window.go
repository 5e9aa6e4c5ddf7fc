package machine

import (
	"math"
	"time"
)

// window returns how many bytes may be in flight to a broker.
//
// A window below two full requests is for the sake of records that come later. There are none in a transaction that
// waits as a whole, or after Closing. Then it would only cost a slow broker more requests. But a producer that has
// measured the link keeps its window: if the time of Close is too short, the first requests still get through.
func (m *Machine) window(b *broker) int {
	switch {
	case b.window == 0:
		return math.MaxInt32
	case m.cfg.Transactional, m.closing && b.responses < probes:
		return max(b.window, 2*m.cfg.MaxRequestSize)
	}
	return b.window
}

// probes is how many responses it takes for the window to grow to full requests.
const probes = 3

// Saturated reports whether the partition's broker takes no further batch before its next response.
func (m *Machine) Saturated(p *Partition) bool {
	return p.broker != nil && (m.atMaxInFlight(p.broker) || !m.hasRoom(p.broker))
}

// atMaxInFlight reports whether no further request may go to the broker, whatever its size.
func (m *Machine) atMaxInFlight(b *broker) bool {
	full := b.inFlightBytes >= b.inFlight*(m.cfg.MaxRequestSize/2)
	return b.inFlight >= m.cfg.MaxInFlight && (!full || b.inFlight >= m.cfg.MaxFullInFlight)
}

// hasRoom reports whether enough of the window is free for a request: half of it, or room for a full one. A slow broker
// takes as long for a small request as for a full one. TCP avoids its silly window syndrome this way (RFC 1122).
func (m *Machine) hasRoom(b *broker) bool {
	window := m.window(b)
	return window-b.inFlightBytes >= min(window/2, m.cfg.MaxRequestSize)
}

// admits reports whether x fits into the request r, and into the broker's window. One batch may exceed both.
func (m *Machine) admits(b *broker, r *Request, x *Batch) bool {
	if len(r.Batches) > 0 && r.Size+x.Size > m.cfg.MaxRequestSize {
		return false
	}
	used := b.inFlightBytes + r.Size
	if used == 0 || (m.hasRoom(b) && used+x.Size <= m.window(b)) {
		return true
	}

	// After a broker's restart, only the later batches can tell whether the first is in the log; see onBatchNotFound.
	first := x.part.first()
	return x.maybeWritten && x != first && first.awaitsLaterBatch()
}

// cutToWindow splits a grown batch if the next request to an idle broker would otherwise exceed the window, or leave
// half of it empty. It reports whether it has.
func (m *Machine) cutToWindow(now time.Time, b *broker) bool {
	window := m.window(b)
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
