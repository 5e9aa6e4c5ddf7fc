package door

import (
	"context"
	"fmt"
	"slices"
	"sync"
)

// Budget is an accountant for memory: bytes are acquired before they are allocated and released when they are
// given up. Waiters are served in the order in which they came, so that a large request is not starved by small
// ones. A request for more than the whole limit is granted when nothing else is held, because it could never be
// granted otherwise.
//
// Fetched records are often given up only after their handlers have sent something. So fetching leaves a quarter of the limit to
// others, and they get that quarter without waiting for it.
type Budget struct {
	whole *Budget // of ForFetching, which has no other field set

	mu      sync.Mutex
	limit   int64 // <= 0: no limit
	used    int64
	fetched int64 // of used
	waiters []*budgetWaiter
}

type budgetWaiter struct {
	n        int64
	fetching bool
	ready    chan struct{} // closed when granted
}

// NewBudget makes an accountant for limit bytes; zero or less means without limit.
func NewBudget(limit int64) *Budget { return &Budget{limit: limit} }

// ForFetching returns the same budget for fetched records. Release bytes where they were acquired.
func (b *Budget) ForFetching() *Budget {
	whole, _ := b.account()
	return &Budget{whole: whole}
}

// account is the budget that keeps the numbers.
func (b *Budget) account() (whole *Budget, fetching bool) {
	if b.whole != nil {
		return b.whole, true
	}
	return b, false
}

// TryAcquire takes n bytes if that is possible without waiting.
func (b *Budget) TryAcquire(n int64) bool {
	b, fetching := b.account()
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.take(n, fetching, b.waiters)
}

// Acquire takes n bytes, waiting for others to release theirs until ctx ends. The error then wraps
// context.Cause(ctx) and says how much is held. A ctx that has ended already takes nothing.
func (b *Budget) Acquire(ctx context.Context, n int64) error {
	b, fetching := b.account()
	b.mu.Lock()
	if cause := context.Cause(ctx); cause != nil {
		defer b.mu.Unlock()
		return b.refusal(n, cause)
	}
	if b.take(n, fetching, b.waiters) {
		b.mu.Unlock()
		return nil
	}
	w := &budgetWaiter{n: n, fetching: fetching, ready: make(chan struct{})}
	b.waiters = append(b.waiters, w)
	b.mu.Unlock()
	select {
	case <-w.ready:
		return nil
	case <-ctx.Done():
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for i, other := range b.waiters {
		if other == w {
			b.waiters = append(b.waiters[:i], b.waiters[i+1:]...)
			b.grant() // the one behind may fit
			return b.refusal(n, context.Cause(ctx))
		}
	}
	return nil // granted at the same moment
}

// refusal says what an acquisition that ended was about. The lock is held.
func (b *Budget) refusal(n int64, cause error) error {
	return fmt.Errorf("memory budget: %d of %d bytes are held, %d more were wanted: %w", b.used, b.limit, n, cause)
}

// Charge takes n bytes without asking, beyond the limit if need be: for memory that is needed to go on at all
// (a batch larger than was asked for). Whoever comes next waits the longer.
func (b *Budget) Charge(n int64) {
	b, fetching := b.account()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.add(n, fetching)
}

// Limit is the most that may be held; zero or less means no limit.
func (b *Budget) Limit() int64 {
	b, _ = b.account()
	return b.limit
}

// Release gives n bytes back.
func (b *Budget) Release(n int64) {
	b, fetching := b.account()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.add(-n, fetching)
	if short := min(b.fetched, b.used-b.fetched); short < 0 {
		panic(fmt.Sprintf("client: memory budget released %d bytes more than were acquired", -short))
	}
	b.grant()
}

// Used tells how many bytes are held, and the limit.
func (b *Budget) Used() (used, limit int64) {
	b, _ = b.account()
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used, b.limit
}

func (b *Budget) add(n int64, fetching bool) {
	if b.used += n; fetching {
		b.fetched += n
	}
}

// take grants a request if it may have its turn while those in front of it wait.
func (b *Budget) take(n int64, fetching bool, front []*budgetWaiter) bool {
	fits, others := b.used+n <= b.limit || b.used == 0, b.used-b.fetched
	var ok bool
	switch {
	case b.limit <= 0:
		ok = true
	case fetching:
		ok = len(front) == 0 && fits && b.leavesRoom(n)
	case others == 0 || others+n <= b.limit/4:
		ok = !slices.ContainsFunc(front, func(w *budgetWaiter) bool { return !w.fetching })
	default: // a fetch that waits for other fetches does not hold up the line
		ok = fits && !slices.ContainsFunc(front, func(w *budgetWaiter) bool { return !w.fetching || b.leavesRoom(w.n) })
	}
	if ok {
		b.add(n, fetching)
	}
	return ok
}

// leavesRoom tells whether fetching stays within its part with n more bytes.
func (b *Budget) leavesRoom(n int64) bool { return b.fetched == 0 || b.fetched+n <= b.limit-b.limit/4 }

func (b *Budget) grant() {
	front := b.waiters[:0]
	for i, w := range b.waiters {
		if b.take(w.n, w.fetching, front) {
			close(w.ready)
		} else if front = append(front, w); !w.fetching { // nobody passes it
			front = append(front, b.waiters[i+1:]...)
			break
		}
	}
	b.waiters = front
}
