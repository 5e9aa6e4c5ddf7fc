package seeds

import (
	"context"
	"sync"
)

// A Run is the result of one test with one seed.
type Run struct {
	Test Test
	Seed uint64
	Result
}

// Explore runs all tests with each seed from first to last, several at a time. It passes each result to ended, one at a
// time, until that returns false.
func Explore(ctx context.Context, tests []Test, first, last uint64, parallel int, ended func(Run) bool) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	todo := make(chan Run)
	var workers sync.WaitGroup
	var mu sync.Mutex // guards ended and failure
	var failure error
	for range parallel {
		workers.Go(func() { // ends when todo is closed
			for r := range todo {
				var err error
				r.Result, err = r.Test.Run(ctx, r.Seed, nil)
				mu.Lock()
				if ctx.Err() == nil && (err != nil || !ended(r)) {
					failure = err
					stop(nil)
				}
				mu.Unlock()
			}
		})
	}
	for seed := first; seed <= last && ctx.Err() == nil; seed++ {
		for _, t := range tests {
			select {
			case todo <- Run{Test: t, Seed: seed}:
			case <-ctx.Done():
			}
		}
	}
	close(todo)
	workers.Wait()
	return failure
}
