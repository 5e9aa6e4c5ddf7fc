//go:build explore

package quorum

import (
	"flag"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/ledger"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
)

var bank = flag.Bool("bank", false, "have TestMistakesAreFound look for the first seeds that find each mistake, 500 at most")

// mistaken is a mistake, which promise it breaks, and a seed that shows it.
type mistaken struct {
	name    string
	make    func(w *world)
	promise ledger.Promise
	seed    uint64
}

func replica(b machine.Mistake, p ledger.Promise, seed uint64) mistaken {
	return mistaken{b.String(), func(w *world) { w.mistakes = w.mistakes.With(b) }, p, seed}
}

var mistakes = []mistaken{
	replica(machine.VotesTwice, 2, 33),
	replica(machine.VotesForShorterLog, 5, 0),
	replica(machine.VotesInMemory, 2, 230),
	replica(machine.PreVoteIsVote, 10, 0),
	replica(machine.CampaignsInOldEpoch, 1, 2),
	replica(machine.LeadsOnAfterRestart, 1, 2),
	replica(machine.MinorityCommits, 6, 0),
	replica(machine.CommitsOldEpoch, 6, 1),
	replica(machine.CountsObservers, 6, 0),
	replica(machine.CountsUnwritten, 6, 35),
	replica(machine.BelievesWatermark, 6, 0),
	replica(machine.IgnoresDivergence, 3, 5),
	replica(machine.IgnoresDivergence, 4, 3),
	replica(machine.CutsTooLittle, 3, 1),
	replica(machine.FetchesUnflushed, 6, 0),
	replica(machine.KeepsVotersOnCut, 7, 3),
	replica(machine.ChangesBeforeCommit, 7, 109),
	replica(machine.ChangesTwoAtOnce, 7, 0),
	{"messages leave before the disk is written", func(w *world) { w.late = true }, live, 8},
	{"the state machine reads what is not committed", func(w *world) { w.eager = true }, 9, 1},
	{"a checkpoint holds what is not committed", func(w *world) { w.hasty = true }, 8, 3},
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
