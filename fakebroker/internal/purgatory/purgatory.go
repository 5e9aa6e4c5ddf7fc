package purgatory

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

// Outcome says how an operation ended.
type Outcome uint8

// The ways an operation ends.
const (
	Satisfied Outcome = iota // Try returned true
	Expired                  // its deadline came first
	Closed                   // the purgatory was closed
)

// An Operation is one delayed request.
type Operation struct {
	// Try reports whether the wait is over. It is called by one goroutine at a time, and never after the operation has
	// ended.
	Try func() bool
	// TryKey, if set, is what Check calls instead of Try. It examines only the i-th key of Watch. Without it, an
	// operation with thousands of keys examines all of them on every change.
	TryKey func(i int) bool
	// Done runs exactly once, without any lock held.
	Done func(Outcome)

	mu    sync.Mutex
	ended bool
	timer *time.Timer

	place uint64 // arrival order; guarded by the purgatory's lock
}

// A Purgatory holds operations by key. Methods may be called from any goroutine.
//
// It is an interface so that only the callers of New compile the generic code, and not all their importers.
type Purgatory[K comparable] interface {
	// Watch completes op at once if it can, and otherwise keeps it until a Check of one of keys satisfies it or wait has
	// passed. A wait of zero or less expires at once. keys must not be changed afterwards.
	Watch(op *Operation, wait time.Duration, keys ...K)
	// Check retries every operation that waits for key, and returns how many completed.
	Check(key K) int
	// Cancel removes an operation. If it has not ended yet, Done is never called.
	Cancel(op *Operation)
	// Len returns how many operations wait.
	Len() int
	// Close ends every waiting operation with Closed, in arrival order. Later operations that would wait end with
	// Closed at once.
	Close()
}

// purgatory implements Purgatory.
type purgatory[K comparable] struct {
	mu      sync.Mutex
	waiting map[K][]watcher
	all     map[*Operation][]K
	taken   uint64 // operations so far
	closed  bool
}

// watcher is an operation that waits for its i-th key.
type watcher struct {
	op *Operation
	i  int
}

// allKeys is the key index that stands for all keys of an operation.
const allKeys = -1

// New returns an empty Purgatory.
//
//go:noinline
func New[K comparable]() Purgatory[K] {
	return &purgatory[K]{waiting: make(map[K][]watcher), all: make(map[*Operation][]K)}
}

func (p *purgatory[K]) Watch(op *Operation, wait time.Duration, keys ...K) {
	if op.attempt(allKeys) {
		return
	}
	if wait <= 0 {
		op.end(Expired)
		return
	}
	p.mu.Lock()
	if p.closed {
		p.mu.Unlock()
		op.end(Closed)
		return
	}
	p.all[op] = keys
	op.place = p.taken
	p.taken++
	for i, k := range keys {
		p.waiting[k] = append(p.waiting[k], watcher{op, i})
	}
	p.mu.Unlock()
	// The condition may have become true between the first try and the registration.
	if op.attempt(allKeys) {
		p.remove(op)
		return
	}
	op.mu.Lock()
	defer op.mu.Unlock()
	if !op.ended {
		op.timer = time.AfterFunc(wait, func() {
			p.remove(op)
			op.end(Expired)
		})
	}
}

func (p *purgatory[K]) Check(key K) int {
	p.mu.Lock()
	ops := p.waiting[key]
	if len(ops) == 0 {
		p.mu.Unlock()
		return 0
	}
	var few [8]watcher
	look := append(few[:0], ops...)
	p.mu.Unlock()
	satisfied := 0
	for _, w := range look {
		if w.op.attempt(w.i) {
			p.remove(w.op)
			satisfied++
		}
	}
	return satisfied
}

func (p *purgatory[K]) Cancel(op *Operation) {
	op.mu.Lock()
	if !op.ended {
		op.finish()
	}
	op.mu.Unlock()
	p.remove(op)
}

func (p *purgatory[K]) Len() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.all)
}

func (p *purgatory[K]) Close() {
	p.mu.Lock()
	p.closed = true
	ops := slices.Collect(maps.Keys(p.all))
	slices.SortFunc(ops, func(a, b *Operation) int { return cmp.Compare(a.place, b.place) })
	clear(p.all)
	clear(p.waiting)
	p.mu.Unlock()
	for _, op := range ops {
		op.end(Closed)
	}
}

// remove takes an ended operation off its keys; doing it twice is harmless.
func (p *purgatory[K]) remove(op *Operation) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, k := range p.all[op] {
		ops := p.waiting[k]
		for i, w := range ops {
			if w.op == op {
				last := len(ops) - 1
				ops[i], ops[last] = ops[last], watcher{}
				ops = ops[:last]
				break
			}
		}
		if len(ops) == 0 {
			delete(p.waiting, k)
		} else {
			p.waiting[k] = ops
		}
	}
	delete(p.all, op)
}

// attempt tries once and ends the operation if it is satisfied. False also means that it had ended before.
func (op *Operation) attempt(i int) bool {
	op.mu.Lock()
	if op.ended || !op.try(i) {
		op.mu.Unlock()
		return false
	}
	op.finish()
	op.mu.Unlock()
	op.Done(Satisfied)
	return true
}

func (op *Operation) try(i int) bool {
	if i == allKeys || op.TryKey == nil {
		return op.Try()
	}
	return op.TryKey(i)
}

// end ends the operation unless it has ended.
func (op *Operation) end(how Outcome) {
	op.mu.Lock()
	if op.ended {
		op.mu.Unlock()
		return
	}
	op.finish()
	op.mu.Unlock()
	op.Done(how)
}

func (op *Operation) finish() {
	op.ended = true
	if op.timer != nil {
		op.timer.Stop()
	}
}
