package main

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/scenario"
)

// shrink returns a scenario with fewer choices and smaller counts that is still flagged for one of the measures. If
// records are lost or wrong, a scenario that is only slow does not count.
//
// One run for each step is cheapest, but luck can then remove a choice that matters. In that case it goes back to the
// last step that is flagged in all runs, and continues with all runs for each step.
func (c *comparison) shrink(s scenario.Scenario, measures []string) scenario.Scenario {
	values := c.outcome(c.release, s, 0).Values
	graver := slices.DeleteFunc(slices.Clone(measures), func(name string) bool { return values[name].Minor })
	if len(graver) > 0 {
		measures = graver
	}

	small := shrinker{comparison: c, measures: measures, runs: 1, steps: []scenario.Scenario{s}}
	small.removeChoices()
	small.halveCounts()
	small.runs = runsToFlag
	if small.isFlagged(small.best()) {
		return small.best()
	}

	for len(small.steps) > 1 && !small.isFlagged(small.best()) {
		small.steps = small.steps[:len(small.steps)-1]
	}
	small.removeChoices()
	return small.best()
}

type shrinker struct {
	*comparison
	measures []string
	runs     int
	steps    []scenario.Scenario // each is smaller than the one before it
}

func (s *shrinker) best() scenario.Scenario { return s.steps[len(s.steps)-1] }
func (s *shrinker) choices() []draw.Choice  { return s.comparison.choices(s.best()) }

func (s *shrinker) isFlagged(candidate scenario.Scenario) bool {
	measures, _ := s.unexplained(candidate, s.runs, s.measures)
	return measures != nil
}

// try keeps the scenario with these choices if it is flagged.
func (s *shrinker) try(choices []draw.Choice) bool {
	candidate := s.best().With(choices)
	if !s.isFlagged(candidate) {
		return false
	}
	s.steps = append(s.steps, candidate)
	return true
}

// removeChoices first tries several at once, because most choices do not matter.
func (s *shrinker) removeChoices() {
	for _, size := range []int{5, 1} {
		for group := range slices.Chunk(s.choices(), size) {
			all := s.choices()
			rest := slices.DeleteFunc(slices.Clone(all), func(c draw.Choice) bool { return slices.Contains(group, c) })
			if len(rest) < len(all) {
				s.try(rest)
			}
		}
	}
	s.try(s.choices()) // so that it names no choice that is never made
}

func (s *shrinker) halveCounts() {
	for _, count := range s.choices() {
		for {
			all := s.choices()
			i := slices.IndexFunc(all, func(c draw.Choice) bool { return c.Name == count.Name })
			if i < 0 || all[i].Smaller == "" {
				break
			}
			all[i].Value = all[i].Smaller
			if !s.try(all) {
				break
			}
		}
	}
}
