package wait

import (
	"context"
	"sync"
)

// A Signal wakes all goroutines that wait for a change. It is like a sync.Cond that works with contexts and select.
// The zero value is ready, and safe for concurrent use.
type Signal struct {
	mu   sync.Mutex
	next chan struct{} // closed by Notify; nil until a goroutine needs it
}

// Notify wakes the goroutines that wait. Call it after the change. It does not block.
func (s *Signal) Notify() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next != nil {
		close(s.next)
		s.next = nil
	}
}

// Next returns a channel that the next Notify closes. Call it before you read the state, or under the state's lock.
// Otherwise you can miss a change.
func (s *Signal) Next() <-chan struct{} {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.next == nil {
		s.next = make(chan struct{})
	}
	return s.next
}

// Wait waits for the next Notify, and returns the cause if ctx ends first. The caller holds the state's lock. Wait
// releases it, and locks it again before it returns.
func (s *Signal) Wait(ctx context.Context, held sync.Locker) error {
	next := s.Next()
	held.Unlock()
	defer held.Lock()
	select {
	case <-next:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
