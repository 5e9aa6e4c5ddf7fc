package clockwork

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A Scenario builds a world on a new clock, and plays that clock's seed to its end.
type Scenario func(*Clock)

// Play runs a scenario, and returns the failure that ended it, or nil.
func (c *Clock) Play(s Scenario) (failure *Failure) {
	defer func() {
		switch thrown := recover().(type) {
		case nil:
		case Failure:
			failure = &thrown
		default:
			panic(fmt.Sprintf("seed %d: %v", c.Seed, thrown))
		}
	}()
	s(c)
	return nil
}

// A Search plays the seeds that OTTLA_EFFORT selects. With go test -v, a single seed prints its trace.
type Search struct {
	Sample int      // the number of seeds by default
	Wanted []string // situations that must be reached: otherwise their checks prove nothing
	Enough int      // so many seeds from 0 on reach all of Wanted; 0 means Sample
}

// A Variant is one of several scenarios of a search, such as one for each protocol.
type Variant struct {
	Name     string
	Scenario Scenario
}

const (
	maxFailures = 5  // a search gives a scenario up after so many
	replayEvery = 20 // one seed in so many is played twice, and must have the same trace
)

// Run searches one scenario.
func (s Search) Run(t *testing.T, scenario Scenario) {
	reach := map[string]int{}
	s.play(t, scenario, reach)
	s.report(t, reach, true)
}

// RunVariants searches each variant in a subtest. They reach Wanted together.
func (s Search) RunVariants(t *testing.T, variants []Variant) {
	reach, played := map[string]int{}, 0
	for _, v := range variants {
		t.Run(v.Name, func(t *testing.T) {
			played++
			s.play(t, v.Scenario, reach)
		})
	}
	s.report(t, reach, played == len(variants))
}

// play adds what the seeds have reached to reach.
func (s Search) play(t *testing.T, scenario Scenario, reach map[string]int) {
	seeds, failures := wiretest.Seeds(t, s.Sample), 0
	for _, seed := range seeds {
		c := New(seed)
		if len(seeds) == 1 && testing.Verbose() {
			c.Log = t.Logf
		}
		failure := c.Play(scenario)
		reach["runs"]++
		reach["steps"] += c.Steps
		for place, n := range c.Reach {
			reach[place] += n
		}
		if failure != nil {
			t.Errorf("seed %d: %s\nreplay: %s", seed, failure, replayCommand(t, seed))
			failures++
		} else if seed%replayEvery == 0 {
			again := New(seed)
			if again.Play(scenario) != nil || again.Trace != c.Trace {
				t.Fatalf("seed %d has another trace the second time", seed)
			}
		}
		if failures == maxFailures {
			return
		}
	}
}

// report logs what was reached. whole means that -run has skipped no variant.
func (s Search) report(t *testing.T, reach map[string]int, whole bool) {
	var table strings.Builder
	for _, place := range slices.Sorted(maps.Keys(reach)) {
		fmt.Fprintf(&table, "\n%8d %s", reach[place], place)
	}
	t.Logf("reached:%s", &table)
	seeds := wiretest.Seeds(t, s.Sample)
	enough := seeds[0] == 0 && len(seeds) >= cmp.Or(s.Enough, s.Sample)
	if !whole || !enough {
		return
	}
	for _, place := range s.Wanted {
		if reach[place] == 0 {
			t.Errorf("no seed reached %q", place)
		}
	}
}

// replayCommand plays one seed of this test again, from the root of the module.
func replayCommand(t *testing.T, seed uint64) string {
	const simulations = "/fakebroker/internal/sim"
	dir, _ := os.Getwd() // go test runs a test in its package's directory
	dir = filepath.ToSlash(dir)
	pkg := "."
	if i := strings.LastIndex(dir, simulations); i >= 0 {
		pkg += dir[i:]
	}
	return fmt.Sprintf("OTTLA_EFFORT=seed=%d go test -tags explore %s -run '^%s$' -v", seed, pkg, t.Name())
}
