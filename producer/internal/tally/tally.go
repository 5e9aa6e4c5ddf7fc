// Package tally counts the results of many records, for SendAll.
package tally

import (
	"errors"
	"fmt"
	"sync"
)

// Results is safe for concurrent use. A is what a callback gets.
type Results[A any] struct {
	mu     sync.Mutex
	ok     int
	failed int
	errs   []error
}

const maxCollected = 10

// Done is the callback of each record.
func (c *Results[A]) Done(_ A, err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		c.ok++
		return
	}
	c.failed++
	if len(c.errs) < maxCollected {
		c.errs = append(c.errs, err)
	}
}

// Result returns what SendAll returns for n submitted records. other is an error that belongs to no record.
func (c *Results[A]) Result(n int, other error) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	errs := []error{other}
	if c.failed > 0 {
		errs = append(errs, fmt.Errorf("%d of %d records failed: %w", c.failed, n, errors.Join(c.errs...)))
	}
	return c.ok, errors.Join(errs...)
}
