package network

import (
	"sync/atomic"
	"time"
)

// slots is the request channel and the handler pool in one: free holds the slots that no handler has, queue those who wait to be
// next. A connection that finds the queue full waits too, with its frame read but the next one unread.
//
// The pool bounds the work at a time. A handler that waits for a disk does none, so after a second somebody else may take over
// its slot: a disk that hangs stops the connections that ask for its partitions, and no others.
type slots struct {
	queue chan struct{}
	free  chan int
	since []atomic.Int64 // when the handler came that has a slot, in ns; 0: none
}

// stuckAfter is when a slot may be taken over.
const stuckAfter = time.Second

// slot is what a handler has: the slot is its own as long as since says the same.
type slot struct {
	index int
	since int64
}

func newSlots(handlers, queued int) *slots {
	s := &slots{queue: make(chan struct{}, queued), free: make(chan int, handlers), since: make([]atomic.Int64, handlers)}
	for i := range handlers {
		s.free <- i
	}
	return s
}

// acquire takes a handler slot at now, and says how long that took; false means stop came first.
func (s *slots) acquire(stop <-chan struct{}, now time.Time) (slot, time.Duration, bool) {
	select {
	case i := <-s.free:
		return s.taken(i, now), 0, true
	default:
	}
	since := time.Now()
	select {
	case s.queue <- struct{}{}:
	case <-stop:
		return slot{}, 0, false
	}
	defer func() { <-s.queue }()
	for {
		now := time.Now()
		mine, next, ok := s.takeOver(now)
		if ok {
			return mine, now.Sub(since), true
		}
		timer := time.NewTimer(next)
		select {
		case i := <-s.free:
			timer.Stop()
			now = time.Now()
			return s.taken(i, now), now.Sub(since), true
		case <-stop:
			timer.Stop()
			return slot{}, 0, false
		case <-timer.C:
		}
	}
}

func (s *slots) taken(i int, now time.Time) slot {
	at := now.UnixNano()
	s.since[i].Store(at)
	return slot{i, at}
}

// takeOver takes the slot of a handler that is stuck, or says when to look again.
func (s *slots) takeOver(now time.Time) (mine slot, next time.Duration, ok bool) {
	at, next := now.UnixNano(), stuckAfter
	for i := range s.since {
		since := s.since[i].Load()
		if since == 0 {
			continue // about to be free
		}
		left := stuckAfter - time.Duration(at-since)
		if left <= 0 && s.since[i].CompareAndSwap(since, at) {
			return slot{i, at}, 0, true
		}
		next = min(next, max(left, time.Millisecond))
	}
	return slot{}, next, false
}

// release gives a slot back, unless somebody has taken it over.
func (s *slots) release(mine slot) {
	if s.since[mine.index].CompareAndSwap(mine.since, 0) {
		s.free <- mine.index
	}
}

// Queued returns how many requests wait for a handler.
func (f *Front) Queued() int { return len(f.slots.queue) }
