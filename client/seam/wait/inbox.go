package wait

import (
	"context"
	"sync"
)

// An Inbox is a queue of calls that one goroutine, its owner, makes in order. Any goroutine may call Post and Close.
// The zero value is ready.
//
// An Inbox has no limit of its own, so its senders must bound what they post.
type Inbox struct {
	mu     sync.Mutex
	calls  []func()
	closed bool
	wake   context.CancelFunc // ends the last context of Waiting
}

// Post queues a call. It does not block. After Close it drops the call, and returns false.
func (b *Inbox) Post(call func()) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return false
	}
	b.calls = append(b.calls, call)
	b.wakeOwner()
	return true
}

// Close refuses further calls. The next Drain still makes those that are queued.
func (b *Inbox) Close() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	b.wakeOwner()
}

// Drain makes the calls that are queued. Calls that are posted meanwhile wait for the next Drain. It returns false if
// the inbox is closed and no call is left.
func (b *Inbox) Drain() (open bool) {
	b.mu.Lock()
	calls := b.calls
	b.calls = nil
	open = !b.closed
	b.mu.Unlock()
	for _, call := range calls {
		call()
	}
	return open
}

// Waiting returns a context that ends with ctx, or as soon as a call is queued or the inbox is closed. The owner passes
// it to whatever it waits in between two calls of Drain, and then cancels it.
func (b *Inbox) Waiting(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.wake = cancel
	if len(b.calls) > 0 || b.closed {
		b.wakeOwner()
	}
	return ctx, cancel
}

// wakeOwner ends the owner's wait. b.mu is held.
func (b *Inbox) wakeOwner() {
	if b.wake != nil {
		b.wake()
		b.wake = nil
	}
}
