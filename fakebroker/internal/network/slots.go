package network

import (
	"sync/atomic"
	"time"
)

// slots implements Kafka's request channel and handler pool. free holds the unused handler slots, and queue counts the
// requests that wait for one. If the queue is full, a connection blocks without reading further frames.
//
// A handler that has held its slot for stuckAfter, for example on a hung disk, may lose it to a waiting request. A hung
// disk therefore blocks only the connections that use its partitions.
type slots struct {
	queue chan struct{}
	free  chan int
	since []atomic.Int64 // per slot: when it was taken, in Unix ns; 0 if free
}

// stuckAfter is how long a handler may run before another request may take its slot.
const stuckAfter = time.Second

// A slot is a handler's hold on one entry of slots. It is valid while slots.since[index] equals since.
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

// acquire takes a handler slot and returns how long it waited. It returns false if stop is closed first.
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

// takeOver takes the slot of a stuck handler. If there is none, it returns when to check again.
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

// release frees a slot, unless another request has taken it over.
func (s *slots) release(mine slot) {
	if s.since[mine.index].CompareAndSwap(mine.since, 0) {
		s.free <- mine.index
	}
}

// Queued returns how many requests wait for a handler.
func (s *SocketServer) Queued() int { return len(s.slots.queue) }
