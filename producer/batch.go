package producer

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/producer/internal/buffer"
	"github.com/ottla-kafka/ottla/producer/machine"
	"github.com/ottla-kafka/ottla/wire/record"
)

// batch is a record batch that is being filled or sent. While it is open, its partition's lock guards it. Once the loop
// has gathered it, only the loop uses it.
//
//	open -> sealed (full, or due) -> [compressed] -> in flight -> completed -> recycled
//
// The fields that every record touches come first, to share a cache line. With a thousand partitions, each record goes
// to a different batch.
type batch struct {
	b   record.Builder // holds the bytes to send, unless encoded is set
	cap int            // capacity of the builder's chunk
	// full is the size at which the batch takes no more records. part.passMark runs before the size exceeds mark.
	full, mark int
	// entries has the callback and timestamp of each record, in order. One slice per batch avoids an allocation per
	// record.
	entries []entry
	async   int // entries with a callback from Submit
	clock   clock

	part   *part
	m      machine.Batch
	opened time.Time
	// counted is how many of its bytes the sticky partitioner knows of. plainSize is its size before compression.
	counted, plainSize int
	// encoded replaces the builder's bytes after the batch was compressed, split or rebuilt.
	encoded     []byte
	waiters     []*waiter            // calls of Send that wait for this batch
	intercepted []*interceptedRecord // one for each entry, if there are interceptors
	flushes     []*flush             // flushes that wait for this batch's callbacks

	// refs starts at 2, for the buffer and the entries. The batch is recycled when both are released.
	refs   atomic.Int32
	result batchResult
	// completed is set once the batch has its final result. With releaseLate, its buffer is freed only after the
	// callbacks have run.
	completed, releaseLate bool
}

type entry struct {
	done func(Ack, error) // nil if the record has no callback
	ts   int64            // milliseconds
}

// newBatch takes a batch from the pool. The batch takes ownership of chunk.
func (p *Producer) newBatch(pt *part, chunk []byte, now time.Time) *batch {
	b := p.batches.get()
	b.m.Reset()
	b.part = pt
	b.cap = cap(chunk)
	b.b.Reset(chunk[:0])
	b.opened, b.counted = now, 0
	b.clock = clock{ms: b.opened.UnixMilli()}
	b.clock.openMs = b.clock.ms
	b.m.Created = b.opened
	b.refs.Store(2)
	return b
}

// clock supplies timestamps for records that have none. Reading the time costs as much as encoding a small record. So
// while the millisecond does not change, the clock is read less and less often, down to once in 32 records. A timestamp
// can be stale by up to linger.ms, so readings are skipped only if that is short.
type clock struct {
	ms     int64 // of the last reading
	openMs int64 // when the batch was opened
	skip   uint8 // records left before the next reading
	pace   uint8
}

// coarseClockLinger is the largest linger.ms with which records may share a reading of the clock.
const coarseClockLinger = 20 * time.Millisecond

// now returns a timestamp in milliseconds. It adds monotonic time to the batch's creation time, which costs half of
// time.Now.
func (b *batch) now(linger time.Duration) int64 {
	c := &b.clock
	if c.skip > 0 {
		c.skip--
		return c.ms
	}
	ms := c.openMs + int64(time.Since(b.opened)/time.Millisecond)
	if ms == c.ms && linger <= coarseClockLinger {
		c.pace = min(2*c.pace+1, 31)
		c.skip = c.pace
	} else {
		c.ms, c.pace = ms, 0
	}
	return ms
}

// setPlainSize records the size of a batch that takes no more records.
func (b *batch) setPlainSize(n int) {
	b.plainSize, b.m.Grown = n, b.b.Count() > 1 && n > b.part.p.cfg.BatchSize
}

// size returns the batch's current size on the wire.
func (b *batch) size() int {
	if b.encoded != nil {
		return len(b.encoded)
	}
	return b.b.Size()
}

// bytes writes the producer id, epoch, sequence and CRC into the batch and returns it. That needs no lock, because a
// batch is in at most one request at a time.
func (b *batch) bytes(transactional bool) []byte {
	s := record.Stamp{
		ProducerID: b.m.ProducerID, ProducerEpoch: b.m.Epoch, BaseSequence: b.m.BaseSequence,
		Transactional: transactional,
	}
	if b.encoded != nil {
		record.Reseal(b.encoded, s)
		return b.encoded
	}
	return b.b.Seal(s)
}

// plain returns the encoded batch, for reading its records back.
func (b *batch) plain() []byte {
	if b.encoded != nil {
		return b.encoded
	}
	return b.b.Seal(record.NoProducer())
}

// dropBuffer frees the batch's memory. The batch must not be in flight.
func (b *batch) dropBuffer(mem *buffer.Memory) {
	if b.encoded != nil {
		mem.Put(b.encoded)
		b.encoded = nil
		return
	}
	mem.Put(b.b.Release())
}

// unref drops one reference to the batch, and recycles it after the last.
func (p *Producer) unref(b *batch) {
	if b.refs.Add(-1) > 0 {
		return
	}
	clear(b.entries)
	clear(b.waiters)
	clear(b.intercepted)
	b.intercepted = b.intercepted[:0]
	b.entries, b.waiters, b.flushes, b.async = b.entries[:0], b.waiters[:0], nil, 0
	b.result, b.completed, b.releaseLate = batchResult{}, false, false
	b.part = nil
	p.batches.put(b)
}

// batchPool keeps batches for reuse. Unlike a sync.Pool it survives garbage collections, so the entries slices need not
// grow again.
type batchPool struct {
	mu   sync.Mutex
	free []*batch
}

// The pool keeps at most maxPooledBatches batches, each with capacity for at most maxPooledEntries records.
const (
	maxPooledBatches = 4096
	maxPooledEntries = 1 << 16
)

func (s *batchPool) get() *batch {
	s.mu.Lock()
	if n := len(s.free); n > 0 {
		b := s.free[n-1]
		s.free = s.free[:n-1]
		s.mu.Unlock()
		return b
	}
	s.mu.Unlock()
	b := &batch{entries: make([]entry, 0, 8)}
	b.m.Owner = b
	return b
}

func (s *batchPool) put(b *batch) {
	if cap(b.entries) > maxPooledEntries {
		b.entries = make([]entry, 0, 8)
	}
	s.mu.Lock()
	if len(s.free) < maxPooledBatches {
		s.free = append(s.free, b)
	}
	s.mu.Unlock()
}
