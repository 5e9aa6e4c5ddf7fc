//go:build explore

package quorum

import (
	"testing"

	"github.com/ottla-kafka/ottla/fakebroker/internal/mutants"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
)

func enable(t *testing.T, name string) (restore func()) { return mutants.Enable(t, name) }

// A bug without an invariant shows as a run that makes no progress, or fails in another way.
var planted = clockwork.Mutants{Scenario: scenario(nil), Enable: enable, Bugs: []clockwork.Bug{
	clockwork.Mutant("raft: votes twice", "R2", 33),
	clockwork.Mutant("raft: votes for a shorter log", "R5", 0),
	clockwork.Mutant("raft: votes in memory", "R2", 230),
	clockwork.Mutant("raft: takes a pre-vote for a vote", "R10", 0),
	clockwork.Mutant("raft: campaigns in an old epoch", "R1", 2),
	clockwork.Mutant("raft: leads on after a restart", "R1", 2),
	clockwork.Mutant("raft: a minority commits", "R6", 0),
	clockwork.Mutant("raft: commits an old epoch", "R6", 1),
	clockwork.Mutant("raft: counts observers", "R6", 0),
	clockwork.Mutant("raft: counts what is not written", "R6", 35),
	clockwork.Mutant("raft: believes the watermark", "R6", 0),
	clockwork.Mutant("raft: ignores divergence", "R3", 5),
	clockwork.Mutant("raft: ignores divergence", "R4", 3),
	clockwork.Mutant("raft: truncates too little", "R3", 1),
	clockwork.Mutant("raft: fetches unflushed", "R6", 0),
	clockwork.Mutant("raft: keeps voters on a truncation", "R7", 3),
	clockwork.Mutant("raft: changes voters before a commit", "R7", 109),
	clockwork.Mutant("raft: changes voters two at once", "R7", 0),
	clockwork.Planted("messages leave before the disk is written", "", 8,
		scenario(func(w *world) { w.late = true })),
	clockwork.Planted("the state machine reads what is not committed", "R9", 1,
		scenario(func(w *world) { w.eager = true })),
	clockwork.Planted("a checkpoint holds what is not committed", "R8", 3,
		scenario(func(w *world) { w.hasty = true })),
}}

// TestMutantsAreFound holds every check to what it is there for.
func TestMutantsAreFound(t *testing.T) {
	mutants.SkipWithoutOverlay(t)
	planted.Find(t)
}

func TestMutantsNeedEveryCheck(t *testing.T) {
	mutants.SkipWithoutOverlay(t)
	planted.NeedsEveryCheck(t, "R", 10)
}
