//go:build explore

package deploys

import (
	"maps"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/mutants"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestTransform(t *testing.T) {
	explore(t, wiretest.Seeds(t, 24), drawPipelineWithRemoval, runPipeline)
}

// planted has the finding of each mutant, and a seed that leads to it.
var planted = map[string]struct {
	finding string
	seed    uint64
}{
	"transform: position outlives output":  {resultLost, 6},
	"transform: output outlives claim":     {resultRepeated, 13},
	"transform: commit without generation": {resultRepeated, 5},
	"transform: failed call keeps output":  {voidOutput, 7},
	"transform: failed record keeps list":  {voidOutput, 4},
	"transform: aborted retries are read":  {resultRepeated, 5},
}

func TestEachMutantOfTheSDKHasASeed(t *testing.T) {
	require.ElementsMatch(t, slices.Concat(mutants.In("consumer"), mutants.In("txn")), slices.Collect(maps.Keys(planted)))
}

// A seed fixes the program, but not the order of goroutines. So the search goes on after the known seed. About one seed
// in twelve finds the rarest mutant.
func TestMutantsAreFound(t *testing.T) {
	mutants.SkipWithoutOverlay(t)
	const seeds = 500
	for _, name := range slices.Sorted(maps.Keys(planted)) {
		t.Run(name, func(t *testing.T) {
			want := planted[name]
			for seed := want.seed; seed < want.seed+seeds; seed++ {
				if findingWith(t, name, seed) == want.finding {
					require.Empty(t, findingWith(t, "", seed), "seed %d without the mutant", seed)
					t.Logf("seed %d: %s", seed, want.finding)
					return
				}
			}
			t.Errorf("none of %d seeds finds that %s", seeds, want.finding)
		})
	}
}

func findingWith(t *testing.T, mutant string, seed uint64) string {
	restore := mutants.Enable(t, mutant)
	defer restore()
	finding, _ := runPipeline(t, drawPipeline(seed))
	return finding
}
