package main

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/accepted"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/outcome"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/scenario"
)

var (
	lost  = outcome.Measure{Name: "lost records", Factor: 1.2}
	delay = outcome.Measure{Name: "seconds of delay", Factor: 1.5, Slack: 1, Minor: true}
	drawn = scenario.Scenario{Area: "producer", Seed: 1, Also: "records=1000"}
)

// program is a scenario's choices. All are made unless Only leaves them out.
type program struct {
	kill, slow, tuned, remedy bool
	records, rerun            int
}

// fake is a side on which behave sets the measures of a program.
func fake(name string, behave func(program, *outcome.Outcome)) *side {
	run := func(_ context.Context, s scenario.Scenario, run scenario.Run) (*outcome.Outcome, error) {
		source, err := s.Source(run.Rerun)
		if err != nil {
			return nil, err
		}
		draw.Start(source)
		p := program{
			kill: draw.Chance("kill", 1), slow: draw.Chance("slow", 1), tuned: draw.Chance("tuned", 1),
			remedy: draw.Chance("remedy", 0), records: draw.Count("records", 10, 10, 1000), rerun: run.Rerun,
		}
		if p.kill {
			draw.Say("A broker is killed.")
		}

		o := new(outcome.Outcome)
		o.Set(outcome.Crashed, 0)
		o.Set(lost, 0)
		o.Set(delay, 1)
		behave(p, o)
		o.Choices, o.Story = draw.Made()
		return o, nil
	}
	return &side{name: name, run: run}
}

func healthy(program, *outcome.Outcome) {}

func crashes(_ program, o *outcome.Outcome) {
	clear(o.Values)
	o.Set(outcome.Crashed, 1)
}

func loses(records float64) func(program, *outcome.Outcome) {
	return func(_ program, o *outcome.Outcome) { o.Set(lost, records) }
}

func takes(seconds float64) func(program, *outcome.Outcome) {
	return func(_ program, o *outcome.Outcome) { o.Set(delay, seconds) }
}

// compare compares a change with the release v2.
func compare(t *testing.T, change, release func(program, *outcome.Outcome)) *comparison {
	return (&sides{change: fake("this tree", change), release: fake("v2", release)}).newComparison(t.Context())
}

func TestAFlaggedSeedKeepsOnlyTheChoicesThatLoseRecords(t *testing.T) {
	c := compare(t, func(p program, o *outcome.Outcome) {
		if p.kill && p.records > 200 {
			o.Set(lost, 3)
		}
		if p.slow {
			o.Set(delay, 60)
		}
	}, healthy)

	flag := c.judge(drawn).flag
	require.NotNil(t, flag)
	assert.Equal(t, `
producer seed 1 is worse than with v2
    lost records: 0 with v2, 3 with this tree
    seconds of delay: 1 with v2, 60 with this tree
  Made smaller:
    A broker is killed.
    => lost records: 0 with v2, 3 with this tree
  go run -C fakebroker/interop ./releases -log -area producer -seed 1 -only 'kill=true,records=250'

`, c.describe(flag))
}

func TestLuckInOneRunRemovesNoChoice(t *testing.T) {
	c := compare(t, func(p program, o *outcome.Outcome) {
		if p.kill || p.rerun == 0 {
			o.Set(lost, 3)
		}
	}, healthy)
	assert.Equal(t, "kill=true", c.judge(drawn).flag.small.Only)
}

func TestWhatIsNotFlagged(t *testing.T) {
	for name, change := range map[string]func(program, *outcome.Outcome){
		"within the margin": func(_ program, o *outcome.Outcome) { o.Set(delay, 2.5) },
		"not measured":      func(_ program, o *outcome.Outcome) { delete(o.Values, delay.Name) },
		"right in the last run": func(p program, o *outcome.Outcome) {
			o.Set(lost, float64(runsToFlag-1-p.rerun))
		},
		"another measure in each run": func(p program, o *outcome.Outcome) {
			o.Set([]outcome.Measure{lost, delay}[p.rerun%2], 100)
		},
	} {
		assert.Equal(t, result{}, compare(t, change, healthy).judge(drawn), name)
	}
}

func TestWhatTheReleaseHasTooIsNotFlagged(t *testing.T) {
	assert.Equal(t, result{}, compare(t, loses(3), loses(3)).judge(drawn))
}

func TestACrashIsFlagged(t *testing.T) {
	c := compare(t, crashes, healthy)
	assert.Equal(t, []string{"crashes"}, c.judge(drawn).flag.measures)
}

func TestAReleaseThatCannotJudgeIsLeftOut(t *testing.T) {
	for name, release := range map[string]func(program, *outcome.Outcome){
		"mostly wrong":    func(_ program, o *outcome.Outcome) { o.Wrong = 0.6 },
		"lacks an option": func(_ program, o *outcome.Outcome) { o.Needs = "Grace" },
	} {
		c := compare(t, func(_ program, o *outcome.Outcome) { o.Set(lost, 3) }, release)
		assert.Equal(t, result{leftOut: true}, c.judge(drawn), name)
	}
}

func TestAPriceExplainsOnlyWhatItsRemedyCures(t *testing.T) {
	price := accepted.Price{Name: "slower", Areas: []string{"producer"}, Measures: []string{delay.Name}, Remedy: "remedy=true"}
	judge := func(price accepted.Price, change func(program, *outcome.Outcome)) result {
		c := compare(t, change, healthy)
		c.prices = []accepted.Price{price}
		return c.judge(drawn)
	}
	curable := func(measures ...outcome.Measure) func(program, *outcome.Outcome) {
		return func(p program, o *outcome.Outcome) {
			for _, m := range measures {
				if !p.remedy {
					o.Set(m, 60)
				}
			}
		}
	}

	assert.Equal(t, result{prices: []string{"slower"}}, judge(price, curable(delay)))
	assert.Equal(t, []string{lost.Name}, judge(price, curable(delay, lost)).flag.measures, "it does not name that measure")
	assert.NotNil(t, judge(price, func(_ program, o *outcome.Outcome) { o.Set(delay, 60) }).flag, "the remedy does not help")
	price.MostAdded = 5
	assert.NotNil(t, judge(price, curable(delay)).flag, "it adds more than that")
	price.MostAdded = 60
	assert.Nil(t, judge(price, curable(delay)).flag)
}

// slower is a price that excuses ten times the delay of a release, and five seconds more.
var slower = accepted.Price{
	Name: "slower", Areas: []string{"producer"}, Measures: []string{delay.Name},
	MostTimes: 10, MostAdded: 5,
}

func TestTheBoundOfAPriceGrowsWithTheValueOfTheRelease(t *testing.T) {
	isFlagged := func(before, now float64) bool {
		c := compare(t, takes(now), takes(before))
		c.prices = []accepted.Price{slower}
		return c.judge(drawn).flag != nil
	}

	assert.False(t, isFlagged(1, 15))
	assert.True(t, isFlagged(1, 16))
	assert.False(t, isFlagged(100, 1005))
	assert.True(t, isFlagged(100, 1006))
}

func TestARunThatCannotStartIsAnError(t *testing.T) {
	broken := errors.New("no such file")
	c := compare(t, healthy, healthy)
	c.change.run = func(context.Context, scenario.Scenario, scenario.Run) (*outcome.Outcome, error) { return nil, broken }
	assert.Nil(t, c.judge(drawn).flag)
	assert.ErrorIs(t, c.err, broken)
}
