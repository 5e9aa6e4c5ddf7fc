package txn

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/txn/internal/machine"
)

// A session that has ended blocks work only while the program still calls it. The program may instead have made a new
// session, even with another id, and never close the old one. So the wait follows the failed calls, not the state.

// listedFor is how long a failed call keeps its session in the client's waits. That is long enough for a scrape of the
// metrics, and shorter than the 90 s after which a single wait fires an alert of promkafka.
const listedFor = time.Minute

// failedCalls is the latest run of calls that have failed because the session has ended.
type failedCalls struct{ first, last time.Time }

func (f *failedCalls) add(now time.Time) {
	if !f.recent(now) {
		f.first = now
	}
	f.last = now
}

func (f *failedCalls) recent(now time.Time) bool { return now.Sub(f.last) < listedFor }

// noteResult returns the result of a call unchanged. It records the call if that has failed because the session has ended.
func (s *Session) noteResult(err error) error {
	if errors.Is(err, ErrFenced) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.failedCalls.add(time.Now())
	}
	return err
}

// waits returns the wait of a session that has ended and is still in use.
func (s *Session) waits() []client.Wait {
	s.mu.Lock()
	over, calls := s.isIn(machine.Over), s.failedCalls
	s.mu.Unlock()
	if !over || !calls.recent(time.Now()) {
		return nil
	}

	w := transactionWait(s.cfg.ID)
	w.Since = calls.first
	w.Cause = "session-ended"
	w.Err = s.whyEnded("transaction")
	w.Hint = "every call on this session fails; restart the program, or close the session and make a new one"
	return []client.Wait{w}
}

// newestSession is when a client has last got a session.
type newestSession struct{ atomic.Pointer[time.Time] }

// timeToReplace is how long a program may take to close or replace a session on which a call has failed.
const timeToReplace = 3 * time.Second

// needsRestart returns an error if the program has no other session than one that has ended. Unlike the wait, that
// lasts: the next call may be an hour away, and would fail too.
func (s *Session) needsRestart() error {
	s.mu.Lock()
	over, calls := s.isIn(machine.Over), s.failedCalls
	s.mu.Unlock()
	failsForLong := !calls.first.IsZero() && time.Since(calls.first) >= timeToReplace
	if !over || s.closing.Load() || !failsForLong {
		return nil
	}
	if newest := seam.SharedOf[newestSession](s.cl).Load(); newest != nil && !newest.Before(calls.last) {
		return nil
	}
	return fmt.Errorf("every call fails on the session %s: %w", s.cfg.ID, s.whyEnded("transaction"))
}
