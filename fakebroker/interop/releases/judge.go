package main

import (
	"path"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/accepted"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/scenario"
)

// result is what the comparison says of one seed.
type result struct {
	leftOut bool           // by all releases
	prices  []string       // the names of the prices that explain a worse measure
	flag    *flaggedResult // set if the seed is worse than with the last release, and no price explains that
	older   *flaggedResult // set if that holds only for the older release
}

type flaggedResult struct {
	release      *side
	drawn, small scenario.Scenario
	measures     []string // of drawn
}

// runsToExplain is how often the change must be worse before the prices are tried. More would only cost CPU.
const runsToExplain = 3

// judge compares a scenario with each release, until one finds it worse.
func (c *comparison) judge(s scenario.Scenario) result {
	r := result{leftOut: true}
	for _, release := range c.releases {
		r.leftOut = r.leftOut && c.leftOut(release, s)
		measures, prices := c.regressed(release, s)
		switch {
		case measures == nil:
			r.prices = append(r.prices, prices...)
		case release == c.last():
			return result{flag: &flaggedResult{release, s, c.shrink(release, s, measures), measures}}
		default: // nobody has to mend it before a release, so it is not worth the dozens of runs of a shrink
			return result{older: &flaggedResult{release, s, s, measures}}
		}
	}
	slices.Sort(r.prices)
	r.prices = slices.Compact(r.prices)
	return r
}

// regressed returns the measures that are worse in all runs, and that no price explains. It also returns the names of
// the prices that explain others.
func (c *comparison) regressed(release *side, s scenario.Scenario) (measures, prices []string) {
	measures, prices = c.unexplained(release, s, runsToExplain, nil)
	if measures != nil {
		measures, _ = c.unexplained(release, s, runsToFlag, measures)
	}
	return measures, prices
}

// unexplained is worse, without the measures that a price explains. It also returns the names of those prices.
func (c *comparison) unexplained(release *side, s scenario.Scenario, runs int, among []string) (measures, prices []string) {
	for _, measure := range c.worse(release, s, runs, among) {
		i := slices.IndexFunc(c.prices, func(p accepted.Price) bool { return c.explains(p, release, s, measure) })
		if i < 0 {
			measures = append(measures, measure)
		} else if !slices.Contains(prices, c.prices[i].Name) {
			prices = append(prices, c.prices[i].Name)
		}
	}
	return measures, prices
}

// explains reports whether a price is the reason that a measure is worse: its remedy must cure that in two runs.
func (c *comparison) explains(price accepted.Price, release *side, s scenario.Scenario, measure string) bool {
	if !price.Covers(release.name, s.Area, measure) {
		return false
	}
	for _, needed := range price.Needs {
		if !slices.ContainsFunc(c.choices(release, s), matching(needed)) {
			return false
		}
	}
	before := c.outcome(release, s, 0).Values[measure].Is
	if !price.Allows(before, c.outcome(c.change, s, 0).Values[measure].Is) {
		return false
	}
	if price.Remedy == "" {
		return true
	}

	upgraded := s
	upgraded.Also = price.Remedy
	for rerun := range 2 {
		now := c.outcome(c.change, upgraded, rerun)
		if now.MostlyWrong() || slices.Contains(now.WorseThan(c.outcome(release, s, rerun)), measure) {
			return false
		}
	}
	return true
}

// matching returns a test for the choices that match a pattern.
func matching(pattern string) func(draw.Choice) bool {
	return func(choice draw.Choice) bool {
		matches, _ := path.Match(pattern, choice.String()) // a bad pattern matches nothing, so the seed is flagged
		return matches
	}
}
