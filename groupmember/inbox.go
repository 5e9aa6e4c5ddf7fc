package groupmember

import "sync"

// inbox is a queue of functions that one goroutine calls in order.
type inbox struct {
	mu     sync.Mutex
	list   []func()
	closed bool
	wake   chan struct{} // capacity 1
}

func (b *inbox) init() { b.wake = make(chan struct{}, 1) }

// add queues a function. After close it does nothing, and returns false.
func (b *inbox) add(f func()) bool {
	b.mu.Lock()
	if b.closed {
		b.mu.Unlock()
		return false
	}
	b.list = append(b.list, f)
	b.mu.Unlock()
	signal(b.wake)
	return true
}

// close makes serve return once the queue is empty.
func (b *inbox) close() {
	b.mu.Lock()
	b.closed = true
	b.mu.Unlock()
	signal(b.wake)
}

// serve calls the queued functions until close.
func (b *inbox) serve() {
	for {
		b.mu.Lock()
		list, closed := b.list, b.closed
		b.list = nil
		b.mu.Unlock()
		for _, f := range list {
			f()
		}
		if len(list) > 0 {
			continue
		}
		if closed {
			return
		}
		<-b.wake
	}
}

// signal sends on a channel of capacity 1 without blocking.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
