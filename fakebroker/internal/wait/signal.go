package wait

import "sync"

// A Signal wakes all goroutines that wait for a change. It is like a sync.Cond that works with select.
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
