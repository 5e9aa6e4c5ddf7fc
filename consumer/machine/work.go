package machine

import (
	"container/heap"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/hash"
)

// Work is what one claim has taken from the log and not finished: it decides which record may be processed next
// and how far the partition is done without a gap, which is what may be committed.
//
// Records with the same key are processed one after the other, in the order of the log; others side by side. A
// record without a key waits for nobody. A record goes through these states:
//
//	offered ──Take──▶ running ──Finish──▶ finished
//	            ▲        │ Fail
//	            └─Again─ failed        its key waits for it
//
// TakeBatch may take several records of a key at once. Then the key waits until all of them are finished.
//
// The frontier is the position behind the last record that is finished together with everything in front of it.
// T is whatever the driver keeps of a record. Work is not safe for concurrent use.
type Work[T any] struct {
	serial   bool
	tasks    fifo[task[T]] // in the order of the log; the first one is not finished
	first    uint64        // its sequence
	lanes    map[uint32]*lane
	spare    []*lane  // to be used again
	ready    laneHeap // have a record that may be taken; the oldest goes first, so that the frontier is close behind
	frontier Position
	running  int
	failed   int
	bytes    int    // of all tasks
	started  uint64 // one more than the highest sequence that was ever taken
	backlog  Backlog
}

type taskState uint8

const (
	offered taskState = iota
	running
	failed
	finished
)

type task[T any] struct {
	item  T
	size  int
	at    time.Time
	next  Position
	lane  *lane
	state taskState
}

// lane is the records of one key that wait, in order; the first ones may be running.
type lane struct {
	key   uint32
	named bool // is in Work.lanes under key
	seqs  fifo[uint64]
	next  uint64 // while it is in the heap: the first record that is still offered
	taken int    // so many of the first ones are not offered any more
	open  int    // of those, not finished
	bytes int    // of the records that are not finished
}

// laneHeap has the lane with the oldest record in front.
type laneHeap []*lane

func (h laneHeap) Len() int           { return len(h) }
func (h laneHeap) Less(i, j int) bool { return h[i].next < h[j].next }
func (h laneHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *laneHeap) Push(l any)        { *h = append(*h, l.(*lane)) }
func (h *laneHeap) Pop() any {
	last := len(*h) - 1
	l := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return l
}

// Job is a record to process.
type Job[T any] struct {
	Seq  uint64 // names it in Finish, Fail and Again
	Item T
}

// NewWork starts at a position. With serial, all records count as having the same key.
func NewWork[T any](from Position, serial bool) *Work[T] {
	return &Work[T]{serial: serial, frontier: from, lanes: map[uint32]*lane{}}
}

// Offer adds the next record of the partition, with its size in bytes. next is the position behind it.
func (w *Work[T]) Offer(key []byte, item T, size int, next Position) {
	w.OfferAt(time.Time{}, key, item, size, next)
}

// OfferAt is Offer with a time, for Backlog and TakeBatch. A record's time is never before that of the record in front of it.
func (w *Work[T]) OfferAt(at time.Time, key []byte, item T, size int, next Position) {
	l, n := w.lane(key), w.tasks.len()
	if n > 0 && w.tasks.at(n-1).at.After(at) {
		at = w.tasks.at(n - 1).at
	}
	w.tasks.push(task[T]{item: item, size: size, at: at, next: next, lane: l})
	w.bytes += size
	w.backlog.Offered++
	l.bytes += size
	if l.seqs.push(w.first + uint64(n)); l.seqs.len() == 1 {
		w.admit(l)
	} else if l.taken == 0 {
		w.backlog.Free++
		w.backlog.FreeBytes += size
	}
}

// admit lets the records of a lane be taken.
func (w *Work[T]) admit(l *lane) {
	l.taken, l.open, l.next = 0, 0, *l.seqs.at(0)
	w.backlog.Free += l.seqs.len()
	w.backlog.FreeBytes += l.bytes
	heap.Push(&w.ready, l)
}

// lane is where records of that key wait. Different keys with the same hash share one; they only wait needlessly.
func (w *Work[T]) lane(key []byte) *lane {
	if key == nil && !w.serial {
		return w.newLane(lane{})
	}
	var h uint32
	if !w.serial {
		h = hash.Murmur2(key)
	}
	l := w.lanes[h]
	if l == nil {
		l = w.newLane(lane{key: h, named: true})
		w.lanes[h] = l
	}
	return l
}

// maxSpare bounds the lanes that are kept to be used again.
const maxSpare = 256

func (w *Work[T]) newLane(as lane) *lane {
	n := len(w.spare)
	if n == 0 {
		l := new(lane)
		*l = as
		return l
	}
	l := w.spare[n-1]
	w.spare = w.spare[:n-1]
	l.key, l.named, l.taken = as.key, as.named, 0
	return l
}

// free gives up a lane in which nothing waits.
func (w *Work[T]) free(l *lane) {
	if l.named {
		delete(w.lanes, l.key)
	}
	if len(w.spare) < maxSpare {
		w.spare = append(w.spare, l)
	}
}

// Take starts a record; ok is false when there is none that may be started now.
func (w *Work[T]) Take() (job Job[T], ok bool) {
	if len(w.ready) == 0 {
		return job, false
	}
	return w.start(heap.Pop(&w.ready).(*lane)), true
}

// start starts the next record of a lane.
func (w *Work[T]) start(l *lane) Job[T] {
	if l.taken == 0 {
		w.backlog.Free -= l.seqs.len()
		w.backlog.FreeBytes -= l.bytes
	}
	seq := l.next
	t := w.task(seq)
	t.state = running
	l.taken++
	l.open++
	w.running++
	w.backlog.Offered--
	w.started = max(w.started, seq+1)
	return Job[T]{seq, t.item}
}

