package main

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/outcome"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/scenario"
)

// report returns what there is to say of a seed, which is mostly nothing.
func (c *comparison) report(s scenario.Scenario, r result) string {
	if r.flag != nil {
		return c.describe(r.flag)
	}
	if o := c.outcome(c.release, s, 0); o.HasCrashed() { // that can be a mistake in the scenario
		return fmt.Sprintf("%s seed %d crashes with %s: %s\n", s.Area, s.Seed, c.release.name, o.Error)
	}
	return ""
}

// describe returns the report of a flagged seed.
func (c *comparison) describe(f *flaggedResult) string {
	var b strings.Builder
	fmt.Fprintf(&b, "\n%s seed %d is worse than with %s\n", f.drawn.Area, f.drawn.Seed, c.release.name)
	for _, measure := range f.measures {
		fmt.Fprintf(&b, "    %s\n", c.figures(f.drawn, measure))
	}

	if f.small == f.drawn {
		b.WriteString("  It could not be made smaller:\n")
	} else {
		b.WriteString("  Made smaller:\n")
	}
	for _, sentence := range c.outcome(c.release, f.small, 0).Story {
		fmt.Fprintf(&b, "    %s\n", sentence)
	}
	if f.small != f.drawn {
		for _, measure := range c.worse(f.small, 1, nil) {
			fmt.Fprintf(&b, "    => %s\n", c.figures(f.small, measure))
		}
	}
	if err := c.outcome(c.change, f.small, 0).Error; err != "" {
		fmt.Fprintf(&b, "    => the last error: %s\n", err)
	}

	fmt.Fprintf(&b, "  %s\n\n", logCommand(f.small))
	return b.String()
}

// figures returns a measure of the first run on both sides.
func (c *comparison) figures(s scenario.Scenario, measure string) string {
	before, now := c.outcome(c.release, s, 0), c.outcome(c.change, s, 0)
	return fmt.Sprintf("%s: %s with %s, %s with %s", measure, figure(before, measure), c.release.name, figure(now, measure), c.change.name)
}

func figure(o *outcome.Outcome, measure string) string {
	value, ok := o.Values[measure]
	switch {
	case !ok:
		return "unknown"
	case value.Is >= 100:
		return fmt.Sprintf("%.0f", value.Is)
	}
	return fmt.Sprintf("%.3g", value.Is)
}

// logCommand returns the command that shows the log of a scenario.
func logCommand(of scenario.Scenario) string {
	command := of.LogCommand()
	if *change != "" {
		command += " -change " + *change
	}
	return command
}

// show prints the first run of one scenario on each side.
func show(ctx context.Context, sides *sides, s scenario.Scenario) error {
	all := []*side{sides.release, sides.change}
	outcomes := make([]*outcome.Outcome, len(all))
	measures := map[string]bool{}
	for i, side := range all {
		var run scenario.Run
		if *withLog {
			fmt.Printf("== the log with %s\n", side.name)
			run.Log = os.Stdout
		}
		o, err := side.run(ctx, s, run)
		if err != nil {
			return err
		}
		outcomes[i] = o
		for name := range o.Values {
			measures[name] = true
		}
	}

	longest := slices.MaxFunc(outcomes, func(a, b *outcome.Outcome) int { return len(a.Story) - len(b.Story) })
	fmt.Printf("== the scenario\n%s\nIts choices: %s\n", strings.Join(longest.Story, "\n"), s.With(longest.Choices).Only)
	fmt.Println("== the measures")
	for _, side := range all {
		fmt.Printf("%10s ", side.name)
	}
	fmt.Println()
	for _, name := range slices.Sorted(maps.Keys(measures)) {
		for _, o := range outcomes {
			fmt.Printf("%10s ", figure(o, name))
		}
		fmt.Println("", name)
	}

	for i, o := range outcomes {
		if o.Needs != "" {
			fmt.Printf("%s lacks %s\n", all[i].name, o.Needs)
		} else if o.Error != "" {
			fmt.Printf("the last error with %s: %s\n", all[i].name, o.Error)
		}
	}
	return nil
}
