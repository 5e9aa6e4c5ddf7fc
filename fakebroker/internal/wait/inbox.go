package wait

import (
	"errors"
	"sync"
)

// The errors of Inbox.Post.
var (
	ErrClosed = errors.New("the inbox is closed")
	ErrFull   = errors.New("the inbox is full")
)

// An Inbox is a queue of calls that one goroutine, its owner, makes in order. It is safe for concurrent use, and no
// method blocks.
type Inbox struct {
	limit int
	ready chan struct{} // capacity 1

	mu     sync.Mutex
	calls  []func()
	closed bool
}

// NewInbox returns an inbox for up to limit calls.
func NewInbox(limit int) *Inbox {
	return &Inbox{limit: limit, ready: make(chan struct{}, 1)}
}

// Post queues a call, and wakes the owner. After an error the call is never made.
func (b *Inbox) Post(call func()) error {
	err := b.add(call)
	if err == nil {
		b.Wake()
	}
	return err
}

func (b *Inbox) add(call func()) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.closed:
		return ErrClosed
	case len(b.calls) >= b.limit:
		return ErrFull
	}
	b.calls = append(b.calls, call)
	return nil
}

// Wake wakes the owner without a call.
func (b *Inbox) Wake() {
	select {
	case b.ready <- struct{}{}:
	default:
	}
}

// Ready is where the owner waits. After each receive it calls Drain.
func (b *Inbox) Ready() <-chan struct{} { return b.ready }

// Drain makes the calls that are queued. Calls that are posted meanwhile wait for the next Drain.
func (b *Inbox) Drain() {
	b.mu.Lock()
	calls := b.calls
	b.calls = nil
	b.mu.Unlock()
	for _, call := range calls {
		call()
	}
}

// Len returns the number of queued calls.
func (b *Inbox) Len() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return len(b.calls)
}

// Close refuses further calls. The next Drain still makes those that are queued.
func (b *Inbox) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
}
