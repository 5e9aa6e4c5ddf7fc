package run

import (
	"context"
	"sync"
	"time"
)

// inbox passes work to a goroutine that waits in a consumer's Poll. Its senders have a few calls for each task at most,
// which bounds it.
type inbox struct {
	mu        sync.Mutex
	calls     []func()
	interrupt context.CancelFunc
}

// post makes the owner call f soon.
func (b *inbox) post(f func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.calls = append(b.calls, f)
	if b.interrupt != nil {
		b.interrupt()
	}
}

// drain makes the posted calls.
func (b *inbox) drain() {
	b.mu.Lock()
	calls := b.calls
	b.calls = nil
	b.mu.Unlock()
	for _, f := range calls {
		f()
	}
}

// waiting returns a context that ends after d, or when a call is posted.
func (b *inbox) waiting(ctx context.Context, d time.Duration) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithTimeout(ctx, d)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.interrupt = cancel
	if len(b.calls) > 0 {
		cancel()
	}
	return ctx, cancel
}
