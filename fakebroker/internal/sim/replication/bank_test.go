//go:build explore

package replication

import (
	"flag"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/ledger"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
)

var bank = flag.Bool("bank", false, "have TestMistakesAreFound look for the first seeds that find each mistake, 500 at most")

// mistaken is a mistake, which promise it breaks, and a seed that shows it.
type mistaken struct {
	name    string
	make    func(w *world)
	promise ledger.Promise
	seed    uint64
}

func replicas(b machine.Mistake, p ledger.Promise, seed uint64) mistaken {
	return mistaken{b.String(), func(w *world) { w.mistakes = w.mistakes.With(b) }, p, seed}
}

var mistakes = []mistaken{
	replicas(machine.CommitsAlone, 3, 0),
	replicas(machine.CommitsBelowMinimum, 7, 0),
	replicas(machine.IgnoresJoining, 3, 35),
	replicas(machine.ShrinksAtOnce, 3, 4),
	replicas(machine.LowersWatermark, 1, 11),
	replicas(machine.JoinsBelowWatermark, 3, 0),
	replicas(machine.JoinsBelowEpoch, 3, 0),
	replicas(machine.GivesUpProposal, 3, 38),
	replicas(machine.ForgetsProposal, 3, 100),
	replicas(machine.IgnoresDivergence, 8, 2),
	replicas(machine.CountsDiverging, 3, 2),
	replicas(machine.AcknowledgesAtOnce, 2, 0),
	replicas(machine.CutsAtWatermark, 3, 0),
	replicas(machine.CutsTooLittle, 8, 5),
	replicas(machine.CutsNothing, 8, 2),
	replicas(machine.RaisesBeforeCut, 6, 3),
	replicas(machine.TakesOldAnswers, live, 24),
	{"a controller deposes a leader that leads on", func(w *world) { w.deposes = true }, 4, 0},
	{"a controller applies what is based on an old state", func(w *world) { w.gullible = true }, 5, 0},
	{"a broker leads before it knows its registration", func(w *world) { w.hasty = true }, 5, 5},
	{"a crash takes what was synced", func(w *world) { w.forgetful = true }, 9, 2},
	{"consumers read up to the log end", func(w *world) { w.open = true }, 10, 0},
}

// TestMistakesAreFound holds every check to what it is there for.
func TestMistakesAreFound(t *testing.T) {
	for _, m := range mistakes {
		t.Run(m.name, func(t *testing.T) {
			if !*bank {
				out := scenario(m.seed, m.make, nil)
				require.NotNil(t, out.broken, "seed %d does not find it any more: -bank looks for others", m.seed)
				require.Equal(t, name(m.promise), name(out.broken.promise), out.broken.text)
				return
			}
			found := 0
			for seed := range uint64(500) {
				if out := scenario(seed, m.make, nil); out.broken != nil {
					t.Logf("seed %3d: %s: %s", seed, name(out.broken.promise), out.broken.text)
					if found++; found == 4 {
						return
					}
				}
			}
			require.NotZero(t, found, "no seed finds it")
		})
	}
}

// TestStoriesFindMistakes: random seeds hardly ever find these, so there is a story of each.
func TestStoriesFindMistakes(t *testing.T) {
	for file, m := range map[string]machine.Mistake{"missed_epoch": machine.KeepsOldEnds, "late_fetch": machine.AcceptsAnyEpoch, "last_life": machine.IgnoresBrokerEpoch} {
		t.Run(m.String(), func(t *testing.T) {
			story, err := os.ReadFile("testdata/" + file + ".txt")
			require.NoError(t, err)
			defer func() {
				b, ok := recover().(broken)
				require.True(t, ok, "the story ends as without the mistake")
				require.Equal(t, ledger.Promise(3), b.promise, b.text)
			}()
			play(t, string(story), func(w *world) { w.mistakes = w.mistakes.With(m) })
		})
	}
}

// TestABlindCheckIsNoticed: each promise is the one that some mistake breaks first. If its check accepted everything,
// TestMistakesAreFound would fail.
func TestABlindCheckIsNoticed(t *testing.T) {
	for p := ledger.Promise(1); p <= 10; p++ {
		noticed := false
		for _, m := range mistakes {
			if m.promise == p {
				out := scenario(m.seed, func(w *world) { m.make(w); w.blind = p }, nil)
				noticed = noticed || out.broken == nil || out.broken.promise != p
			}
		}
		require.True(t, noticed, "no mistake depends on the check of %s", p)
	}
}