// TakeBatch starts records in the order of the log, for as long as accept takes them and their time is not after now. It leaves out
// keys that have a record under way. Again is not for these records.
func (w *Work[T]) TakeBatch(now time.Time, accept func(job Job[T], size int) bool) {
	begun := 0 // lanes that are in the heap although some of their records are taken
	for len(w.ready) > 0 {
		l := w.ready[0]
		if t := w.task(l.next); t.at.After(now) || !accept(Job[T]{l.next, t.item}, t.size) {
			break
		}
		if l.taken > 0 {
			begun--
		}
		heap.Pop(&w.ready)
		if w.start(l); l.taken < l.seqs.len() {
			l.next = *l.seqs.at(l.taken)
			heap.Push(&w.ready, l)
			begun++
		}
	}
	if begun > 0 {
		w.ready = slices.DeleteFunc(w.ready, func(l *lane) bool { return l.taken > 0 })
		heap.Init(&w.ready)
	}
}

// task is the task of that sequence, nil if it is over or was dropped.
func (w *Work[T]) task(seq uint64) *task[T] {
	if seq < w.first || seq-w.first >= uint64(w.tasks.len()) {
		return nil
	}
	return w.tasks.at(int(seq - w.first))
}

// Finish ends a running record well; moved tells whether the frontier went on.
func (w *Work[T]) Finish(seq uint64) (moved bool) {
	t := w.task(seq)
	if t == nil || t.state != running {
		return false // of a time before Restart
	}
	t.state = finished
	w.running--
	l := t.lane
	l.bytes -= t.size
	if l.open--; l.open == 0 {
		if l.seqs.drop(l.taken); l.seqs.len() > 0 {
			w.admit(l)
		} else {
			w.free(l)
		}
	}
	n := 0
	for ; n < w.tasks.len() && w.tasks.at(n).state == finished; n++ {
		w.frontier = w.tasks.at(n).next
		w.bytes -= w.tasks.at(n).size
	}
	w.tasks.drop(n)
	w.first += uint64(n)
	return n > 0
}

// Fail ends an attempt badly: the record and those behind it with the same key wait for Again.
func (w *Work[T]) Fail(seq uint64) {
	if t := w.task(seq); t != nil && t.state == running {
		t.state = failed
		w.running--
		w.failed++
	}
}

// Again lets a failed record be taken once more.
func (w *Work[T]) Again(seq uint64) {
	if t := w.task(seq); t != nil && t.state == failed {
		t.state = offered
		w.failed--
		w.backlog.Offered++
		w.admit(t.lane)
	}
}

// Drain drops what is behind everything that was ever started. What is left has to be finished for the frontier to
// cover all finished work, so that none of it is done again elsewhere.
func (w *Work[T]) Drain() {
	keep := int(max(w.started, w.first) - w.first)
	for i := w.tasks.len() - 1; i >= keep; i-- {
		t := w.tasks.at(i)
		w.bytes -= t.size
		w.backlog.Offered--
		t.lane.bytes -= t.size
		if t.lane.seqs.cut(t.lane.seqs.len() - 1); t.lane.taken == 0 {
			w.backlog.Free--
			w.backlog.FreeBytes -= t.size
		}
	}
	w.tasks.cut(min(keep, w.tasks.len()))
	w.ready = slices.DeleteFunc(w.ready, func(l *lane) bool { return l.seqs.len() == 0 })
	maps.DeleteFunc(w.lanes, func(_ uint32, l *lane) bool { return l.seqs.len() == 0 })
	heap.Init(&w.ready)
}

// Restart forgets everything, because the reader was sent elsewhere; what runs still is not counted when it ends. The
// frontier is unknown (-1) until a record from there is finished.
func (w *Work[T]) Restart() {
	*w = Work[T]{serial: w.serial, first: w.first + uint64(w.tasks.len()), started: w.started, lanes: map[uint32]*lane{}, frontier: Position{-1, -1}}
}

// Pass moves the frontier over what is not for the application, such as markers of transactions, if everything in front
// of it is finished.
func (w *Work[T]) Pass(to Position) {
	if w.tasks.len() == 0 && to.Offset > w.frontier.Offset {
		w.frontier = to
	}
}

// Frontier is what may be committed; its offset is -1 while unknown.
func (w *Work[T]) Frontier() Position { return w.frontier }

// Len is how many records are offered and not yet behind the frontier.
func (w *Work[T]) Len() int { return w.tasks.len() }

// Bytes is how large they are together.
func (w *Work[T]) Bytes() int { return w.bytes }

// Running is how many are being processed.
func (w *Work[T]) Running() int { return w.running }

// Ready tells whether Take would start one.
func (w *Work[T]) Ready() bool { return len(w.ready) > 0 }

// Has tells whether a record is still here: it is neither behind the frontier nor forgotten.
func (w *Work[T]) Has(seq uint64) bool { return w.task(seq) != nil }

// First is the record at the frontier; ok is false when there is none.
func (w *Work[T]) First() (job Job[T], ok bool) {
	if w.tasks.len() == 0 {
		return job, false
	}
	return Job[T]{w.first, w.tasks.at(0).item}, true
}

// Backlog counts the records that are not started.
type Backlog struct {
	Offered         int
	Free, FreeBytes int       // of those, the ones that TakeBatch can reach
	At              time.Time // of the record that is taken next; zero if there is none
}

// Backlog tells what waits to be started.
func (w *Work[T]) Backlog() Backlog {
	b := w.backlog
	if len(w.ready) > 0 {
		b.At = w.task(w.ready[0].next).at
	}
	return b
}
