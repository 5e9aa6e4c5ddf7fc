package consumer

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/streak"
)

// This file is the fast path of Run for quick handlers; packages streak and dispatch have its decisions. The caller
// holds e.mu, unless a comment says otherwise.

// runStreak calls the handler for the records of a streak, until one fails or no more may start. It leaves the last
// record in j, also if the handler does not return. No lock is held.
func (e *engine) runStreak(ctx context.Context, records *streak.Streak[Record], j *job) error {
	defer e.endStreak(records, j)
	handle, live := e.each, e.live
	ownership := trackerOf(j).Ownership
	uncredited := 0 // earlier successes; the caller counts that of the last record
	defer func() { e.c.retrier.Credit(j.Record.Topic, uncredited) }()
	for {
		if err := handle(ctx, *records.Item()); err != nil {
			return err
		}
		// These contexts end without e.mu. Each other reason to stop cuts the streak.
		ended := ctx.Err() != nil || live.Err() != nil || ownership.Err() != nil
		if ended || !records.Next() {
			return nil
		}
		uncredited++
		if uncredited == creditEvery {
			e.c.retrier.Credit(j.Record.Topic, uncredited)
			uncredited = 0
		}
	}
}

// endStreak puts the last record of a streak into j. No lock is held.
func (e *engine) endStreak(records *streak.Streak[Record], j *job) {
	if records.Item().Offset != j.Offset {
		e.c.retrier.Succeeded()
	}
	j.Record, j.Offset = *records.Item(), records.Item().Offset
}

// watchStreaks makes sure that checkStreaks runs soon.
func (e *engine) watchStreaks() {
	if !e.streakTimerSet {
		e.streakTimerSet = true
		resetTimer(&e.streakTimer, streak.CheckEvery, e.checkStreaks)
	}
}

// checkStreaks gives the records behind slow calls to other workers. No lock is held.
func (e *engine) checkStreaks() {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := time.Now()
	for _, p := range e.queue.CheckStreaks() {
		p.Claim.(*runTracker).changed(now)
	}
	e.streakTimerSet = false
	e.spawn(now)
}

// cutStreaks makes each streak end with its current record.
func (e *engine) cutStreaks(now time.Time) {
	for _, p := range e.queue.Watched() {
		p.Work.Spread()
		p.Claim.(*runTracker).changed(now)
	}
}
