package clockwork

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// Mutants lists the planted bugs that a simulation must find. Its tests need the overlay of package mutants.
type Mutants struct {
	Scenario Scenario // the one without a bug, in which the mutants run
	Bugs     []Bug
	// Enable switches a mutant on until restore is called. It is a field, because only test files may import
	// package mutants.
	Enable func(t *testing.T, name string) (restore func())
}

// A Bug is a planted bug, the invariant that it violates first, and a seed that shows it.
type Bug struct {
	name      string
	invariant string
	seed      uint64
	scenario  Scenario // nil for a mutant
}

// Mutant describes a mutant of the product, by its name in package mutants.
func Mutant(name, invariant string, seed uint64) Bug { return Bug{name, invariant, seed, nil} }

// Planted describes a bug of the simulated environment. The scenario contains it.
func Planted(name, invariant string, seed uint64, s Scenario) Bug {
	return Bug{name, invariant, seed, s}
}

func (m Mutants) play(t *testing.T, bug Bug, c *Clock) *Failure {
	if bug.scenario != nil {
		return c.Play(bug.scenario)
	}
	defer m.Enable(t, bug.name)()
	return c.Play(m.Scenario)
}

// Find requires that each bug's seed shows it. If OTTLA_EFFORT selects seeds, Find searches those instead.
func (m Mutants) Find(t *testing.T) {
	for _, bug := range m.Bugs {
		t.Run(bug.name, func(t *testing.T) {
			if seeds := wiretest.Seeds(t, 0); len(seeds) > 0 {
				m.search(t, bug, seeds)
				return
			}
			failure := m.play(t, bug, New(bug.seed))
			require.NotNil(t, failure, "seed %d no longer finds it: OTTLA_EFFORT=500 with -v lists others", bug.seed)
			require.Equal(t, bug.invariant, failure.Invariant, failure.Text)
		})
	}
}

// search logs the first few seeds that show a bug.
func (m Mutants) search(t *testing.T, bug Bug, seeds []uint64) {
	const few = 4
	found := 0
	for _, seed := range seeds {
		if failure := m.play(t, bug, New(seed)); failure != nil {
			t.Logf("seed %3d: %s", seed, failure)
			found++
		}
		if found == few {
			return
		}
	}
	require.NotZero(t, found, "no seed finds it")
}

// NeedsEveryCheck requires that each invariant is the first one that some bug violates. Then Find fails if its check
// accepts everything. The invariants are named from prefix+1 to prefix+count, such as R1 to R10.
func (m Mutants) NeedsEveryCheck(t *testing.T, prefix string, count int) {
	for i := range count {
		invariant, needed := fmt.Sprint(prefix, i+1), false
		for _, bug := range m.Bugs {
			if bug.invariant != invariant {
				continue
			}
			c := New(bug.seed)
			c.ignored = invariant
			failure := m.play(t, bug, c)
			needed = needed || failure == nil || failure.Invariant != invariant
		}
		require.True(t, needed, "no bug depends on the check of %s", invariant)
	}
}
