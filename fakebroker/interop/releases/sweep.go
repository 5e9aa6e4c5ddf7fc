package main

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/scenario"
)

// tally sums up the seeds of an area.
type tally struct {
	seeds, leftOut, priced, open, flagged, runs int
	cpu                                         time.Duration
}

func (t *tally) add(c *comparison, r result) {
	t.seeds++
	t.runs += len(c.runs)
	t.cpu += c.cpu
	switch {
	case r.leftOut:
		t.leftOut++
	case r.flag != nil:
		t.flagged++
	case r.open != nil:
		t.open++
	case r.prices != nil:
		t.priced++
	}
}

func (t *tally) String() string {
	return fmt.Sprintf("%d seeds, %d flagged, %d with an open regression, %d with a price, %d left out; %d runs took %.0f s of CPU",
		t.seeds, t.flagged, t.open, t.priced, t.leftOut, t.runs, t.cpu.Seconds())
}

// sweep compares the open regressions and the seeds of an area, and returns how many of both are flagged.
func sweep(ctx context.Context, sides *sides, area string) (int, error) {
	open, err := checkOpenRegressions(ctx, sides, area)
	if err != nil {
		return 0, err
	}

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
	for range *jobs {
		workers.Go(func() {
			for n := taken.Add(1); n <= *seeds && ctx.Err() == nil; n = taken.Add(1) {
				s := scenario.Scenario{Area: area, Seed: *first + n - 1}
				c := sides.newComparison(ctx)
				results <- judged{c, s, c.judge(s)}
			}
		})
	}
	go func() {
		workers.Wait()
		close(results)
	}()

	var sum tally
	for j := range results {
		if j.err != nil {
			cancel(j.err)
			continue
		}
		fmt.Print(j.report(j.scenario, j.result))
		sum.add(j.comparison, j.result)
		if sum.seeds%200 == 0 && uint64(sum.seeds) < *seeds {
			fmt.Printf("%s so far: %v\n", area, &sum)
		}
	}
	fmt.Printf("%s, from seed %d: %v\n", area, *first, &sum)
	return open + sum.flagged, context.Cause(ctx)
}

// checkOpenRegressions prints the state of each open regression of an area, and returns how many still show.
func checkOpenRegressions(ctx context.Context, sides *sides, area string) (int, error) {
	open := 0
	for _, r := range sides.regressions {
		i := slices.IndexFunc(sides.releases, func(s *side) bool { return r.IsOpen(s.name, area) })
		if i < 0 {
			continue
		}

		c := sides.newComparison(ctx)
		release := sides.releases[i]
		s := scenario.Scenario{Area: r.Area, Seed: r.Seed, Only: r.Only}
		_, measured := c.outcome(c.change, s, 0).Values[r.Measure] // a crash has no measures, and mends nothing
		shows := !measured || c.worse(release, s, runsToExplain, []string{r.Measure}) != nil
		figures := c.figures(release, s, r.Measure)
		if c.err != nil {
			return 0, c.err
		}
		if shows {
			open++
			fmt.Printf("%s, still open: %s (%s)\n", area, r.Cause, figures)
		} else {
			fmt.Printf("%s, does not show now, so mark it as mended: %s (%s)\n", area, r.Cause, figures)
		}
	}
	return open, nil
}
