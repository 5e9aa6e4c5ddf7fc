package core

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
)

// Budget limits memory use. Callers acquire bytes before they allocate them, and release them afterwards. Waiters are
// served in order, so small requests cannot starve a large one. A request above the whole limit is granted when nothing
// else is held, or it would wait for ever.
//
// Fetched records are often released only after their handlers have produced something. To prevent a deadlock, fetching
// may use only three quarters of the limit, and other callers get their quarter without waiting for fetches.
//
// A derived budget is one that the program has not asked for, so it must stop nothing that would work without it. Only
// fetching uses it, and Grow and ExcludeHeld add to the share of fetching.
type Budget struct {
	whole *Budget // set in the result of ForFetching, which has no other field set

	derived  bool
	resident atomic.Int64

	mu      sync.Mutex
	limit   int64 // <= 0: no limit
	used    int64
	fetched int64 // the part of used that fetching holds
	fetches int64 // how often fetching has acquired bytes
	grown   int64 // see Grow
	stuck   int64 // the part of fetched that does not count; see ExcludeHeld
	waiters []*budgetWaiter
}

type budgetWaiter struct {
	n        int64
	fetching bool
	ready    chan struct{} // closed when granted
}

// NewBudget returns a budget of limit bytes. Zero or less means no limit.
func NewBudget(limit int64) *Budget { return &Budget{limit: limit} }

// NewDerivedBudget returns a derived budget of limit bytes.
func NewDerivedBudget(limit int64) *Budget { return &Budget{limit: limit, derived: true} }

// Derived reports whether the budget is from NewDerivedBudget.
func (b *Budget) Derived() bool {
	b, _ = b.account()
	return b.derived
}

// Grow lets fetching hold n more bytes of a derived budget. A negative n takes that back.
func (b *Budget) Grow(n int64) {
	b, _ = b.account()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.grown += n
	b.grant()
}

// ExcludeHeld makes a derived budget ignore the bytes that fetching holds now, until they are released. Call it when
// they are stuck, as behind records that wait for a retry. Any other budget stays as it is.
func (b *Budget) ExcludeHeld() {
	b, _ = b.account()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.derived {
		b.stuck = b.fetched
		b.grant()
	}
}

// ForFetching returns a view of the budget for fetched records. Release bytes on the view on which they were acquired.
func (b *Budget) ForFetching() *Budget {
	whole, _ := b.account()
	return &Budget{whole: whole}
}

// account returns the budget that holds the counters, and whether b is its view for fetching.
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
		return b.waitError(n, cause)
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
			b.grant() // the next waiter may fit
			return b.waitError(n, context.Cause(ctx))
		}
	}
	return nil // granted at the same moment
}

// waitError returns the error of an Acquire whose context ended. The caller holds b.mu.
func (b *Budget) waitError(n int64, cause error) error {
	return fmt.Errorf("memory budget: %d of %d bytes are held, %d more were wanted: %w", b.used, b.limit, n, cause)
}

// Charge takes n bytes at once, even above the limit. It is for memory without which there is no progress, such as a
// batch that is larger than the fetch size. Later callers wait longer.
func (b *Budget) Charge(n int64) {
	b, fetching := b.account()
	b.mu.Lock()
	defer b.mu.Unlock()
	b.add(n, fetching)
}

// Limit is the limit with which the budget was created; zero or less means no limit.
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
	b.stuck = min(b.stuck, b.fetched)
	if short := min(b.fetched, b.used-b.fetched); short < 0 {
		panic(fmt.Sprintf("client: memory budget released %d bytes more than were acquired", -short))
	}
	b.grant()
}

// Used returns how many bytes are held, and the limit with all that was added to it.
func (b *Budget) Used() (used, limit int64) {
	b, _ = b.account()
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.used, b.limit + b.added()
}

// Fetches returns how often fetching has acquired bytes. While it grows, a fetch that waits will get its turn.
func (b *Budget) Fetches() int64 {
	b, _ = b.account()
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.fetches
}

// Resident returns the counter in which consumers add up what their records really take, with decompressed batches and
// headers. They decide by it when to take no more of a backlog. It delays no call of Acquire.
func (b *Budget) Resident() *atomic.Int64 {
	b, _ = b.account()
	return &b.resident
}

// added returns what a derived budget allows beyond its limit. The caller holds b.mu.
func (b *Budget) added() int64 { return b.grown + b.stuck }

func (b *Budget) add(n int64, fetching bool) {
	b.used += n
	if fetching {
		b.fetched += n
	}
}

// take acquires n bytes if they fit and the request may overtake the waiters in ahead.
func (b *Budget) take(n int64, fetching bool, ahead []*budgetWaiter) bool {
	fits, others := b.used+n <= b.limit+b.added() || b.used == 0, b.used-b.fetched
	var ok bool
	switch {
	case b.limit <= 0:
		ok = true
	case fetching:
		ok = len(ahead) == 0 && fits && b.withinFetchShare(n)
	case others == 0 || others+n <= b.limit/4:
		ok = !slices.ContainsFunc(ahead, func(w *budgetWaiter) bool { return !w.fetching })
	default: // may overtake a fetch that waits only for other fetches
		ok = fits && !slices.ContainsFunc(ahead, func(w *budgetWaiter) bool { return !w.fetching || b.withinFetchShare(w.n) })
	}
	if ok {
		b.add(n, fetching)
	}
	if ok && fetching {
		b.fetches++
	}
	return ok
}

// withinFetchShare reports whether fetching stays within its three quarters with n more bytes.
func (b *Budget) withinFetchShare(n int64) bool {
	return b.fetched == 0 || b.fetched+n <= b.limit-b.limit/4+b.added()
}

func (b *Budget) grant() {
	ahead := b.waiters[:0]
	for i, w := range b.waiters {
		if b.take(w.n, w.fetching, ahead) {
			close(w.ready)
			continue
		}
		ahead = append(ahead, w)
		if !w.fetching { // no later waiter may overtake it
			ahead = append(ahead, b.waiters[i+1:]...)
			break
		}
	}
	b.waiters = ahead
}
