package seeds

import (
	"context"
	"slices"
	"sync"
)

// A Run is the result of one test with one seed.
type Run struct {
	Test Test
	Seed uint64
	Result
}

// Learned returns the test as further seeds run it.
func (r Run) Learned() Test {
	t := r.Test
	if t.Learns && r.WaitedInVain && !r.Failed {
		t.MutexWait = 0
	}
	return t
}

// Explore runs all tests with each seed from first to last, several at a time. It passes each result to ended, one at a
// time, until that returns false.
func Explore(ctx context.Context, tests []Test, first, last uint64, parallel int, ended func(Run) bool) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	type job struct {
		test int
		seed uint64
	}
	todo := make(chan job)
	tests = slices.Clone(tests)
	var workers sync.WaitGroup
	var mu sync.Mutex // guards tests, ended and failure
	var failure error
	for range parallel {
		workers.Go(func() { // ends when todo is closed
			for j := range todo {
				mu.Lock()
				r := Run{Test: tests[j.test], Seed: j.seed}
				mu.Unlock()
				var err error
				r.Result, err = r.Test.Run(ctx, r.Seed, nil)
				mu.Lock()
				tests[j.test].MutexWait = min(tests[j.test].MutexWait, r.Learned().MutexWait)
				if ctx.Err() == nil && (err != nil || !ended(r)) {
					failure = err
					stop(nil)
				}
				mu.Unlock()
			}
		})
	}
	for seed := first; seed <= last && ctx.Err() == nil; seed++ {
		for i := range tests {
			select {
			case todo <- job{i, seed}:
			case <-ctx.Done():
			}
		}
	}
	close(todo)
	workers.Wait()
	return failure
}
