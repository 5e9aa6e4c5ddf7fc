package retrier

import (
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
)

// Set has the retriers of the calls that read from one consumer. One call may begin while another is still ending. The
// zero value is empty. It is safe for concurrent use.
type Set struct {
	mu   sync.Mutex
	list []*Retrier
}

// Add adds r, until remove is called.
func (s *Set) Add(r *Retrier) (remove func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.list = append(s.list, r)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.list = slices.DeleteFunc(s.list, func(other *Retrier) bool { return other == r })
	}
}

// Any reports whether records go to a handler whose errors are retried.
func (s *Set) Any() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.list) > 0
}

// Obstacles returns those of all retriers.
func (s *Set) Obstacles() (list []progress.Obstacle) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.list {
		list = append(list, r.Obstacles()...)
	}
	return list
}

// LastFailure returns the last error of a handler, other than an outage. until is when it came, or when the longest
// backoff ends. It is zero if no handler has failed.
func (s *Set) LastFailure() (until time.Time, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.list {
		if f := r.last.Load(); f != nil && f.until.After(until) {
			until, err = f.until, f.err
		}
	}
	return until, err
}

// DropStale ends the outages for which no record waits any more.
func (s *Set) DropStale(now time.Time) {
	s.mu.Lock()
	list := slices.Clone(s.list)
	s.mu.Unlock()
	for _, r := range list {
		r.gate.dropStale(now)
	}
}

// Delays reports whether a partition waits for the RetryAfter of a pipe's handler.
func (s *Set) Delays(tp client.TopicPartition) bool {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.list, func(r *Retrier) bool { return r.delays.has(now, tp) })
}
