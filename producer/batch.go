package producer

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/producer/internal/buffer"
	"github.com/ottla-kafka/ottla/producer/internal/runs"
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
	async      int // records with a callback from Submit
	entries    runs.List[Ack]

	part   *part
	m      machine.Batch
	opened time.Time
	// counted is how many of its bytes the sticky partitioner knows of. plainSize is its size before compression.
	counted, plainSize int
	// encoded replaces the builder's bytes after the batch was compressed, split or rebuilt.
	encoded     []byte
	waiters     []*waiter            // calls of Send that wait for this batch
	intercepted []*interceptedRecord // one for each record, if there are interceptors
	flushes     []*flush             // flushes that wait for this batch's callbacks

	// refs starts at 2, for the buffer and the entries. The batch is recycled when both are released.
	refs   atomic.Int32
	result batchResult
	// completed is set once the batch has its final result. With releaseLate, its buffer is freed only after the
	// callbacks have run.
	completed, releaseLate bool
}

// newBatch takes a batch from the pool. The batch takes ownership of chunk.
func (p *Producer) newBatch(pt *part, chunk []byte, now time.Time) *batch {
	b := p.batches.get()
	b.m.Reset()
	b.part = pt
	b.cap = cap(chunk)
	b.b.Reset(chunk[:0])
	b.opened, b.counted = now, 0
	b.m.Created = b.opened
	b.refs.Store(2)
	return b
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
	b.entries.Reset()
	clear(b.waiters)
	clear(b.intercepted)
	b.intercepted = b.intercepted[:0]
	b.waiters, b.flushes, b.async = b.waiters[:0], nil, 0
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

// maxPooledBatches is the most batches that the pool keeps.
const maxPooledBatches = 4096

func (s *batchPool) get() *batch {
	s.mu.Lock()
	if n := len(s.free); n > 0 {
		b := s.free[n-1]
		s.free = s.free[:n-1]
		s.mu.Unlock()
		return b
	}
	s.mu.Unlock()
	b := new(batch)
	b.m.Owner = b
	return b
}

func (s *batchPool) put(b *batch) {
	s.mu.Lock()
	if len(s.free) < maxPooledBatches {
		s.free = append(s.free, b)
	}
	s.mu.Unlock()
}
