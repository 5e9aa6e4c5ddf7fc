package machine

import (
	"math"
	"time"
)

// This file decides when the records of a run become tasks. A task costs a copy of its record and a lookup of its key,
// which is more than a quick handler or a batch spends on the record.

// A Source is consecutive records of a partition, usually still as the bytes of their batches. It never changes, so any
// goroutine may read it.
type Source[T any] interface {
	// Fill decodes the records from an index on.
	Fill(dst []T, from int)
	// Describe returns the arguments of Work.Offer for a record.
	Describe(i int) (key []byte, size int, next Position)
	// Clone returns a copy of a source that is borrowed.
	Clone() Source[T]
}

func itemOf[T any](s Source[T], i int) T {
	var one [1]T
	s.Fill(one[:], i)
	return one[0]
}

// A Run is a range of a Source. Its records have no state of their own.
type Run[T any] struct {
	Source Source[T]
	From   int
	Amount
	At time.Time // as in Work.OfferAt
	// Borrowed says that the caller of Work.Add uses the memory of Source again. Live records mostly come one at a time,
	// and would otherwise each need an allocation.
	Borrowed bool
}

// NewRun returns n records of a source, from an index on.
func NewRun[T any](s Source[T], from, n int) Run[T] {
	r := Run[T]{Source: s, From: from}
	for i := range n {
		_, size, _ := s.Describe(from + i)
		r.add(1, size)
	}
	return r
}

// split removes the first n records, or all if there are fewer, and returns them.
func (r *Run[T]) split(n int) Run[T] {
	first := *r
	if n < r.Records {
		first.Amount = NewRun(r.Source, r.From, n).Amount
	}
	r.From += first.Records
	r.add(-first.Records, -first.Bytes)
	return first
}

// Handout says how the driver takes the records of runs.
type Handout uint8

// The values of Handout.
const (
	// Singly is for Take. Records become tasks until one of them may start, so the map of keys stays small.
	Singly Handout = iota
	// InStreaks is for Begin. A record becomes a task only if its key is held.
	InStreaks
	// InBatches is for BeginBatch. Records become tasks only if a batch needs them while earlier ones are unfinished.
	InBatches
)

// ShortestStreak is the least number of records for which a streak pays.
const ShortestStreak = 16

// Add adds the next records of the partition. The handout also applies to the runs that still wait. But Singly does not
// break those up, and InStreaks has no effect while the reason of the last Spread lasts.
func (w *Work[T]) Add(r Run[T], h Handout) {
	obstructed := (w.obstacle > 0 && w.Has(w.obstacle-1)) || (w.InOrder && w.Aside() > 0)
	if h == InStreaks && obstructed {
		h = Singly
	}
	alone := w.Stateless().Records == 0
	if h != Singly || alone {
		w.handout = h
	}

	atOnce := h == Singly && alone && r.Records < ShortestStreak
	if r.Borrowed && !atOnce {
		r.Source, r.Borrowed = r.Source.Clone(), false
	}
	*w.runs.push() = r
	w.untouched.add(r.Records, r.Bytes)
	if atOnce {
		w.promote(r.Records)
	}
	w.feed()
}

// pop removes up to n untouched records, of the first run.
func (w *Work[T]) pop(n int) Run[T] {
	r := w.runs.at(0).split(n)
	if w.runs.at(0).Records == 0 {
		w.runs.drop(1)
	}
	w.untouched.add(-r.Records, -r.Bytes)
	return r
}

// popTask makes the first untouched record a task, which is in no queue yet. The task does not refer to the run, so a
// record that waits for long keeps no index in memory.
func (w *Work[T]) popTask() (seq uint64, t *task[T], key []byte) {
	r := w.runs.at(0)
	key, size, next := r.Source.Describe(r.From)
	seq, t = w.push(r.At, Amount{1, size}, next)
	r.Source.Fill(t.item[:], r.From)

	r.From++
	r.add(-1, -size)
	w.untouched.add(-1, -size)
	if r.Records == 0 {
		w.runs.drop(1)
	}
	return seq, t, key
}

