package journal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
)

// A call learns that Kafka has its records from the sender, if that is in the same process. Otherwise it sees its rows
// go. That proves nothing if the database may have gone back, or if an operator may have deleted a held row. Only a
// receipt does then. MySQL cannot tell that it has gone back, so there the sender leaves a proof for a while.

// arrivals are the calls that wait for Kafka.
type arrivals struct {
	due, doubtsDue chan struct{} // wake watchArrivals, and settleDoubts

	mu    sync.Mutex
	calls map[sending.ID]*arrival // by each of its rows
}

// arrival is one waiting call. Its rows go together, but a savepoint may have taken any of them back.
type arrival struct {
	ids   []sending.ID
	began time.Time     // before its commit
	over  chan struct{} // closed when err is set

	// These are under arrivals.mu.
	era     string // in which the database has last had its rows
	held    string // the latest reason that they were held for
	inDoubt bool   // they are gone, and only a receipt can tell why
	err     error
}

var errNoReceipt = fmt.Errorf("%w: the rows of the call are gone, and no receipt was found for them; "+
	"the database may have gone back, or someone has deleted them", ErrOutcomeUnknown)

func newArrivals() arrivals {
	return arrivals{due: make(chan struct{}, 1), doubtsDue: make(chan struct{}, 1), calls: map[sending.ID]*arrival{}}
}

func (s *arrivals) add(a *arrival) {
	a.over = make(chan struct{})
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range a.ids {
		s.calls[id] = a
	}
	poke(s.due)
	if a.inDoubt {
		poke(s.doubtsDue)
	}
}

// finish ends a wait, unless it has ended. The caller holds s.mu.
func (s *arrivals) finish(a *arrival, err error) {
	if s.calls[a.ids[0]] != a {
		return
	}
	for _, id := range a.ids {
		delete(s.calls, id)
	}
	a.err = err
	close(a.over)
}

// sent notes rows that a receipt names.
func (s *arrivals) sent(ids []sending.ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, id := range ids {
		if a := s.calls[id]; a != nil {
			s.finish(a, nil)
		}
	}
}

// list returns the calls that are in doubt, or the others.
func (s *arrivals) list(inDoubt bool) (all []*arrival) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, a := range s.calls {
		if id == a.ids[0] && a.inDoubt == inDoubt {
			all = append(all, a)
		}
	}
	return all
}

// saw notes which rows of the calls a snapshot has, and reports whether any call has none left.
func (s *arrivals) saw(calls []*arrival, left map[sending.ID]string, era string) (anyGone bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, a := range calls {
		at := slices.IndexFunc(a.ids, func(id sending.ID) bool { _, has := left[id]; return has })
		isSent := slices.ContainsFunc(a.ids, func(id sending.ID) bool { return left[id] == sentProof })
		switch {
		case isSent:
			s.finish(a, nil)
		case at >= 0:
			a.era, a.held = era, left[a.ids[at]]
		case a.era == era && era != noEra && a.held == "":
			s.finish(a, nil)
		default:
			a.inDoubt = true
			poke(s.doubtsDue)
		}
		anyGone = anyGone || isSent || at < 0
	}
	return anyGone
}

// giveUp ends a wait for cause, and returns the call's result. trouble may be nil.
func (s *arrivals) giveUp(a *arrival, cause, trouble error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a.held != "" {
		trouble = errors.New("its rows are held: " + a.held)
	}
	switch {
	case a.inDoubt:
		s.finish(a, errNoReceipt)
	case trouble != nil: // as text, so that no error of another call can make a program repeat this one
		s.finish(a, fmt.Errorf("%w: %w; %v", ErrPending, cause, trouble))
	default:
		s.finish(a, fmt.Errorf("%w: %w", ErrPending, cause))
	}
	return a.err
}

// await waits until Kafka has the records of a call.
func (j *Journal) await(ctx context.Context, a *arrival) error {
	j.arrivals.add(a)
	poke(j.rowsDue)
	select {
	case <-a.over:
		return a.err
	case <-ctx.Done():
		return j.arrivals.giveUp(a, context.Cause(ctx), j.trouble())
	}
}

// watchArrivals makes one query for all waiting calls.
func (j *Journal) watchArrivals() {
	for pause := sending.MinPoll; j.life.Err() == nil; pause = min(pause*5/4, sending.MaxPoll) {
		if j.sends.Load() { // the sender tells the calls
			pause = sending.MaxPoll
		}
		rest(j.life, pause, nil)
		calls := j.arrivals.list(false)
		if len(calls) == 0 {
			rest(j.life, time.Hour, j.arrivals.due)
			pause = sending.MinPoll
			continue
		}

		var ids []sending.ID
		for _, a := range calls {
			ids = append(ids, a.ids...)
		}
		left, era, err := j.db.left(j.life, j.name, ids)
		if !j.failed("look for sent rows", err) && j.arrivals.saw(calls, left, era) {
			pause = sending.MinPoll
		}
	}
}

// clockSkew is how far the sender's clock, which dates the receipts, may be behind. Beyond it, the result is unknown.
const clockSkew = time.Minute

// settleDoubts searches the receipts for all calls that are in doubt. It waits for new ones too, because the sender
// may have read the rows before the database lost them.
func (j *Journal) settleDoubts() {
	for j.life.Err() == nil {
		calls := j.arrivals.list(true)
		if len(calls) == 0 {
			rest(j.life, time.Hour, j.arrivals.doubtsDue)
			continue
		}
		first := slices.MinFunc(calls, func(a, b *arrival) int { return a.began.Compare(b.began) })
		ctx, cancel := context.WithTimeout(j.life, max(j.cfg.valid(), openPatience))
		_ = j.kafka.receiptsSince(ctx, first.began.Add(-clockSkew), func(r receipt) bool { // a failure finds nothing
			j.arrivals.sent(r.rows)
			return slices.ContainsFunc(calls, (*arrival).waits)
		})
		cancel()
		for _, a := range calls {
			_ = j.arrivals.giveUp(a, nil, nil)
		}
	}
}

func (a *arrival) waits() bool {
	select {
	case <-a.over:
		return false
	default:
		return true
	}
}
