package producer

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/producer/internal/buffer"
	"github.com/ottla-kafka/ottla/producer/internal/clock"
	"github.com/ottla-kafka/ottla/producer/internal/machine"
	"github.com/ottla-kafka/ottla/wire/record"
)

// part is the producer's buffer for one partition. Appending a record to an open batch takes only this lock, for as
// long as it takes to encode the record. Nothing blocks while it is held.
type part struct {
	mu      sync.Mutex
	open    *batch // records are appended to it
	clock   clock.Partition
	changed bool     // the partition is in the loop's inbox
	urgent  bool     // a Send waits for the open batch, or that has reached batch.size
	hint    int      // size of the previous batch, as the initial capacity of the next
	filled  int      // bytes since the sticky partitioner chose this partition
	sealed  []*batch // sealed, and not yet gathered by the loop

	lastOpened time.Time // of the latest batch

	p     *Producer
	topic *topic
	index int32

	queued  atomic.Int32 // batches that have not completed, for adaptive partitioning
	blocked atomic.Int64 // since when (Unix ns) a batch has waited to be sent; 0 if none does
	stall   stall
	rack    atomic.Pointer[string]
	link    atomic.Pointer[link] // to its leader

	// Only the loop uses these.
	m          *machine.Partition
	awaitsSeal bool // is in loop.awaitingSeal
	slot       int  // index in the request whose response is being decoded
	known      bool // the machine has had a LeaderChanged event for this partition
	leader     int32
	epoch      int32

	trouble  trouble // of attempts that may pass, and of callers that gave up
	refusals trouble // of attempts that the broker has refused for good
}

// overhead is the most bytes that a record needs beside its key, value and headers: five varints of 5 bytes, 10 for the
// timestamp delta, and 1 for the attributes.
const overhead = 5 + 1 + 10 + 5 + 5 + 5 + 5

// maxSize returns an upper bound of a record's size in a batch.
func maxSize(r *Record) int {
	n := overhead + len(r.Key) + len(r.Value)
	for i := range r.Headers {
		n += 10 + len(r.Headers[i].Key) + len(r.Headers[i].Value)
	}
	return n
}

// submission goes with a record on its way into a batch. The record is not a field, or it would escape to the heap.
type submission struct {
	done func(Ack, error)
	w    *waiter            // of Send
	x    *interceptedRecord // if there are interceptors
	txn  uint64             // number of the record's transaction
	wait bool               // the caller may block for metadata and memory
	try  bool               // of TrySubmit

	// large gives the record a batch of its own with gzip, and leaves its size to the topic; see EnqueueLarge.
	large bool

	size   int       // maxSize of the record
	chunk  []byte    // memory that the caller has waited for; part.add uses or frees it
	need   int       // bytes of memory that are missing, with needsMemory
	opened time.Time // with batchOpened
}

// addResult is the result of part.add. It is zero if the record has joined the open batch and nothing else is to do.
type addResult uint8

const (
	// Why nothing was added.
	needsMemory addResult = 1 << iota
	producerClosed
	txnClosed // the record's transaction takes no more records

	// What the loop must be told.
	batchOpened
	batchUrgent // the open batch is due as soon as its broker is idle
	batchSealed
	notInInbox // the partition must be put into the loop's inbox

	batchChanged = batchOpened | batchUrgent | batchSealed
)

