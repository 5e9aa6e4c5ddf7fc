package dispatch

import "slices"

// Slots divides Concurrency between two queues: that of a consumer, and that of its retry topics. Each has its own
// workers, of type W, which need a slot for a call. As in one queue, a free slot goes to the topic with the fewest
// running calls.
type Slots[Topic, W comparable] struct {
	free     int
	calls    map[Topic]int
	lines    []slotLine[Topic, W] // none is empty
	arrivals uint64
}

type slotLine[Topic, W comparable] struct {
	topic   Topic
	waiters []slotWaiter[W]
}

type slotWaiter[W comparable] struct {
	worker  W
	arrival uint64
}

// NewSlots returns so many free slots.
func NewSlots[Topic, W comparable](n int) *Slots[Topic, W] {
	return &Slots[Topic, W]{free: n, calls: map[Topic]int{}}
}

// Acquire takes a slot. If it returns false, the worker waits until Release returns it.
func (s *Slots[Topic, W]) Acquire(topic Topic, worker W) bool {
	if s.free > 0 {
		s.free--
		s.calls[topic]++
		return true
	}

	i := slices.IndexFunc(s.lines, func(l slotLine[Topic, W]) bool { return l.topic == topic })
	if i < 0 {
		i = len(s.lines)
		s.lines = append(s.lines, slotLine[Topic, W]{topic: topic})
	}
	s.arrivals++
	s.lines[i].waiters = append(s.lines[i].waiters, slotWaiter[W]{worker, s.arrivals})
	return false
}

// Release gives a slot back, and returns the worker that has it now, if any.
func (s *Slots[Topic, W]) Release(topic Topic) (next W, passed bool) {
	s.calls[topic]--
	if s.calls[topic] == 0 {
		delete(s.calls, topic)
	}
	if len(s.lines) == 0 {
		s.free++
		return next, false
	}

	best := 0
	for i := range s.lines {
		if s.goesBefore(&s.lines[i], &s.lines[best]) {
			best = i
		}
	}
	s.calls[s.lines[best].topic]++
	return s.remove(best, 0), true
}

func (s *Slots[Topic, W]) goesBefore(a, b *slotLine[Topic, W]) bool {
	if s.calls[a.topic] != s.calls[b.topic] {
		return s.calls[a.topic] < s.calls[b.topic]
	}
	return a.waiters[0].arrival < b.waiters[0].arrival
}

// Cancel ends the wait of a worker. It returns false if the worker has got its slot meanwhile.
func (s *Slots[Topic, W]) Cancel(worker W) bool {
	for i, l := range s.lines {
		if at := slices.IndexFunc(l.waiters, func(w slotWaiter[W]) bool { return w.worker == worker }); at >= 0 {
			s.remove(i, at)
			return true
		}
	}
	return false
}

func (s *Slots[Topic, W]) remove(line, at int) W {
	l := &s.lines[line]
	worker := l.waiters[at].worker
	l.waiters = slices.Delete(l.waiters, at, at+1)
	if len(l.waiters) == 0 {
		s.lines = slices.Delete(s.lines, line, line+1)
	}
	return worker
}
