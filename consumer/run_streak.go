package consumer

import (
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/pump"
	"github.com/ottla-kafka/ottla/consumer/internal/streak"
)

// This file is the fast path of Run for quick handlers; package streak has its decisions. To the rest of the engine a
// streak is one handler call, and the streak's last record is the record of that call. The caller holds g.Mu, unless a
// comment says otherwise.

// streaks runs an engine's streaks, and watches over them.
type streaks struct {
	e        *engine
	pace     streak.Pace
	shared   streak.Shared[Record]
	watched  []*runTracker // claims whose work may be Exposed
	timer    *time.Timer   // calls check
	timerSet bool
}

// possible reports whether the engine can have streaks at all. Records of retry topics are due one by one. It needs no
// lock.
func (s *streaks) possible() bool { return s.e.each != nil && !s.e.delayed }

// allowed reports whether streaks may begin now. In an outage only single records test the other system.
func (s *streaks) allowed() bool {
	return s.possible() && s.pace.Quick() && !s.e.outage.On() && !s.e.Stopping
}

// run calls the handler for the records of a streak, until one fails or no more may start. It leaves the last record in
// j, also if the handler does not return. No lock is held.
func (s *streaks) run(ctx context.Context, records *streak.Streak[Record], j *job) error {
	defer func() { j.rec, j.offset = *records.Item(), records.Item().Offset }()
	handle := s.e.each
	live := s.e.Live
	ownership := j.cl.Ownership
	mark, watching := s.e.retrier.Mark(), s.e.retrier.Watching()
	for {
		if err := handle(ctx, *records.Item()); err != nil {
			return err
		}
		if watching {
			s.e.handled(mark, records.Item())
		}
		// These contexts end without g.Mu. Each other reason to stop cuts the streak.
		ended := ctx.Err() != nil || live.Err() != nil || ownership.Err() != nil
		if ended || !records.Next() {
			return nil
		}
	}
}

// returned ends the streak of u, if it has one, and counts its handler calls for the pace.
func (s *streaks) returned(u *unit, took time.Duration) {
	calls := 1
	if u.streak != nil {
		u.jobs[0].seq, calls = u.streak.End()
		u.streak = nil
		s.afterCut(u.jobs[0].cl)
	}
	if s.possible() {
		s.pace.Note(calls, took, max(len(s.e.runQueue), len(s.watched)))
	}
}

// afterCut frees the buffer of the records that a streak has finished, and queues those that it has left.
func (s *streaks) afterCut(t *runTracker) {
	if t.Active() {
		t.UpdateThrottle()
		s.e.enqueue(t)
	}
}

// watch makes sure that a slow call holds up no records of cl but those of its key.
func (s *streaks) watch(t *runTracker) {
	if !t.watched {
		t.watched = true
		s.watched = append(s.watched, t)
	}
	s.setTimer()
}

func (s *streaks) setTimer() {
	switch {
	case s.timerSet || s.e.Stopping:
		return
	case s.timer == nil:
		s.timer = time.AfterFunc(streak.CheckEvery, s.check)
	default:
		s.timer.Reset(streak.CheckEvery)
	}
	s.timerSet = true
}

// check is the timer's callback, and takes g.Mu. It gives the records behind slow calls to other workers, and the
// reader back to the pump if no worker uses it.
func (s *streaks) check() {
	e := s.e
	e.Group.Mu.Lock()
	defer e.Group.Mu.Unlock()
	if e.Stopping {
		return
	}
	s.watched = slices.DeleteFunc(s.watched, func(t *runTracker) bool {
		t.Work.Check()
		t.watched = t.Work.Exposed()
		if !t.watched {
			s.afterCut(t)
		}
		return !t.watched
	})
	e.borrowed.endIfUnused()
	s.timerSet = false
	if len(s.watched) > 0 || e.borrowed.on {
		s.setTimer()
	}
	e.spawn()
}

// cutAll makes each streak end with its current record.
func (s *streaks) cutAll() {
	for _, t := range s.watched {
		t.Work.Spread()
		s.afterCut(t)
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
	return e.running > 0 && e.streaks.pace.Instant() && e.streaks.allowed() && len(e.c.cfg.Interceptors) == 0
}

// lend lends the reader if that pays, and waits until it is back. The pump calls it, without a lock.
func (br *borrowedReader) lend() error {
	br.e.Group.Mu.Lock()
	on := br.pays()
	if on {
		br.on, br.used = true, true
		br.e.streaks.setTimer()
	}
	br.e.Group.Mu.Unlock()
	if !on {
		return nil
	}
	return <-br.returned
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

// take is engine.take for a worker that has found no records. It reads more while the reader is lent. g.Mu is held,
// except while it reads.
func (br *borrowedReader) take(u *unit) bool {
	e := br.e
	for br.on && !br.reading {
		if !br.pays() {
			br.end()
			break
		}
		br.reading, br.used = true, true
		e.fresh++ // so that the records start no other worker
		e.Group.Mu.Unlock()
		more, err := br.read()
		e.Group.Mu.Lock()
		e.fresh--
		br.reading, br.on = false, br.on && more
		if !br.on {
			br.returned <- err
		}
		if e.take(u) {
			return true
		}
	}
	return false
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
