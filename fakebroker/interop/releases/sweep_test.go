package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/known"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/accepted"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/outcome"
)

// sweepProducer returns the output and the error of a sweep. It has one job, because package draw has global state.
func sweepProducer(t *testing.T, c *comparison, seeds uint64) (string, error) {
	var out strings.Builder
	err := sweep{sides: c.sides, out: &out, first: 1, seeds: seeds, jobs: 1}.run(t.Context(), []string{"producer"})
	return out.String(), err
}

func TestASeedThatIsWorseThanWithTheLastReleaseIsRed(t *testing.T) {
	out, err := sweepProducer(t, compare(t, loses(3), healthy), 1)
	assert.ErrorIs(t, err, errFlagged)
	assert.Contains(t, out, "1 seeds, 1 flagged,")
}

func TestSeedsThatPayAPriceAreOnlyCounted(t *testing.T) {
	c := compare(t, takes(10), healthy)
	c.prices = []accepted.Price{slower}
	out, err := sweepProducer(t, c, 3)
	assert.NoError(t, err)
	assert.Equal(t, `producer, from seed 1: 3 seeds, 0 flagged, 3 with a price, 0 left out; 18 runs took 0 s of CPU
     3 with the price: slower
`, out)
}

var killLoses = known.Failure{
	Cause: "a kill loses", Area: "producer", Seed: 7, Program: "kill=true", Measure: lost.Name, AtMost: 20,
}

func TestAKnownFailureIsPrintedAndNotRed(t *testing.T) {
	c := compare(t, loses(20), loses(18))
	c.failures = []known.Failure{killLoses, {Area: "streams"}}
	out, err := sweepProducer(t, c, 0)
	assert.NoError(t, err)
	assert.Equal(t, `producer seed 7 is a known failure: a kill loses
    lost records: 18 with v2, 20 with this tree; at most 20
producer, from seed 1: 0 seeds, 0 flagged, 0 with a price, 0 left out; 0 runs took 0 s of CPU
`, out)
}

func TestWhenAKnownFailureIsRed(t *testing.T) {
	unmeasured := func(_ program, o *outcome.Outcome) { delete(o.Values, lost.Name) }
	mostlyWrong := func(_ program, o *outcome.Outcome) {
		o.Set(lost, 3)
		o.Wrong = 0.6
	}
	for objection, sides := range map[string]struct {
		change, last func(program, *outcome.Outcome)
	}{
		"it is above its bound":                        {loses(21), loses(21)},
		"it crashes":                                   {crashes, loses(20)},
		"the run lacks that measure":                   {unmeasured, loses(20)},
		"v2 cannot judge this program":                 {loses(20), mostlyWrong},
		"v2 does not have this failure":                {loses(1), healthy},
		"it is worse than with v2 in lost records":     {loses(20), loses(3)},
		"it is worse than with v2 in seconds of delay": {takes(60), loses(3)},
	} {
		c := compare(t, sides.change, sides.last)
		c.failures = []known.Failure{killLoses}
		out, err := sweepProducer(t, c, 0)
		assert.ErrorIs(t, err, errFlagged, objection)
		assert.Contains(t, out, "It is flagged: "+objection)
	}
}

func TestAKnownFailureExcusesNoSeed(t *testing.T) {
	c := compare(t, loses(3), healthy)
	c.failures = []known.Failure{killLoses}
	assert.NotNil(t, c.judge(drawn).flag)
}
