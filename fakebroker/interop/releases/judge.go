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
	leftOut bool           // the release cannot judge it
	prices  []string       // the names of the prices that explain a worse measure
	flag    *flaggedResult // set if the seed is worse than with the release, and no price explains that
}

type flaggedResult struct {
	drawn, small scenario.Scenario
	measures     []string // of drawn
}

// runsToExplain is how often the change must be worse before the prices are tried. More would only cost CPU.
const runsToExplain = 3

// judge compares a scenario with the release.
func (c *comparison) judge(s scenario.Scenario) result {
	measures, prices := c.regressed(s)
	if measures != nil {
		return result{flag: &flaggedResult{s, c.shrink(s, measures), measures}}
	}
	return result{leftOut: c.leftOut(s), prices: prices}
}

// regressed returns the measures that are worse in all runs, and that no price explains. It also returns the names of
// the prices that explain others.
func (c *comparison) regressed(s scenario.Scenario) (measures, prices []string) {
	measures, prices = c.unexplained(s, runsToExplain, nil)
	if measures != nil {
		measures, _ = c.unexplained(s, runsToFlag, measures)
	}
	return measures, prices
}

// unexplained is worse, without the measures that a price explains. It also returns the names of those prices.
func (c *comparison) unexplained(s scenario.Scenario, runs int, among []string) (measures, prices []string) {
	for _, measure := range c.worse(s, runs, among) {
		i := slices.IndexFunc(c.prices, func(p accepted.Price) bool { return c.explains(p, s, measure) })
		if i < 0 {
			measures = append(measures, measure)
		} else if !slices.Contains(prices, c.prices[i].Name) {
			prices = append(prices, c.prices[i].Name)
		}
	}
	return measures, prices
}

// explains reports whether a price is the reason that a measure is worse: its remedy must cure that in two runs.
func (c *comparison) explains(price accepted.Price, s scenario.Scenario, measure string) bool {
	if !price.Covers(s.Area, measure) {
		return false
	}
	for _, needed := range price.Needs {
		if !slices.ContainsFunc(c.choices(s), matching(needed)) {
			return false
		}
	}
	before := c.outcome(c.release, s, 0).Values[measure].Is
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
		if now.MostlyWrong() || slices.Contains(now.WorseThan(c.outcome(c.release, s, rerun)), measure) {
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
