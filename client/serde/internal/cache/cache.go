// Package cache remembers what a serde has loaded from a registry.
package cache

import (
	"context"
	"errors"
	"sync"
	"time"
)

// KeepFailure is how long a failed load is remembered, so that not every record causes a request.
const KeepFailure = 500 * time.Millisecond

// Cache remembers the results of loads. Goroutines that want the same key wait for one load.
type Cache[K comparable, V any] struct {
	Limit int // of finished entries; 0 is none

	mu      sync.Mutex
	entries map[K]*entry
}

// entry is a load. Its other fields are set under Cache.mu, before done is closed.
type entry struct {
	done    chan struct{}
	value   any
	err     error
	expires time.Time // zero is never
}

// errAbandoned is the result of a load whose caller has gone. Another goroutine loads again.
var errAbandoned = errors.New("abandoned")

func (e *entry) finished() bool {
	select {
	case <-e.done:
		return true
	default:
		return false
	}
}

func (e *entry) expired() bool { return !e.expires.IsZero() && !time.Now().Before(e.expires) }

// Get returns the value of key. load runs in the caller's goroutine, and returns when its value expires.
// An error without such a time expires after KeepFailure.
func (c *Cache[K, V]) Get(ctx context.Context, key K, load func() (V, time.Time, error)) (v V, err error) {
	for {
		e, mine := c.claim(key)
		if mine {
			return c.fill(ctx, e, load)
		}
		if !e.finished() {
			select {
			case <-e.done:
			case <-ctx.Done():
				return v, context.Cause(ctx)
			}
		}
		if e.err != errAbandoned {
			v, _ = e.value.(V) // it may be a nil interface
			return v, e.err
		}
	}
}

// claim returns the entry of key. If it is new, the caller must fill it.
func (c *Cache[K, V]) claim(key K) (e *entry, mine bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.entries[key]; e != nil && !e.expired() {
		return e, false
	}
	if c.entries == nil {
		c.entries = map[K]*entry{}
	}
	delete(c.entries, key)
	for c.Limit > 0 && len(c.entries) >= c.Limit && c.evict() {
	}
	e = &entry{done: make(chan struct{})}
	c.entries[key] = e
	return e, true
}

// evict removes a finished entry. Failures go first, so records with random ids cannot push out the real schemas.
func (c *Cache[K, V]) evict() (found bool) {
	var victim K
	for key, e := range c.entries {
		if e.finished() {
			victim, found = key, true
			if e.err != nil {
				break
			}
		}
	}
	if found {
		delete(c.entries, victim)
	}
	return found
}

func (c *Cache[K, V]) fill(ctx context.Context, e *entry, load func() (V, time.Time, error)) (v V, err error) {
	shared, expires := errAbandoned, time.Unix(0, 0) // these stay if load panics
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		e.value = v
		e.err = shared
		e.expires = expires
		close(e.done)
	}()
	v, until, err := load()
	switch {
	case err == nil, !until.IsZero():
		shared, expires = err, until
	case ctx.Err() == nil:
		shared, expires = err, time.Now().Add(KeepFailure)
	}
	return v, err
}

// Peek returns the value of key if it was loaded, and the zero V otherwise.
func (c *Cache[K, V]) Peek(key K) (v V) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if e := c.entries[key]; e != nil && e.err == nil {
		v, _ = e.value.(V) // nil while it loads
	}
	return v
}

// Loaded returns the values of all loads that have succeeded.
func (c *Cache[K, V]) Loaded() (all []V) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, e := range c.entries {
		if e.finished() && e.err == nil {
			all = append(all, e.value.(V))
		}
	}
	return all
}

// Forget makes the next Get of key load again.
func (c *Cache[K, V]) Forget(key K) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.entries, key)
}
