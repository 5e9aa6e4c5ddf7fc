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
	open    []string       // the causes of open regressions, without which the seed is not worse
	flag    *flaggedResult // nil if the list explains all
}

type flaggedResult struct {
	release      *side
	drawn, small scenario.Scenario
	measures     []string // of drawn
}

// runsToExplain is how often the change must be worse before the list is asked for the reason. More would only cost CPU.
const runsToExplain = 3

// judge compares a scenario with each release, until one finds it worse.
func (c *comparison) judge(s scenario.Scenario) result {
	r := result{leftOut: true}
	for _, release := range c.releases {
		r.leftOut = r.leftOut && c.leftOut(release, s)
		measures, prices := c.unexplained(release, s, runsToExplain, nil)
		if measures == nil && prices != nil {
			return result{prices: prices}
		} else if measures == nil {
			continue
		}

		rest, open := c.withoutOpenRegressions(release, s)
		if left, _ := c.unexplained(release, rest, runsToFlag, measures); left != nil {
			return result{flag: &flaggedResult{release, s, c.shrink(release, rest, left), left}}
		} else if open != nil {
			return result{open: open}
		}
	}
	return r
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
	added := c.outcome(c.change, s, 0).Values[measure].Is - c.outcome(release, s, 0).Values[measure].Is
	if price.MostAdded > 0 && added > price.MostAdded {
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

// withoutOpenRegressions takes out of a scenario the choices that open regressions need, and returns their causes.
// Otherwise a frequent regression would fill the report, and hide the rare ones that share a seed with it.
func (c *comparison) withoutOpenRegressions(release *side, s scenario.Scenario) (scenario.Scenario, []string) {
	var causes []string
	choices := c.choices(release, s)
	for _, r := range c.regressions {
		isNeeded := matching(r.Needs)
		if r.IsOpen(release.name, s.Area) && slices.ContainsFunc(choices, isNeeded) {
			choices = slices.DeleteFunc(choices, isNeeded)
			causes = append(causes, r.Cause)
		}
	}
	if causes == nil {
		return s, nil
	}
	return s.With(choices), causes
}

// matching returns a test for the choices that match a pattern.
func matching(pattern string) func(draw.Choice) bool {
	return func(choice draw.Choice) bool {
		matches, _ := path.Match(pattern, choice.String()) // a bad pattern matches nothing, so the seed is flagged
		return matches
	}
}
