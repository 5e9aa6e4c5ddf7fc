package journal

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
)

// status is how sending goes, as this process knows it.
type status struct {
	mu      sync.Mutex
	failure error         // keeps this process from sending; nil once it has made progress
	held    error         // why this process holds rows, as the sender
	moved   time.Time     // when it last made progress, or first asked for the lease; zero while another process sends
	vain    int           // terms that have ended since its last progress
	left    time.Time     // when the latest term ended
	query   time.Duration // the moving average of small queries, with their waits for the pool
	other   lease         // of another process, at the latest look; zero if there is none
}

func (s *status) saw(now time.Time, l lease, isOthers bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.other = lease{}
	if isOthers {
		s.other = l
		s.leave(now)
	}
}

// leave ends the term, if there is one. The caller holds s.mu.
func (s *status) leave(now time.Time) {
	if !s.moved.IsZero() {
		s.vain, s.left = s.vain+1, now
	}
	s.moved = time.Time{}
}

// standBy notes that this process need not send.
func (s *status) standBy(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failure, s.held = nil, nil
	s.leave(now)
}

func (s *status) progressed(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failure, s.other = nil, lease{}
	s.moved, s.vain = now, 0
}

func (s *status) fail(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failure = err
}

func (s *status) setHeld(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held = err
}

// mayTake reports whether this process may replace a sender that yields. It waits longer after each term that it has
// lost. So the others get their turn, and slow brokers cannot keep all processes from finishing a transaction.
func (s *status) mayTake(now time.Time, lease time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return now.Sub(s.left) >= backoff.Exponential{First: 3 * lease, Most: 24 * lease}.Exact(max(s.vain, 1))
}

// stalled reports whether the sender has made no progress for long, and whether it has met an error meanwhile.
func (s *status) stalled(now time.Time, long time.Duration) (isStalled, hasFailed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.moved.IsZero() {
		s.moved = now
	}
	return now.Sub(s.moved) >= long, s.failure != nil
}

// troubles returns the fields of those names, and what the sender reports if that is another process.
func (s *status) troubles() (failure, held, senders error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.other.trouble != "" {
		senders = fmt.Errorf("the sender, %s, reports: %s", processOf(s.other.holder), s.other.trouble)
	}
	return s.failure, s.held, senders
}

// slowQuery is the average above which a sender asks for a successor. The rows of all processes wait for several of
// its queries, and those queue with the program's own.
const slowQuery = 100 * time.Millisecond

var errBusyPool = errors.New("the sender's queries are slow, or wait for a free connection of the pool; " +
	"a process with quicker ones takes over if there is one")

// timed limits the weight of a query, so that one slow query replaces no sender.
func (s *status) timed(took time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.query += (min(took, 4*slowQuery) - s.query) / 5
}

func (s *status) isSlowerThan(limit time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.query > limit
}
