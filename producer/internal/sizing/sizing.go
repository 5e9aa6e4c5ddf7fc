// Package sizing decides how large a producer's batches may become. All sizes are in bytes, before compression.
//
// A batch is ready to be sent at batch.size. If the user has set no size, a ready batch stays open while its broker is
// busy, and grows. Three things limit that: the link to its broker, its share of the buffer, and the refusals of its
// topic. The client measures the link. Its window also limits the bytes in flight, so that a thin link gets pieces.
package sizing

import (
	"math"
	"math/bits"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
)

const (
	// Largest limits the batches and the requests of a producer whose batches grow. It is below the default
	// max.message.bytes of every Kafka version, and below the size at which Azure Event Hubs closes the connection.
	Largest = 1_000_000
	// usual is the size up to which a batch grows for a near broker. Larger ones only cost memory there.
	usual = Largest / 4
	// plain is Kafka's default batch.size. A batch up to that size is never cut for the link.
	plain = 16 << 10
	// FirstWindow limits the bytes in flight to a broker until its link is measured.
	FirstWindow = 32 << 10
	// bufferShare says which part of the buffer the open batches may grow into: an eighth. Their free room is lost to
	// other partitions. With the default buffer, batches do not grow while more than 128 are open.
	bufferShare = 8
	// smallest is the lowest limit for a topic. Smaller batches would be mostly headers.
	smallest = 256
	// refusalTTL is how long a topic's limit is remembered. It may have been raised since.
	refusalTTL = 10 * time.Minute
)

// Policy has the sizes of one producer. It is safe for concurrent use.
type Policy struct {
	ready   int  // batch.size
	largest int  // equals ready if batches do not grow
	room    int  // for all open batches together
	chosen  bool // by the producer, not by the user
	open    atomic.Int32
}

// Fixed returns the policy for a size that the user has set.
func Fixed(batchSize int) *Policy { return &Policy{ready: batchSize, largest: batchSize} }

// Growing returns a policy that lets batches grow beyond batchSize.
func Growing(batchSize, maxRequestSize int, bufferMemory int64) *Policy {
	ready := min(batchSize, usual)
	return &Policy{
		ready: ready, largest: max(ready, min(Largest, maxRequestSize)),
		room: int(min(bufferMemory/bufferShare, 1<<30)), chosen: true,
	}
}

// Grows reports whether a batch may exceed batch.size.
func (p *Policy) Grows() bool { return p.largest > p.ready }

// Grown reports whether a batch has its size by the producer's choice, and so may be cut.
func (p *Policy) Grown(size int) bool { return p.chosen && size > plain }

// Link is what the producer knows of the way to one broker.
type Link struct {
	// near is set once a response has shown a short round trip. Otherwise batches grow to Largest, whatever the rate:
	// a backlog is encoded before it is measured, and cutting a batch for a thin link is cheap.
	near atomic.Bool

	// Only the producer's loop uses these.
	Used   bool // a record was meant for the broker
	Window int  // how many bytes may be in flight; zero until the link is measured

	measured int // replies so far
}

// Measure applies the window of a reply.
func (l *Link) Measure(w seam.Window) {
	if w == (seam.Window{}) {
		return
	}
	l.near.Store(!w.Distant())
	l.Window = w.Size(math.MaxInt)
	l.measured++
}

// probes is how many requests it takes to tell a slow broker from a thin link.
const probes = 3

// WindowWithin returns the window for a producer that has only so much time left, after a response with that latency.
// If the time is too short for the probes, the rest goes at once. That saves it from a slow broker. On a thin link it
// takes as long as in pieces.
func (l *Link) WindowWithin(left, latency time.Duration) int {
	if l.Window > 0 && l.measured < probes && left < probes*latency {
		return math.MaxInt32
	}
	return l.Window
}

// Full returns the size at which a new batch of the topic takes no more records. l may be nil.
func (p *Policy) Full(t *Topic, l *Link) int {
	n := p.ready
	if p.Grows() {
		largest := min(Largest, fillsChunk(p.room/(int(p.open.Load())+1)))
		if l != nil && l.near.Load() {
			largest = min(largest, usual)
		}
		n = max(n, min(p.largest, largest))
	}
	if limit := int(t.limit.Load()); limit > 0 {
		n = min(n, limit)
	}
	return n
}

// fillsChunk returns the size of a batch for the largest chunk of at most n bytes. Chunks are powers of two. The batch
// is a little smaller, so that a whole number of them fills a request.
func fillsChunk(n int) int {
	chunk := int64(1) << bits.Len(uint(n)) >> 1
	return int(chunk * Largest >> 20)
}

// CountOpen changes the number of open batches.
func (p *Policy) CountOpen(delta int32) {
	if p.Grows() {
		p.open.Add(delta)
	}
}

// Topic is the limit that the producer has learned for one topic. Policy.Full may read it at any time. Only one
// goroutine at a time may change it.
type Topic struct {
	limit     atomic.Int64 // zero if no batch was refused
	refusedAt time.Time
}

// Refused records that a broker has refused a batch of several records as too large. Each refusal halves the limit, so
// there are few of them. A grown batch says nothing against batch.size.
func (p *Policy) Refused(t *Topic, size int, now time.Time) {
	limit := int64(max(size/2, smallest))
	if size > p.ready {
		limit = max(limit, int64(p.ready))
	}
	if old := t.limit.Load(); old == 0 || limit < old {
		t.limit.Store(limit)
	}
	t.refusedAt = now
}

// Expire forgets a limit whose last refusal is old.
func (t *Topic) Expire(now time.Time) {
	if now.Sub(t.refusedAt) >= refusalTTL {
		t.Forget()
	}
}

// Forget drops the limit.
func (t *Topic) Forget() { t.limit.Store(0) }
