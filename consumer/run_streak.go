package consumer

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/streak"
)

// This file is the fast path of Run for quick handlers; packages streak and dispatch have its decisions. The caller
// holds e.mu, unless a comment says otherwise.

// streaks runs an engine's streaks, and watches over them.
type streaks struct {
	e        *engine
	shared   streak.Shared[Record]
	timer    *time.Timer // calls check
	timerSet bool
}

// run calls the handler for the records of a streak, until one fails or no more may start. It leaves the last record in
// j, also if the handler does not return. No lock is held.
func (s *streaks) run(ctx context.Context, records *streak.Streak[Record], j *job) error {
	defer func() {
		if records.Item().Offset != j.Offset {
			s.e.c.retrier.Succeeded()
		}
		j.Record, j.Offset = *records.Item(), records.Item().Offset
	}()
	handle, live := s.e.each, s.e.live
	ownership := trackerOf(j).Ownership
	for {
		if err := handle(ctx, *records.Item()); err != nil {
			return err
		}
		// These contexts end without e.mu. Each other reason to stop cuts the streak.
		ended := ctx.Err() != nil || live.Err() != nil || ownership.Err() != nil
		if ended || !records.Next() {
			return nil
		}
	}
}

func (s *streaks) setTimer() {
	if !s.timerSet {
		s.timerSet = true
		resetTimer(&s.timer, streak.CheckEvery, s.check)
	}
}

// check gives the records behind slow calls to other workers. No lock is held.
func (s *streaks) check() {
	s.e.mu.Lock()
	defer s.e.mu.Unlock()
	now := time.Now()
	for _, p := range s.e.queue.CheckStreaks() {
		p.Claim.(*runTracker).changed(now)
	}
	s.timerSet = false
	s.e.spawn(now)
}

// cutAll makes each streak end with its current record.
func (s *streaks) cutAll(now time.Time) {
	for _, p := range s.e.queue.Watched() {
		p.Work.Spread()
		p.Claim.(*runTracker).changed(now)
	}
}
