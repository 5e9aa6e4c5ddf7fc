//go:build explore

package replication

import (
	"flag"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/mutants"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/invariants"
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
	planted("replica: commits alone", 3, 0),
	planted("replica: commits below the minimum", 7, 0),
	planted("replica: ignores who joins the ISR", 3, 35),
	planted("replica: shrinks the ISR at once", 3, 4),
	planted("replica: lowers the watermark", 1, 11),
	planted("replica: joins below the watermark", 3, 0),
	planted("replica: joins below the epoch's start", 3, 0),
	planted("replica: gives up a proposal", 3, 38),
	planted("replica: forgets a proposal", 3, 100),
	planted("replica: ignores divergence", 8, 2),
	planted("replica: counts who diverges", 3, 2),
	planted("replica: acknowledges at once", 2, 0),
	planted("replica: cuts at the watermark", 3, 0),
	planted("replica: cuts too little", 8, 5),
	planted("replica: cuts nothing", 8, 2),
	planted("replica: raises the watermark before a cut", 6, 3),
	planted("replica: takes old answers", live, 24),
	{"a controller deposes a leader that leads on", func(w *world) { w.deposes = true }, 4, 0},
	{"a controller applies what is based on an old state", func(w *world) { w.gullible = true }, 5, 0},
	{"a broker leads before it knows its registration", func(w *world) { w.hasty = true }, 5, 5},
	{"a crash takes what was synced", func(w *world) { w.forgetful = true }, 9, 2},
	{"consumers read up to the log end", func(w *world) { w.open = true }, 10, 0},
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

// Random seeds hardly ever find these mutants, so each has a script.
func TestScriptsFindMutants(t *testing.T) {
	mutants.SkipWithoutOverlay(t)
	for file, name := range map[string]string{
		"missed_epoch": "replica: keeps old ends",
		"late_fetch":   "replica: accepts any epoch",
		"last_life":    "replica: ignores broker epochs",
	} {
		t.Run(name, func(t *testing.T) {
			defer mutants.Enable(t, name)()
			script, err := os.ReadFile("testdata/" + file + ".txt")
			require.NoError(t, err)
			defer func() {
				b, ok := recover().(broken)
				require.True(t, ok, "the story ends as without the mistake")
				require.Equal(t, invariants.Invariant(3), b.invariant, b.text)
			}()
			play(t, string(script), func(*world) {})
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
