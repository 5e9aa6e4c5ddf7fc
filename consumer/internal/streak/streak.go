package streak

import "sync/atomic"

// Streak is the records that one worker processes in a row. Its first record has started when Work.Begin returns it.
type Streak[T any] struct {
	block[T]
	work *Work[T]

	// at is the index of the record that has started, or isCut. All before it are finished. The worker and the cut
	// race for it, so they agree on the last record of the streak.
	at  atomic.Int32
	own int32 // the worker's copy of at, which the cut leaves alone

	seen int32  // at as of the last Work.Check; -1 before the first
	last int32  // once it is cut: the index of the record that had started
	seq  uint64 // once it is cut: the name of that record in machine.Work
}

const isCut = -1

// Item returns the record that has started. Only the worker may call it.
func (s *Streak[T]) Item() *T { return &s.items[s.own] }

// Next marks the current record as finished and starts the next one. It does neither, and returns false, at the end of
// the streak or if it was cut. Only the worker may call it.
func (s *Streak[T]) Next() bool {
	if int(s.own)+1 == len(s.items) || !s.at.CompareAndSwap(s.own, s.own+1) {
		return false
	}
	s.own++
	return true
}

// Started is Item for other goroutines than the worker.
func (s *Streak[T]) Started() *T {
	if at := s.at.Load(); at != isCut {
		return &s.items[at]
	}
	return &s.items[s.last]
}

// End ends the streak after its last handler call, and returns the number of its calls. The record of that call is now
// running in the Work under the name seq. The caller has to finish or retry it.
func (s *Streak[T]) End() (seq uint64, calls int) {
	if s.work.streak == s {
		s.work.cut()
	}
	s.work.shared.recycle(s.items)
	s.items = nil
	return s.seq, int(s.last) + 1
}

// block is consecutive records that are not in machine.Work.
type block[T any] struct {
	items []T
	bytes int
}
