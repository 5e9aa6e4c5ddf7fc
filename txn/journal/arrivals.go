package journal

import (
	"context"
	"maps"
	"sync"

	"github.com/ottla-kafka/ottla/client/seam/wait"
)

// arrivals are the rows that this process has committed as a guest. A row is in Kafka once it is deleted, so one query
// for each member serves all calls that wait.
type arrivals struct {
	mu    sync.Mutex
	last  map[int]int64           // the highest row in each member, until it is gone
	waits map[chan struct{}]place // closed when that row is gone
}

// add notes a committed row.
func (a *arrivals) add(p place) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.last[p.member] = max(a.last[p.member], p.n)
}

func (a *arrivals) watch(p place) (sent chan struct{}, stop func()) {
	a.mu.Lock()
	defer a.mu.Unlock()
	sent = make(chan struct{})
	a.waits[sent] = p
	a.last[p.member] = max(a.last[p.member], p.n) // it may be gone already, and the call must still be told
	return sent, func() {
		a.mu.Lock()
		defer a.mu.Unlock()
		delete(a.waits, sent)
	}
}

// list returns copies. A query says nothing of a row that is committed after its start.
func (a *arrivals) list() (last map[int]int64, waits map[chan struct{}]place) {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.last), maps.Clone(a.waits)
}

// found notes a member's first row, or 0, from a query that began after list. It reports whether a wait has ended.
func (a *arrivals) found(last place, waits map[chan struct{}]place, first int64) (progress bool) {
	gone := func(p place) bool { return p.member == last.member && (first == 0 || first > p.n) }
	a.mu.Lock()
	defer a.mu.Unlock()
	for sent, p := range waits {
		if gone(p) {
			delete(a.waits, sent)
			close(sent)
			progress = true
		}
	}

	for _, p := range a.waits {
		if p.member == last.member {
			return progress
		}
	}
	if gone(last) && a.last[last.member] == last.n {
		delete(a.last, last.member)
	}
	return progress
}

func (a *arrivals) idle() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.last) == 0
}

// awaitArrival waits until a guest's row is in Kafka.
func (j *Journal) awaitArrival(ctx context.Context, p place) error {
	sent, stop := j.arrivals.watch(p)
	defer stop()
	poke(j.arrivalsDue)
	select {
	case <-sent:
		return nil
	case <-ctx.Done():
	}
	s := j.hosted.Load()
	if s == nil || s.life.Err() != nil {
		s = j.current()
	}
	return s.pending(context.Cause(ctx))
}

// firstArrivalPoll is the round of polls at which a row can be in Kafka.
const firstArrivalPoll = 4

// watchArrivals polls often while a call or Close waits, and otherwise only to forget the rows that are gone.
func (j *Journal) watchArrivals() {
	for round := firstArrivalPoll; j.life.Err() == nil; round++ {
		last, waits := j.arrivals.list()
		for number, n := range last {
			first, err := j.db.first(j.life, j.name, number)
			if !j.failed("look for sent rows", err) && j.arrivals.found(place{number, n}, waits, first) {
				round = firstArrivalPoll
			}
		}

		pause := polls.Exact(round)
		if len(waits) > 0 || j.closing() {
			_ = wait.Sleep(j.life, pause)
			continue
		}
		round = firstArrivalPoll
		sleepUntilDue(j.life, j.arrivalsDue, 0, j.cfg.step())
	}
}
