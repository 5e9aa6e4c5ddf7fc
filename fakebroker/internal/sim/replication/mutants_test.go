//go:build explore

package replication

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/mutants"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
)

func enable(t *testing.T, name string) (restore func()) { return mutants.Enable(t, name) }

// A bug without an invariant shows as a run that makes no progress, or fails in another way.
var planted = clockwork.Mutants{Scenario: scenario(nil), Enable: enable, Bugs: []clockwork.Bug{
	clockwork.Mutant("replica: commits alone", "P3", 0),
	clockwork.Mutant("replica: commits below the minimum", "P7", 0),
	clockwork.Mutant("replica: ignores who joins the ISR", "P3", 35),
	clockwork.Mutant("replica: shrinks the ISR at once", "P3", 4),
	clockwork.Mutant("replica: lowers the watermark", "P1", 11),
	clockwork.Mutant("replica: joins below the watermark", "P3", 0),
	clockwork.Mutant("replica: joins below the epoch's start", "P3", 0),
	clockwork.Mutant("replica: gives up a proposal", "P3", 38),
	clockwork.Mutant("replica: forgets a proposal", "P3", 100),
	clockwork.Mutant("replica: ignores divergence", "P8", 2),
	clockwork.Mutant("replica: counts who diverges", "P3", 2),
	clockwork.Mutant("replica: acknowledges at once", "P2", 0),
	clockwork.Mutant("replica: truncates at the watermark", "P3", 0),
	clockwork.Mutant("replica: truncates too little", "P8", 5),
	clockwork.Mutant("replica: truncates nothing", "P8", 2),
	clockwork.Mutant("replica: raises the watermark before a truncation", "P6", 3),
	clockwork.Mutant("replica: takes old responses", "", 24),
	clockwork.Planted("a controller deposes a leader that leads on", "P4", 0,
		scenario(func(w *world) { w.deposes = true })),
	clockwork.Planted("a controller applies what is based on an old state", "P5", 0,
		scenario(func(w *world) { w.gullible = true })),
	clockwork.Planted("a broker leads before it knows its registration", "P5", 5,
		scenario(func(w *world) { w.hasty = true })),
	clockwork.Planted("a crash takes what was synced", "P9", 2,
		scenario(func(w *world) { w.forgetful = true })),
	clockwork.Planted("consumers read up to the log end", "P10", 0,
		scenario(func(w *world) { w.open = true })),
}}

// TestMutantsAreFound holds every check to what it is there for.
func TestMutantsAreFound(t *testing.T) {
	mutants.SkipWithoutOverlay(t)
	planted.Find(t)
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
				failure, ok := recover().(clockwork.Failure)
				require.True(t, ok, "the story ends as without the mistake")
				require.Equal(t, "P3", failure.Invariant, failure.Text)
			}()
			play(t, string(script), func(*world) {})
		})
	}
}

func TestMutantsNeedEveryCheck(t *testing.T) {
	mutants.SkipWithoutOverlay(t)
	planted.NeedsEveryCheck(t, "P", 10)
}