// add appends a record to the open batch. This is the hot path.
func (pt *part) add(p *Producer, r *Record, s *submission) (res addResult) {
	pt.mu.Lock()
	if p.closed.Load() || p.openTxn.Load() != s.txn { // under the lock, so that no record can slip in after a flush
		res = txnClosed
		if p.closed.Load() {
			res = producerClosed
		}
		return pt.finishAdd(s, res)
	}
	if s.large && pt.open != nil {
		pt.seal(pt.open)
		res = batchSealed
	}
	b := pt.open
	var now, ts int64 // Unix ms
	var before int
	for {
		if b == nil {
			b = pt.openBatch(s)
			if b == nil {
				return pt.finishAdd(s, res|needsMemory)
			}
			res |= batchOpened
		}
		var ok bool
		if res&batchOpened != 0 {
			now = pt.clock.Use(&p.clock, b.opened.UnixNano())
		} else {
			now, ok = pt.clock.Recent(&p.clock)
			if !ok {
				now = pt.clock.Read(&p.clock, b.opened)
			}
		}
		ts = now
		if !r.Timestamp.IsZero() {
			ts = r.Timestamp.UnixMilli()
		}
		limit := b.cap
		if b.b.Count() > 0 {
			limit = min(limit, b.full)
		}
		before = b.b.Size()
		if b.b.TryAppend(limit, ts, r.Key, r.Value, r.Headers.wire()) {
			break
		}
		res |= pt.makeRoom(b, s)
		if res&needsMemory != 0 {
			return pt.finishAdd(s, res)
		}
		b = pt.open
	}
	if now >= b.NextAge {
		b.beginAge(now)
	}
	if !b.Entries.Extend(s.done, ts) {
		b.Entries.Add(s.done, ts)
	}
	if s.x != nil {
		b.Intercepted = append(b.Intercepted, s.x)
	}
	if s.w != nil {
		s.w.batch = b
		s.w.entry = b.Entries.Len() - 1
		b.Waiters = append(b.Waiters, waitingSend{Send: s.w, At: s.w.entry})
		res |= pt.hurry()
	} else if s.done != nil {
		b.Async++
	}
	// Act now if another record of this size would pass the mark. Waiting for that record would only add latency.
	if next := 2*b.b.Size() - before; next > b.mark {
		res |= pt.passMark(b, next)
	}
	if res != 0 || s.chunk != nil {
		return pt.finishAdd(s, res)
	}
	pt.mu.Unlock()
	return 0
}

// finishAdd marks the partition as changed if it has, unlocks it, and frees the memory that add has not used.
func (pt *part) finishAdd(s *submission, res addResult) addResult {
	if res&batchChanged != 0 && !pt.changed {
		pt.changed = true
		res |= notInInbox
	}
	pt.mu.Unlock()
	pt.p.mem.Put(s.chunk)
	s.chunk = nil
	return res
}

// growthPause is the longest time between two batches of a partition that still has a backlog.
const growthPause = 100 * time.Millisecond

// openBatch opens a batch for the record. It returns nil if memory is missing.
//
// The batch gets the capacity of the previous one. So a busy partition avoids copies, and a quiet one holds little
// memory. After a pause, a batch starts within batch.size again.
func (pt *part) openBatch(s *submission) *batch {
	p, now := pt.p, time.Now()
	near := pt.link.Load().near.Load() && !p.filling.Load()
	full, least := p.sizes.Full(&pt.topic.limit, near), record.HeaderSize+s.size
	usual := max(min(pt.hint, full, p.cfg.BatchSize), least)
	capacity := max(min(pt.hint, full), least)
	if capacity > usual && now.Sub(pt.lastOpened) > growthPause {
		capacity = usual
	}
	chunk := s.takeChunk(p.mem, capacity)
	if chunk == nil && capacity > usual && !s.waitsToGrow(p.mem) {
		chunk = s.takeChunk(p.mem, usual)
	}
	if chunk == nil {
		return nil
	}
	b := p.newBatch(pt, chunk, now, &p.unfinished.end)
	if s.large {
		full = 0
		b.m.Compress = true
	}
	b.full, b.mark = full, min(full, p.stride())
	pt.open = b
	pt.lastOpened = now
	s.opened = now
	p.sizes.CountOpen(1)
	return b
}