// promote makes n untouched records tasks that wait for their turn. There is no streak.
func (w *Work[T]) promote(n int) {
	for range n {
		w.lineUp(w.popTask())
	}
}

// feed promotes the records that the handout requires as tasks.
func (w *Work[T]) feed() {
	for w.streak == nil && w.runs.len() > 0 {
		switch w.handout {
		case Singly:
			if w.taskReady() {
				return
			}
		case InStreaks:
			if q := w.queueOfNext(); q == nil || !q.held {
				return
			}
		case InBatches:
			return
		}
		w.promote(1)
	}
}

// queueOfNext is queueOf for the first untouched record.
func (w *Work[T]) queueOfNext() *keyQueue {
	if len(w.queues) == 0 {
		return nil
	}
	r := w.runs.at(0)
	key, _, _ := r.Source.Describe(r.From)
	return w.queueOf(key)
}

// runReady reports whether the first untouched record may start without becoming a task first.
func (w *Work[T]) runReady() bool {
	switch {
	case w.runs.len() == 0, w.handout == Singly:
		return false
	case w.handout == InBatches:
		return !w.Blocked() && (w.order != Serial || w.Running() == 0)
	case w.streak != nil, w.InOrder && w.hasTasks():
		return false
	}
	// If the key's record merely runs, the streak waits for that quick call. With few keys, all new records would
	// otherwise become tasks for as long as the backlog lasts.
	return w.queueOfNext() == nil
}

func (w *Work[T]) hasTasks() bool { return w.tasks.len() > 0 || w.Aside() > 0 }

// LacksWork reports whether fewer than n calls with single records could start now, even if all keys were looked at.
// It is false while records are kept for streaks, which need only one worker.
func (w *Work[T]) LacksWork(n int) bool {
	if w.KeepsStreaks() {
		return false
	}
	for w.ready.len() < n && w.runs.len() > 0 {
		w.promote(1)
	}
	return w.ready.len() < n
}

// Unsorted reports whether a batch could take untouched records, unless their keys are those of running ones. Sort finds
// that out.
func (w *Work[T]) Unsorted() bool { return w.handout == InBatches && w.Running() > 0 && w.runReady() }

// Sort makes all records tasks.
func (w *Work[T]) Sort() {
	w.Cut()
	w.promote(w.untouched.Records)
}

// BeginBatch prepares the records that fit into the room of a batch. If the batch is empty, its first record always fits.
// The result is a streak if there are no tasks. Otherwise TakeBatch has the records, and the batch after it can be a
// streak again. full says that a further record has not fitted.
func (w *Work[T]) BeginBatch(room Amount, empty bool) (s *Streak[T], full bool) {
	if w.runs.len() == 0 || w.Running() > 0 {
		return nil, false
	}
	room.add(-w.backlog.Free, -w.backlog.FreeBytes)
	switch n := w.fitting(room); {
	case w.hasTasks():
		w.promote(n)
	case n > 0 || empty:
		s = w.begin(max(n, 1), true)
	}
	return s, w.runs.len() > 0
}

// fitting returns how many of the first untouched records fit into the room.
func (w *Work[T]) fitting(room Amount) (n int) {
	for i := 0; i < w.runs.len() && n < room.Records; i++ {
		r := w.runs.at(i)
		if r.Bytes <= room.Bytes {
			n, room.Bytes = n+r.Records, room.Bytes-r.Bytes
			continue
		}
		for k := r.From; ; k++ {
			_, size, _ := r.Source.Describe(k)
			room.Bytes -= size
			if room.Bytes < 0 {
				return min(n, room.Records)
			}
			n++
		}
	}
	return max(min(n, room.Records), 0)
}

// dropRuns drops the records that have not started, apart from tasks.
func (w *Work[T]) dropRuns() {
	w.Cut()
	for w.runs.len() > 0 {
		w.pop(math.MaxInt)
	}
}
