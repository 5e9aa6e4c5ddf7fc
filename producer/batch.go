package producer

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/producer/internal/buffer"
	"github.com/ottla-kafka/ottla/producer/internal/machine"
	"github.com/ottla-kafka/ottla/wire"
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
	ledger

	part   *part
	m      machine.Batch
	opened time.Time // when its oldest record was added
	// counted is how many of its bytes the sticky partitioner knows of. plainSize is its size before compression.
	counted, plainSize int
	// encoded replaces the builder's bytes after the batch was compressed, split or rebuilt.
	encoded []byte
	// topicID is the id that the topic had when the batch's request was made. A request that waits for the socket must
	// not reach a recreated topic, which accepts any sequence: it would overtake the retries of earlier batches.
	topicID wire.UUID
	place   place // among the unfinished batches

	// refs starts at 2, for the buffer and the entries. The batch is recycled when both are released.
	refs   atomic.Int32
	result batchResult
	// completed is set once the batch has its final result. With releaseLate, its buffer is freed only after the
	// callbacks have run.
	completed, releaseLate bool
}

// newBatch takes a batch from the pool. The batch takes ownership of chunk. The flushes after next wait for it.
func (p *Producer) newBatch(pt *part, chunk []byte, now time.Time, next *place) *batch {
	b := p.batches.get()
	p.unfinished.insert(&b.place, next)
	b.m.Reset()
	b.part = pt
	b.cap = cap(chunk)
	b.b.Reset(chunk[:0])
	b.opened, b.counted = now, 0
	b.NextAge = now.UnixMilli() + p.ageStep
	b.m.Created, b.m.Newest = now, now
	b.refs.Store(2)
	return b
}

// beginAge makes the next record the first of an age. now is the time in Unix ms.
func (b *batch) beginAge(now int64) {
	b.BeginAge(time.Now())
	b.NextAge = now + b.part.p.ageStep
}

// backdatedAfter is half of the default producer.id.expiration.ms; see machine.Batch.Backdated.
const backdatedAfter = 12 * time.Hour

// describe tells the machine of a batch that takes no more records. It has count of them, in plainSize bytes.
// timestamp is that of the first record, in Unix ms.
func (b *batch) describe(count int32, plainSize int, timestamp int64) {
	b.plainSize = plainSize
	b.m.Count, b.m.Size = count, b.size()
	b.m.Grown = count > 1 && b.part.p.sizes.Grown(plainSize)
	b.m.Backdated = timestamp < b.opened.Add(-backdatedAfter).UnixMilli()
	b.describeAges()
}

// describeAges tells the machine when the oldest and the newest record were added.
func (b *batch) describeAges() {
	last := b.Entries.Len() - 1
	for b.IsRefused(last) || b.Dropped[last] {
		last--
	}
	b.m.Created, b.m.Newest = b.opened, b.AddedAt(last, b.opened)
}

// setLedger replaces the entries by a subset.
func (b *batch) setLedger(g ledger) {
	b.ledger = g
	b.opened = g.AddedAt(0, b.opened)
	for _, w := range g.Waiters {
		w.Send.batch = b
		w.Send.entry = w.At
	}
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
	b.ledger.Reset()
	b.result = batchResult{}
	b.completed = false
	b.releaseLate = false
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
