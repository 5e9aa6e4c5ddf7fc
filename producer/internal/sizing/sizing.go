// Package sizing decides how large a producer's batches may become. All sizes are in bytes, before compression.
//
// A batch is ready to be sent at batch.size. If the user has set no size, a ready batch stays open while its broker is
// busy, and grows. Three things limit that: Largest, the batch's share of the buffer, and the refusals of its topic.
package sizing

import (
	"math/bits"
	"sync/atomic"
	"time"
)

const (
	// Largest is the size up to which a batch grows.
	Largest = 256 << 10
	// LargestRequest limits the requests of a producer whose batches grow. Four grown batches would fill the default
	// max.request.size, and Azure Event Hubs closes the connection a little below that.
	LargestRequest = 1_000_000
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
	ready   int // batch.size
	largest int // equals ready if batches do not grow
	room    int // for all open batches together
	open    atomic.Int32
}

// Fixed returns the policy for a size that the user has set.
func Fixed(batchSize int) *Policy { return &Policy{ready: batchSize, largest: batchSize} }

// Growing returns a policy that lets batches grow beyond batchSize.
func Growing(batchSize, maxRequestSize int, bufferMemory int64) *Policy {
	return &Policy{
		ready: batchSize, largest: max(batchSize, min(Largest, maxRequestSize)),
		room: int(min(bufferMemory/bufferShare, 1<<30)),
	}
}

// Grows reports whether a batch may exceed batch.size.
func (p *Policy) Grows() bool { return p.largest > p.ready }

// Full returns the size at which a new batch of the topic takes no more records.
func (p *Policy) Full(t *Topic) int {
	n := p.ready
	if p.Grows() {
		share := uint(p.room / (int(p.open.Load()) + 1))
		n = max(n, min(p.largest, 1<<bits.Len(share)>>1)) // a power of two, as the chunks of the buffer are
	}
	if limit := int(t.limit.Load()); limit > 0 {
		n = min(n, limit)
	}
	return n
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
