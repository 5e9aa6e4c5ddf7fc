package journal

import (
	"fmt"
	"sync"
	"time"
)

// status is how sending goes, as this process knows it.
type status struct {
	mu      sync.Mutex
	failure error     // keeps this process from sending; nil once it has made progress
	held    error     // why this process holds rows, as the sender
	moved   time.Time // when it last made progress, or first asked for the lease; zero while another process sends
	other   lease     // of another process, at the latest look; zero if there is none
}

func (s *status) saw(l lease, isOthers bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.other = lease{}
	if isOthers {
		s.other, s.moved = l, time.Time{}
	}
}

// standBy notes that this process need not send.
func (s *status) standBy() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failure, s.held = nil, nil
	s.moved = time.Time{}
}

func (s *status) progressed(now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failure, s.other = nil, lease{}
	s.moved = now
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

// stalled returns for how long the sender has made no progress, and whether it has met an error meanwhile.
func (s *status) stalled(now time.Time) (_ time.Duration, hasFailed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.moved.IsZero() {
		s.moved = now
	}
	return now.Sub(s.moved), s.failure != nil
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
