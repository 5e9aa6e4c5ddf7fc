// Package sizing decides how large a producer's batches may become. All sizes are in bytes, before compression.
//
// A batch is ready to be sent at batch.size. If the user has set no size, a ready batch stays open while its broker is
// busy, and grows. Three things limit that: the round trip to its broker, its share of the buffer, and the refusals of
// its topic.
package sizing

import (
	"math/bits"
	"sync/atomic"
	"time"
)

const (
	// Largest limits the requests of a producer whose batches grow. It is below the default
	// max.message.bytes of every Kafka version, and below the size at which Azure Event Hubs closes the connection.
	Largest = 1_000_000
	// largestBatch leaves room in a request for the small batches of other partitions.
	largestBatch = 960 << 10
	// usual is the size up to which a batch grows for a near broker. Larger ones only cost memory there.
	usual = largestBatch / 4
	// plain is Kafka's default batch.size. A batch up to that size is never cut for the link.
	plain = 16 << 10
	// FirstWindow limits the bytes in flight to a broker until its link is measured.
	FirstWindow = plain
	// bufferShare says which part of the buffer the open batches may grow into: a quarter. Five batches of a
	// partition can be in flight, so a long link can then have the whole buffer. Their free room is lost to other
	// partitions. With the default buffer, batches do not grow while more than 256 are open.
	bufferShare = 4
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
		ready: ready, largest: max(ready, min(largestBatch, maxRequestSize)),
		room: int(min(bufferMemory/bufferShare, 1<<30)), chosen: true,
	}
}

// Grows reports whether a batch may exceed batch.size.
func (p *Policy) Grows() bool { return p.largest > p.ready }

// Grown reports whether a batch has its size by the producer's choice, and so may be cut.
func (p *Policy) Grown(size int) bool { return p.chosen && size > plain }

// Full returns the size at which a new batch of the topic takes no more records. near says that a response has shown a
// short round trip to its broker. Otherwise batches grow to largestBatch, whatever the bandwidth: a backlog is encoded
// before that is measured, and cutting a batch is cheap where it is low.
func (p *Policy) Full(t *Topic, near bool) int { return p.full(int(p.open.Load())+1, t, near) }

// FullAmong returns Full for a distant broker, if so many batches are open, the new one included.
func (p *Policy) FullAmong(open int, t *Topic) int { return p.full(open, t, false) }

func (p *Policy) full(open int, t *Topic, near bool) int {
	n := p.ready
	if p.Grows() {
		largest := min(largestBatch, fillsChunk(p.room/open))
		if near {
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
	return int(chunk * largestBatch >> 20)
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
