// Package replay shows how to find a bug that shows once in hundreds of runs, and how to repeat it. The one in this
// shop escapes the race detector, and its test nearly always passes. Seeds find it:
//
//	ottla test --seeds 1000 ./examples/replay -run Lamp    runs until one fails, and prints its seed, such as 75
//	ottla test --seed 75 ./examples/replay -run Lamp -v    repeats it, ten times out of ten
//
// The till has a bug that shows only when one of three brokers dies at the wrong moment. A seed repeats the whole
// failover:
//
//	ottla test --seeds 1000 ./examples/replay -run Receipt
//
// A seed belongs to the code: after a change, look for another one.
package replay

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
)

// A Shop sells lamps to those who order them.
type Shop struct {
	mu    sync.Mutex
	Lamps int
}

// Serve handles orders, several at the same time, until ctx ends.
func (s *Shop) Serve(ctx context.Context, orders *consumer.Consumer) error {
	return orders.Run(ctx, func(ctx context.Context, _ consumer.Record) error {
		if !s.inStock() {
			return nil // sold out
		}
		time.Sleep(time.Duration(rand.IntN(100)) * time.Millisecond) // the bank takes a moment
		s.sell()                                                     // the bug: another handler may have taken the last lamp
		return nil
	})
}

func (s *Shop) inStock() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.Lamps > 0
}

func (s *Shop) sell() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.Lamps--
}
