package consumer

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/pump"
	"github.com/ottla-kafka/ottla/consumer/internal/streak"
)

// This file is the fast path of Run for quick handlers; packages streak and dispatch have its decisions. The caller
// holds g.Mu, unless a comment says otherwise.

// streaks runs an engine's streaks, and watches over them.
type streaks struct {
	e        *engine
	shared   streak.Shared[Record]
	timer    *time.Timer // calls engine.onStreakCheck
	timerSet bool
}

// allowed reports whether streaks may begin now.
func (s *streaks) allowed() bool { return s.e.queue.Quick() && !s.e.Stopping }

// run calls the handler for the records of a streak, until one fails or no more may start. It leaves the last record in
// j, also if the handler does not return. No lock is held.
func (s *streaks) run(ctx context.Context, records *streak.Streak[Record], j *job) error {
	defer func() { j.Record, j.Offset = *records.Item(), records.Item().Offset }()
	handle := s.e.each
	live := s.e.Live
	ownership := trackerOf(j).Ownership
	for {
		if err := handle(ctx, *records.Item()); err != nil {
			return err
		}
		// These contexts end without g.Mu. Each other reason to stop cuts the streak.
		ended := ctx.Err() != nil || live.Err() != nil || ownership.Err() != nil
		if ended || !records.Next() {
			return nil
		}
	}
}

// returned ends the streak of u, if it has one, and counts its handler calls for the pace.
func (s *streaks) returned(now time.Time, u *unit, took time.Duration, meter *seam.TopicMeter) {
	calls := 1
	if u.Streak != nil {
		u.Jobs[0].Seq, calls = u.Streak.End()
		u.Streak = nil
		trackerOf(&u.Jobs[0]).changed(now)
	}
	s.e.queue.NotePace(calls, took)
	countCalls(meter, calls, took)
}

func countCalls(meter *seam.TopicMeter, calls int, took time.Duration) {
	meter.HandlerCalls.Add(int64(calls))
	meter.HandlerNanos.Add(int64(took))
}

func (s *streaks) setTimer() {
	switch {
	case s.timerSet || s.e.Stopping:
		return
	case s.timer == nil:
		s.timer = time.AfterFunc(streak.CheckEvery, s.e.onStreakCheck)
	default:
		s.timer.Reset(streak.CheckEvery)
	}
	s.timerSet = true
}

// check gives the records behind slow calls to other workers, and the reader back to the pump if no worker uses it.
func (s *streaks) check(now time.Time) {
	for _, p := range s.e.queue.CheckStreaks() {
		p.Claim.(*runTracker).changed(now)
	}
	s.e.borrowed.endIfUnused()
	s.timerSet = false
	if s.e.borrowed.on {
		s.setTimer()
	}
}

// cutAll makes each streak end with its current record.
func (s *streaks) cutAll(now time.Time) {
	for _, p := range s.e.queue.Watched() {
		p.Work.Spread()
		p.Claim.(*runTracker).changed(now)
	}
	s.e.borrowed.end()
}

// borrowedReader lends the reader to the workers. Handlers may be so quick that waking a worker costs more than they do. Then the
// pump sleeps, and one goroutine decodes and handles the records in turn.
type borrowedReader struct {
	e        *engine
	on       bool       // workers may use the reader
	reading  bool       // a worker is using it
	used     bool       // a worker has used it since the last check
	returned chan error // capacity 1: gives the reader back to the pump, with the error that a worker got from it
}

// pays reports whether workers should read for themselves. Interceptors stay in the goroutine that called Run.
func (br *borrowedReader) pays() bool {
	e := br.e
	return e.running > 0 && e.queue.Instant() && !e.Stopping && len(e.c.cfg.Interceptors) == 0
}

// end gives a lent reader back to the pump, at once or when the worker has finished reading.
func (br *borrowedReader) end() {
	if br.on && !br.reading {
		br.returned <- nil
	}
	br.on = false
}

func (br *borrowedReader) endIfUnused() {
	if !br.used {
		br.end()
	}
	br.used = false
}

// read offers about Chunk records. more is false if the reader has run dry, or has something else than records
// for the pump. No lock is held.
func (br *borrowedReader) read() (more bool, err error) {
	e := br.e
	most, _ := e.BufferLimits()
	for n := 0; n < min(pump.Chunk, most); {
		rd, failed, err := e.c.reader.Next(e.Live, false)
		if rd == nil {
			e.c.reader.PutBack(failed)
			return false, err
		}
		n += max(e.Offer(rd, most), 1)
	}
	return true, nil
}
