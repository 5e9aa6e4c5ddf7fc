package producer

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/producer/internal/buffer"
	"github.com/ottla-kafka/ottla/producer/machine"
	"github.com/ottla-kafka/ottla/wire/record"
)

// part is the producer's buffer for one partition. Appending a record to an open batch takes only this lock, for as
// long as it takes to encode the record. Nothing blocks while it is held.
type part struct {
	mu      sync.Mutex
	open    *batch // records are appended to it
	p       *Producer
	changed bool // the partition is in the loop's inbox
	urgent  bool // a Send waits for the open batch
	closed  bool
	hint    int      // size of the previous batch, as the initial capacity of the next
	filled  int      // bytes since the sticky partitioner chose this partition
	sealed  []*batch // sealed, and not yet gathered by the loop

	topic *topic
	index int32

	queued  atomic.Int32 // batches that have not completed, for adaptive partitioning
	blocked atomic.Int64 // since when (Unix ns) a batch has waited to be sent; 0 if none does
	rack    atomic.Pointer[string]

	// Only the loop uses these.
	m      *machine.Partition
	slot   int  // index in the request whose response is being decoded
	known  bool // the machine has had a LeaderChanged event for this partition
	leader int32
	epoch  int32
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

// addResult is the result of part.add.
type addResult struct {
	need      int       // bytes of memory that are missing; nothing was added
	closed    bool      // the producer is closed; nothing was added
	txnClosed bool      // the record's transaction takes no more records; nothing was added
	wake      bool      // the loop should run now
	opened    time.Time // if not zero, a batch was opened, and the loop should run after linger.ms
	fresh     bool      // the partition must be put into the loop's inbox
}

// add appends a record to the open batch. This is the hot path. size is maxSize(r), and txn is the number of the
// record's transaction. chunk is nil, or memory that the caller has waited for after an earlier call set need. add uses
// or frees it.
func (pt *part) add(r *Record, size int, done func(Ack, error), w *waiter, x *interceptedRecord, chunk []byte, txn uint64) (res addResult) {
	p := pt.p
	pt.mu.Lock()
	if pt.closed || p.openTxn.Load() != txn { // checked under the lock, so that no record can slip in after a flush
		res.closed, res.txnClosed = pt.closed, !pt.closed
		pt.mu.Unlock()
		p.mem.Put(chunk)
		return res
	}
	b := pt.open
	var ts int64
	for {
		if b == nil {
			capacity := pt.initialCapacity(size)
			if chunk = p.chunk(chunk, capacity); chunk == nil {
				return pt.needMemory(res, capacity)
			}
			b = p.newBatch(pt, chunk)
			chunk = nil
			pt.open = b
			res.opened = b.opened
		}
		if r.Timestamp.IsZero() {
			ts = b.now(p.cfg.Linger)
		} else {
			ts = r.Timestamp.UnixMilli()
		}
		limit := b.cap
		if len(b.entries) > 0 {
			limit = min(limit, p.cfg.BatchSize)
		}
		before := b.b.Size()
		if b.b.TryAppend(limit, ts, r.Key, r.Value, r.Headers.wire()) {
			// Seal the batch now if another record of this size would not fit. Waiting for that record would only add
			// latency.
			if n := b.b.Size(); n+n-before > p.cfg.BatchSize {
				pt.seal(b)
				res.wake = true
			}
			break
		}
		if b.cap < p.cfg.BatchSize && before+size <= p.cfg.BatchSize {
			bigger := max(min(4*b.cap, p.cfg.BatchSize), before+size)
			if chunk = p.chunk(chunk, bigger); chunk == nil {
				return pt.needMemory(res, bigger)
			}
			b.move(p.mem, chunk)
			chunk = nil
			continue
		}
		pt.seal(b)
		res.wake = true
		b = nil
	}
	b.entries = append(b.entries, entry{done, ts})
	if x != nil {
		b.intercepted = append(b.intercepted, x)
	}
	if w != nil {
		w.batch, w.at = b, len(b.entries)-1
		b.waiters = append(b.waiters, w)
		pt.urgent = pt.open == b
		res.wake = true
	} else if done != nil {
		b.async++
	}
	pt.announce(&res)
	pt.mu.Unlock()
	if chunk != nil {
		p.mem.Put(chunk)
	}
	return res
}

// announce marks the partition as changed, and sets res.fresh if it was not. The caller holds the lock.
func (pt *part) announce(res *addResult) {
	if res.wake || !res.opened.IsZero() {
		res.fresh = !pt.changed
		pt.changed = true
	}
}

// needMemory unlocks the partition and returns a result that asks for n bytes. add may already have sealed a batch.
func (pt *part) needMemory(res addResult, n int) addResult {
	res.need = n
	pt.announce(&res)
	pt.mu.Unlock()
	return res
}

// initialCapacity returns the capacity for a new batch: the size of the previous one. So a busy partition avoids
// copies, and a quiet one holds little memory.
func (pt *part) initialCapacity(size int) int {
	return max(min(pt.hint, pt.p.cfg.BatchSize), record.HeaderSize+size)
}

// seal closes the open batch. The lock is held.
func (pt *part) seal(b *batch) {
	n := b.b.Size()
	pt.hint = n
	pt.open = nil
	pt.urgent = false
	pt.sealed = append(pt.sealed, b)
	if pt.filled += n; pt.filled >= pt.p.cfg.BatchSize && pt.topic.sticky.Load() == pt {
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
		b.m.Count, b.m.Size = b.b.Count(), b.b.Size()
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

// stalled reports whether a batch has waited longer than d to be sent.
func (pt *part) stalled(d time.Duration) bool {
	since := pt.blocked.Load()
	return since != 0 && time.Since(time.Unix(0, since)) > d
}

// chunk returns have if it can hold n bytes, or else a new chunk. It returns nil if buffer.memory is exhausted.
func (p *Producer) chunk(have []byte, n int) []byte {
	if have != nil {
		if cap(have) >= n {
			return have
		}
		p.mem.Put(have)
	}
	return p.mem.Get(n)
}

// move puts an open batch into a larger chunk.
func (b *batch) move(mem *buffer.Memory, chunk []byte) {
	b.cap = cap(chunk)
	mem.Put(b.b.MoveTo(chunk[:0]))
}
