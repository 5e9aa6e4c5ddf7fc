package driver

import (
	"errors"
	"sync"
	"time"
)

// ErrBusy is Submit's error when too many requests are waiting. Nothing was changed.
var ErrBusy = errors.New("controller: too many requests wait for it, try again")

// maxQueued limits both the inbox and the uncommitted proposals. It is above max.connections, and a connection has one
// request at a time.
const maxQueued = 16_384

// inbox is the work queue of the driver's goroutine. Posting never blocks.
type inbox struct {
	mu     sync.Mutex
	queue  []func()
	closed bool
	wake   chan struct{} // capacity 1; signals work in queue, or a change in the quorum
}

func newInbox() inbox { return inbox{wake: make(chan struct{}, 1)} }

// post adds f. After an error f will never run.
func (b *inbox) post(f func()) error {
	b.mu.Lock()
	switch {
	case b.closed:
		b.mu.Unlock()
		return ErrClosed
	case len(b.queue) >= maxQueued:
		b.mu.Unlock()
		return ErrBusy
	}
	b.queue = append(b.queue, f)
	b.mu.Unlock()
	b.poke()
	return nil
}

// poke wakes the goroutine, which then polls the quorum.
func (b *inbox) poke() {
	select {
	case b.wake <- struct{}{}:
	default:
	}
}

// take empties the inbox.
func (b *inbox) take() []func() {
	b.mu.Lock()
	defer b.mu.Unlock()
	q := b.queue
	b.queue = nil
	return q
}

// close empties the inbox and refuses everything from now on.
func (b *inbox) close() []func() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.closed = true
	q := b.queue
	b.queue = nil
	return q
}

// Load returns how many requests wait, how many batches this node has committed as the active controller, and how long that took.
func (d *Driver) Load() (waiting int, commits int64, took time.Duration) {
	d.inbox.mu.Lock()
	defer d.inbox.mu.Unlock()
	return len(d.inbox.queue), d.commits.Load(), time.Duration(d.commitTime.Load())
}
