package main

import (
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/scenario"
)

// sweep compares a range of seeds.
type sweep struct {
	*sides
	out          io.Writer
	first, seeds uint64
	jobs         int
}

// run compares the known failures and the seeds of each area. It returns errFlagged if any of them is flagged.
func (w sweep) run(ctx context.Context, areas []string) error {
	flagged := 0
	for _, area := range areas {
		failures, err := w.checkFailures(ctx, area)
		if err != nil {
			return err
		}
		seeds, err := w.compareSeeds(ctx, area)
		if err != nil {
			return err
		}
		flagged += failures + seeds
	}
	if flagged > 0 {
		return errFlagged
	}
	return nil
}

// checkFailures prints each known failure of an area, and returns how many are flagged.
func (w sweep) checkFailures(ctx context.Context, area string) (int, error) {
	count := 0
	for _, f := range w.failures {
		if f.Area != area {
			continue
		}
		c := w.newComparison(ctx)
		report, flagged := c.reportFailure(f)
		if c.err != nil {
			return 0, c.err
		}
		fmt.Fprint(w.out, report)
		if flagged {
			count++
		}
	}
	return count, nil
}

// compareSeeds compares the seeds of an area, and returns how many are flagged.
func (w sweep) compareSeeds(ctx context.Context, area string) (int, error) {
	type judged struct {
		*comparison
		scenario scenario.Scenario
		result   result
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	results := make(chan judged)
	var taken atomic.Uint64
	var workers sync.WaitGroup
	for range w.jobs {
		workers.Go(func() {
			for n := taken.Add(1); n <= w.seeds && ctx.Err() == nil; n = taken.Add(1) {
				s := scenario.Scenario{Area: area, Seed: w.first + n - 1}
				c := w.newComparison(ctx)
				results <- judged{c, s, c.judge(s)}
			}
		})
	}
	go func() {
		workers.Wait()
		close(results)
	}()

	sum := tally{byPrice: map[string]int{}}
	for j := range results {
		if j.err != nil {
			cancel(j.err)
			continue
		}
		fmt.Fprint(w.out, j.report(j.scenario, j.result))
		sum.add(j.comparison, j.result)
		if sum.seeds%200 == 0 && uint64(sum.seeds) < w.seeds {
			fmt.Fprintf(w.out, "%s so far: %s\n", area, sum.line())
		}
	}
	fmt.Fprintf(w.out, "%s, from seed %d: %s\n%s", area, w.first, sum.line(), sum.prices())
	return sum.flagged, context.Cause(ctx)
}
