package main

import (
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/known"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/accepted"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/outcome"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/scenario"
)

// runsToFlag is how often the change must be worse. If a scenario ends well or badly by the toss of a coin, the change
// is worse in one run of four, and in six runs for one such seed of 4,096.
const runsToFlag = 6

type runner func(context.Context, scenario.Scenario, scenario.Run) (*outcome.Outcome, error)

// side is the scenarios, compiled with one version of the SDK.
type side struct {
	name string
	run  runner
}

type sides struct {
	change, release *side

	prices   []accepted.Price
	failures []known.Failure
}

// comparison compares one seed. It remembers each run, and the first error: after that, nothing is worse.
type comparison struct {
	*sides
	ctx  context.Context
	runs map[runKey]*outcome.Outcome
	cpu  time.Duration
	err  error
}

type runKey struct {
	side     *side
	scenario scenario.Scenario
	rerun    int
}

func (s *sides) newComparison(ctx context.Context) *comparison {
	return &comparison{sides: s, ctx: ctx, runs: map[runKey]*outcome.Outcome{}}
}

func (c *comparison) outcome(of *side, s scenario.Scenario, rerun int) *outcome.Outcome {
	key := runKey{of, s, rerun}
	if c.runs[key] == nil && c.err == nil {
		c.runs[key], c.err = of.run(c.ctx, s, scenario.Run{Rerun: rerun, CPU: &c.cpu})
	}
	if c.err != nil {
		return new(outcome.Outcome)
	}
	return c.runs[key]
}

// leftOut reports whether the release cannot judge the scenario.
func (c *comparison) leftOut(s scenario.Scenario) bool {
	o := c.outcome(c.release, s, 0)
	return o.Needs != "" || o.MostlyWrong()
}

// worse returns the measures in which the change is worse than the release in each of some runs. If among is not nil,
// only those measures count.
func (c *comparison) worse(s scenario.Scenario, runs int, among []string) []string {
	if c.leftOut(s) {
		return nil
	}
	for rerun := range runs {
		now := c.outcome(c.change, s, rerun).WorseThan(c.outcome(c.release, s, rerun))
		if among != nil {
			now = slices.DeleteFunc(now, func(name string) bool { return !slices.Contains(among, name) })
		}
		if len(now) == 0 {
			return nil
		}
		among = now
	}
	return among
}

// choices returns those that a scenario makes on either side. A choice that depends on one that is left out is not made.
func (c *comparison) choices(s scenario.Scenario) []draw.Choice {
	all := slices.Clone(c.outcome(c.release, s, 0).Choices)
	for _, choice := range c.outcome(c.change, s, 0).Choices {
		if !slices.Contains(all, choice) {
			all = append(all, choice)
		}
	}
	return all
}
