package consumer

import (
	"context"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/dispatch"
)

// slots drives dispatch.Slots for the two engines of a Run with retry topics. No other mutex is taken under its own.
type slots struct {
	mu    sync.Mutex
	state *dispatch.Slots[any, chan bool]
}

type caller = dispatch.Caller[any]

func newSlots(concurrency int) *slots {
	return &slots{state: dispatch.NewSlots[any, chan bool](concurrency)}
}

// acquire takes a slot for a topic. If it returns false, the slot comes through granted, which has the capacity 1.
// topics is how many the worker's queue has. That of the retry topics has none.
func (s *slots) acquire(topic caller, topics int, granted chan bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if topics > 0 {
		s.state.SeveralTopics = topics > 1
	}
	return s.state.Acquire(topic, granted)
}

func (s *slots) release(topic caller) {
	s.mu.Lock()
	next, passed := s.state.Release(topic)
	s.mu.Unlock()
	if passed {
		next <- true
	}
}

// cancel undoes an acquire that has returned false.
func (s *slots) cancel(topic caller, granted chan bool) {
	s.mu.Lock()
	waited := s.state.Cancel(granted)
	s.mu.Unlock()
	if !waited {
		<-granted
		s.release(topic)
	}
}

// awaitSlot waits until fewer than Concurrency handlers run, counting those of the retry topics. e.mu is held, except
// while it waits.
func (w *worker) awaitSlot(ctx context.Context) (got bool) {
	e := w.e
	topic := e.queue.TopicOf(&w.unit)
	w.slot = caller{Topic: topic, Failing: topic.Failing()}
	if e.slots.acquire(w.slot, e.queue.Topics(), w.wake) {
		return true
	}

	e.mu.Unlock()
	select {
	case got = <-w.wake:
	case <-ctx.Done():
	case <-e.live.Done():
	}
	if !got {
		e.slots.cancel(w.slot, w.wake)
	}
	e.mu.Lock()
	w.since = time.Now()
	return got
}