// makeRoom moves the open batch into a chunk in which the record fits, or seals it.
func (pt *part) makeRoom(b *batch, s *submission) addResult {
	p := pt.p
	if need := b.b.Size() + s.size; b.cap < b.full && need <= b.full {
		most := b.full
		if need <= p.cfg.BatchSize {
			most = min(most, p.cfg.BatchSize)
		}
		if chunk := s.takeChunk(p.mem, max(min(4*b.cap, most), need)); chunk != nil {
			b.move(p.mem, chunk)
			return 0
		}
		if need <= p.cfg.BatchSize || s.waitsToGrow(p.mem) {
			return needsMemory
		}
	}
	pt.seal(b)
	return batchSealed
}

// passMark seals the open batch if it is full. next is its size with one more record. A batch that may grow passes a
// mark after each batch.size, and is ready to be sent from the first.
func (pt *part) passMark(b *batch, next int) addResult {
	if next > b.full {
		pt.seal(b)
		return batchSealed
	}
	b.mark = min(b.b.Size()+pt.p.stride(), b.full)
	pt.countFilled(b)
	return pt.hurry()
}

// hurry makes the open batch urgent.
func (pt *part) hurry() addResult {
	if pt.urgent {
		return 0
	}
	pt.urgent = true
	return batchUrgent
}

// seal closes the open batch. The lock is held.
func (pt *part) seal(b *batch) {
	pt.hint = b.b.Size()
	b.describe(int32(b.Live()), pt.hint, b.b.BaseTimestamp())
	pt.dropOpen()
	pt.sealed = append(pt.sealed, b)
	pt.countFilled(b)
}

// dropOpen leaves the partition without an open batch. The lock is held.
func (pt *part) dropOpen() {
	pt.open, pt.urgent = nil, false
	pt.p.sizes.CountOpen(-1)
}

// countFilled counts the new bytes of a batch, and moves the sticky partitioner on after batch.size. So records without
// a key spread as evenly when batches grow.
func (pt *part) countFilled(b *batch) {
	pt.filled += b.b.Size() - b.counted
	b.counted = b.b.Size()
	if pt.filled >= pt.p.stride() && pt.topic.sticky.Load() == pt {
		pt.filled = 0
		pt.topic.nextSticky(pt.p, pt)
	}
}

// gather moves the newly sealed batches into a Gathered event, which also has the age of the open batch. With close it
// seals the open batch first.
func (pt *part) gather(close bool, into *[]*machine.Batch) (e machine.Event) {
	pt.mu.Lock()
	defer pt.mu.Unlock()
	pt.changed = false
	e = machine.Event{Kind: machine.Gathered, Partition: pt.m, Urgent: pt.urgent}
	if close && pt.open != nil {
		pt.seal(pt.open)
		e.Urgent = false
	}
	first := len(*into)
	for _, b := range pt.sealed {
		*into = append(*into, &b.m)
	}
	e.Batches = (*into)[first:len(*into):len(*into)]
	clear(pt.sealed)
	pt.sealed = pt.sealed[:0]
	if pt.open != nil {
		e.Opened = pt.open.opened
	}
	return e
}

// takeChunk returns the caller's chunk if it can hold n bytes, or else a new one. If buffer.memory is exhausted, it
// returns nil and sets need.
func (s *submission) takeChunk(mem *buffer.Memory, n int) []byte {
	have := s.chunk
	s.chunk, s.need = nil, n
	if cap(have) >= n {
		return have
	}
	mem.Put(have)
	return mem.Get(n)
}

// waitsToGrow reports whether the caller should wait for the memory of a grown batch, although a smaller batch might
// fit. A backlog keeps the buffer full, so batches would stay small otherwise. The producer's own responses free that
// memory, unless other users of the client's budget hold it.
func (s *submission) waitsToGrow(mem *buffer.Memory) bool { return s.wait && mem.Shared == nil }

// move puts an open batch into a larger chunk.
func (b *batch) move(mem *buffer.Memory, chunk []byte) {
	b.cap = cap(chunk)
	mem.Put(b.b.MoveTo(chunk[:0]))
}
