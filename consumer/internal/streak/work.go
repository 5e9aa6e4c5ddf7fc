package streak

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

const (
	// maxStreak limits a streak, so that other partitions and retries soon get its worker.
	maxStreak = 1024
	// minProgress is how many records a streak must finish between two calls of Work.Check.
	minProgress = 64
	// maxSpare limits the arrays that are kept for reuse.
	maxSpare = 16
)

// Shared is what the Works of all partitions have in common.
type Shared[T any] struct {
	// Describe returns the arguments of machine.Work.Offer for a record.
	Describe func(*T) (key []byte, size int, next machine.Position)
	spare    [][]T
}

func (s *Shared[T]) keyOf(item *T) []byte {
	key, _, _ := s.Describe(item)
	return key
}

func (s *Shared[T]) array() (items []T) {
	if n := len(s.spare) - 1; n >= 0 {
		items, s.spare[n] = s.spare[n], nil
		s.spare = s.spare[:n]
	}
	return items
}

func (s *Shared[T]) recycle(items []T) {
	if len(s.spare) < maxSpare {
		clear(items) // or they would keep their fetch response in memory
		s.spare = append(s.spare, items[:0])
	}
}

// Work is a machine.Work that can also hand out streaks. In the order of the log, it holds
//
//	either single records, in machine.Work  ┐
//	or one streak                           ┴─ then blocks, which wait to become streaks
//
// Without calls of Add it is just its machine.Work. Do not mix Add with Offer or OfferAt.
type Work[T any] struct {
	*machine.Work[T]
	shared   *Shared[T]
	streak   *Streak[T]
	blocks   []block[T]
	buffered int // records in streak and blocks
	bytes    int // their size

	suspect  bool   // at the last Check, blocks waited for single records
	obstacle uint64 // one more than the sequence of the oldest record at the last Spread; 0 if none
}

// NewWork is machine.NewWork.
func NewWork[T any](from machine.Position, order machine.Order, shared *Shared[T]) *Work[T] {
	w := &Work[T]{Work: machine.NewWork[T](from, order), shared: shared}
	w.KeyOf = shared.keyOf
	return w
}

// Add copies the next records of the partition, which have that size together. With quick, it keeps them for a streak.
func (w *Work[T]) Add(items []T, bytes int, quick bool) {
	obstructed := w.Aside() > 0 || (w.obstacle > 0 && w.Has(w.obstacle-1))
	if w.buffered == 0 && (!quick || obstructed) {
		w.offer(items)
		return
	}
	w.buffered += len(items)
	w.bytes += bytes
	if n := len(w.blocks); n == 0 || len(w.blocks[n-1].items)+len(items) > maxStreak {
		w.blocks = append(w.blocks, block[T]{items: w.shared.array()})
	}
	b := &w.blocks[len(w.blocks)-1]
	b.items, b.bytes = append(b.items, items...), b.bytes+bytes
}

func (w *Work[T]) offer(items []T) {
	for i := range items {
		key, size, next := w.shared.Describe(&items[i])
		w.OfferAt(time.Time{}, key, &items[i], size, next)
	}
}

func (w *Work[T]) mayBegin() bool { return len(w.blocks) > 0 && w.streak == nil && w.Work.Len() == 0 }

// Begin starts a streak, or returns nil if none may begin now.
func (w *Work[T]) Begin() *Streak[T] {
	if !w.mayBegin() {
		return nil
	}
	w.streak, w.suspect = &Streak[T]{block: w.blocks[0], work: w, seen: -1}, false
	w.blocks = slices.Delete(w.blocks, 0, 1)
	return w.streak
}

// cut turns the streak into single records. machine.Work is empty, so it hands out at once what it is offered.
func (w *Work[T]) cut() {
	s := w.streak
	s.last = s.at.Swap(isCut)
	w.streak = nil
	w.buffered -= len(s.items)
	w.bytes -= s.bytes
	if s.last > 0 { // not Pass: after an offset reset the frontier moves back
		w.offer(s.items[s.last-1 : s.last])
		job, _ := w.Take()
		w.Finish(job.Seq)
	}
	w.offer(s.items[s.last:])
	job, _ := w.Take()
	s.seq = job.Seq
}

// Spread turns the streak and the blocks into single records, which all workers can take. So does Add with further
// records, until the oldest one of now is finished.
func (w *Work[T]) Spread() {
	if w.buffered == 0 {
		return
	}
	if w.streak != nil {
		w.cut()
	}
	for _, b := range w.blocks {
		w.offer(b.items)
		w.shared.recycle(b.items)
	}
	first, _ := w.First()
	w.blocks = nil
	w.buffered = 0
	w.bytes = 0
	w.suspect = false
	w.obstacle = first.Seq + 1
}

// Exposed reports whether a slow call could now hold up records with other keys. Call Check while it is true.
func (w *Work[T]) Exposed() bool { return w.buffered > 0 && !w.Ready() }

// Check spreads the records if a slow call has held them up since the last Check. Call it every CheckEvery.
func (w *Work[T]) Check() {
	late := false
	if s := w.streak; s != nil {
		at := s.at.Load()
		late, s.seen = s.seen >= 0 && at-s.seen < minProgress, at
	} else {
		late, w.suspect = w.suspect && w.Exposed(), w.Exposed()
	}
	if late {
		w.Spread()
	}
}

// finished returns how many records of the streak are finished.
func (w *Work[T]) finished() int {
	if w.streak == nil {
		return 0
	}
	return int(w.streak.at.Load())
}

// Ready reports whether Begin or Take would return something.
func (w *Work[T]) Ready() bool { return w.Work.Ready() || w.mayBegin() }

// Len returns the number of records that the frontier has not passed yet.
func (w *Work[T]) Len() int { return w.Work.Len() + w.buffered - w.finished() }

// Unblocked returns the number of records that wait only for a worker, or for their turn in a streak. The records
// of one key run one by one, so a hot key counts for only a few.
func (w *Work[T]) Unblocked() int {
	const mostOfOneKey = 16
	return min(w.NumFree(), mostOfOneKey*w.Runnable()) + w.buffered - w.finished()
}

// Bytes returns the size of the records in memory. A streak counts in full until it ends.
func (w *Work[T]) Bytes() int { return w.Work.Bytes() + w.bytes }

// Frontier returns the position that may be committed. It follows a streak record by record.
func (w *Work[T]) Frontier() machine.Position {
	if n := w.finished(); n > 0 {
		_, _, next := w.shared.Describe(&w.streak.items[n-1])
		return next
	}
	return w.Work.Frontier()
}

// BufferStart is machine.Work.BufferStart, and follows a streak too.
func (w *Work[T]) BufferStart() machine.Position {
	if w.streak != nil {
		return w.Frontier()
	}
	return w.Work.BufferStart()
}

// HasStreaks reports whether a streak runs or waits. No record may be set aside then, and Add keeps none for a streak while
// one is set aside.
func (w *Work[T]) HasStreaks() bool { return w.buffered > 0 }

// Pass is machine.Work.Pass.
func (w *Work[T]) Pass(to machine.Position) {
	if w.buffered == 0 {
		w.Work.Pass(to)
	}
}

// Drain is machine.Work.Drain. A streak ends with its current record.
func (w *Work[T]) Drain() {
	w.Spread()
	w.Work.Drain()
}

// Restart is machine.Work.Restart. A streak ends with its current record.
func (w *Work[T]) Restart() {
	w.Spread()
	w.Work.Restart()
}
