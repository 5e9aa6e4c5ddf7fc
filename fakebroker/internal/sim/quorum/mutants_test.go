//go:build explore

package quorum

import (
	"flag"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/mutants"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/invariants"
)

var bank = flag.Bool("bank", false, "have TestMutantsAreFound look for the first seeds that find each mistake, 500 at most")

// plantedBug is a bug, the invariant that it violates, and a seed that shows it.
type plantedBug struct {
	name      string
	make      func(w *world)
	invariant invariants.Invariant
	seed      uint64
}

// planted is a mutant of the product. The other entries of the table are bugs of the simulated environment.
func planted(name string, p invariants.Invariant, seed uint64) plantedBug {
	return plantedBug{name, nil, p, seed}
}

// run runs one seed with the bug. blind is an invariant that is not checked, or 0.
func (m plantedBug) run(t *testing.T, seed uint64, blind invariants.Invariant) outcome {
	if m.make == nil {
		defer mutants.Enable(t, m.name)()
	}
	return scenario(seed, func(w *world) {
		if m.make != nil {
			m.make(w)
		}
		w.blind = blind
	}, nil)
}

var plantedBugs = []plantedBug{
	planted("raft: votes twice", 2, 33),
	planted("raft: votes for a shorter log", 5, 0),
	planted("raft: votes in memory", 2, 230),
	planted("raft: takes a pre-vote for a vote", 10, 0),
	planted("raft: campaigns in an old epoch", 1, 2),
	planted("raft: leads on after a restart", 1, 2),
	planted("raft: a minority commits", 6, 0),
	planted("raft: commits an old epoch", 6, 1),
	planted("raft: counts observers", 6, 0),
	planted("raft: counts what is not written", 6, 35),
	planted("raft: believes the watermark", 6, 0),
	planted("raft: ignores divergence", 3, 5),
	planted("raft: ignores divergence", 4, 3),
	planted("raft: cuts too little", 3, 1),
	planted("raft: fetches unflushed", 6, 0),
	planted("raft: keeps voters on a cut", 7, 3),
	planted("raft: changes voters before a commit", 7, 109),
	planted("raft: changes voters two at once", 7, 0),
	{"messages leave before the disk is written", func(w *world) { w.late = true }, live, 8},
	{"the state machine reads what is not committed", func(w *world) { w.eager = true }, 9, 1},
	{"a checkpoint holds what is not committed", func(w *world) { w.hasty = true }, 8, 3},
}

// TestMutantsAreFound holds every check to what it is there for.
func TestMutantsAreFound(t *testing.T) {
	mutants.SkipWithoutOverlay(t)
	for _, m := range plantedBugs {
		t.Run(m.name, func(t *testing.T) {
			if !*bank {
				out := m.run(t, m.seed, 0)
				require.NotNil(t, out.broken, "seed %d does not find it any more: -bank looks for others", m.seed)
				require.Equal(t, name(m.invariant), name(out.broken.invariant), out.broken.text)
				return
			}
			found := 0
			for seed := range uint64(500) {
				if out := m.run(t, seed, 0); out.broken != nil {
					t.Logf("seed %3d: %s: %s", seed, name(out.broken.invariant), out.broken.text)
					if found++; found == 4 {
						return
					}
				}
			}
			require.NotZero(t, found, "no seed finds it")
		})
	}
}

// Each invariant is the first one that some planted bug violates. So if its check accepted everything,
// TestMutantsAreFound would fail.
func TestMutantsNeedEveryCheck(t *testing.T) {
	mutants.SkipWithoutOverlay(t)
	for p := invariants.Invariant(1); p <= 10; p++ {
		noticed := false
		for _, m := range plantedBugs {
			if m.invariant == p {
				out := m.run(t, m.seed, p)
				noticed = noticed || out.broken == nil || out.broken.invariant != p
			}
		}
		require.True(t, noticed, "no mistake depends on the check of %s", p)
	}
}
