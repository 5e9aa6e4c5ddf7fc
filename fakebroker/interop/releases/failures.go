package main

import (
	"fmt"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/known"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/scenario"
)

// reportFailure runs the program of a known failure. It returns what to print, and whether the failure is flagged.
func (c *comparison) reportFailure(f known.Failure) (report string, flagged bool) {
	s := scenario.Scenario{Area: f.Area, Seed: f.Seed, Only: f.Program}
	report = fmt.Sprintf("%s seed %d is a known failure: %s\n    %s; at most %g\n",
		f.Area, f.Seed, f.Cause, c.figures(s, f.Measure), f.AtMost)

	objection := c.objection(f, s)
	if objection == "" {
		return report, false
	}
	return report + fmt.Sprintf("  It is flagged: %s\n  %s\n", objection, logCommand(s)), true
}

// objection returns why the list does not excuse the run of a known failure, or "" if it does.
func (c *comparison) objection(f known.Failure, s scenario.Scenario) string {
	last := c.release
	now := c.outcome(c.change, s, 0)
	value, measured := now.Values[f.Measure]
	switch {
	case now.HasCrashed():
		return "it crashes: " + now.Error
	case !measured:
		return "the run lacks that measure"
	case value.Is > f.AtMost:
		return "it is above its bound"
	}

	// Only a failure that the last release has too may be in the list, whatever its bound says.
	if c.leftOut(s) {
		return last.name + " cannot judge this program, so list a smaller one"
	}
	if !c.shows(last, s, f.Measure) {
		return last.name + " does not have this failure, so it must not be in the list"
	}
	if measures, _ := c.regressed(s); measures != nil {
		return fmt.Sprintf("it is worse than with %s in %s", last.name, strings.Join(measures, ", "))
	}
	return ""
}

// shows reports whether a measure is above zero in any of the runs that a flag takes.
func (c *comparison) shows(of *side, s scenario.Scenario, measure string) bool {
	for rerun := range runsToFlag {
		if c.outcome(of, s, rerun).Values[measure].Is > 0 {
			return true
		}
	}
	return false
}
