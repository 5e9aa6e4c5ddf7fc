//go:build explore

package deploys

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/mutants"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func TestTransform(t *testing.T) {
	seeds, effective := wiretest.Seeds(t, 24), 0
	explore(t, seeds, drawWholePipeline, func(t *testing.T, p pipeline) (finding, trace string) {
		finding, trace = runPipeline(t, p)
		if strings.Contains(trace, overtaken) {
			effective++
		}
		return finding, trace
	})
	t.Logf("SetAside has let output overtake in %d of %d seeds", effective, len(seeds))
	require.GreaterOrEqual(t, effective, len(seeds)/10, "the programs hardly test SetAside")
}

// A plant has the finding of a mutant, and a seed that leads to it.
type plant struct {
	finding string
	seed    uint64
}

var planted = map[string]plant{
	"transform: position outlives output":  {resultLost, 6},
	"transform: output outlives claim":     {resultRepeated, 13},
	"transform: commit without generation": {resultRepeated, 5},
	"transform: failed call keeps output":  {voidOutput, 7},
	"transform: failed record keeps list":  {voidOutput, 4},
	"transform: aborted retries are read":  {resultRepeated, 5},
}

// plantedInLists is the same for the mutants that need the waits of a pipeline.
var plantedInLists = map[string]plant{
	"transform: list is cut":               {resultRepeated, 0},
	"transform: list of Run is honoured":   {resultLost, 1},
	"transform: half a piece is committed": {resultLost, 19},
}

func TestEachMutantOfTheSDKHasASeed(t *testing.T) {
	seeded := slices.AppendSeq(slices.Collect(maps.Keys(planted)), maps.Keys(plantedInLists))
	seeded = slices.AppendSeq(seeded, maps.Keys(plantedInRuns))
	require.ElementsMatch(t, slices.Concat(mutants.In("consumer"), mutants.In("txn")), seeded)
}

// A seed fixes the program, but not the order of goroutines. So the search goes on after the known seed. About one seed
// in twelve finds the rarest mutant.
func TestMutantsAreFound(t *testing.T) {
	mutants.SkipWithoutOverlay(t)
	findMutants(t, planted, drawPipeline)
	findMutants(t, plantedInLists, drawWholePipeline)
}

func findMutants(t *testing.T, plants map[string]plant, draw func(uint64) pipeline) {
	const seeds = 500
	for _, name := range slices.Sorted(maps.Keys(plants)) {
		t.Run(name, func(t *testing.T) {
			want := plants[name]
			for seed := want.seed; seed < want.seed+seeds; seed++ {
				if findingWith(t, name, draw(seed)) == want.finding {
					require.Empty(t, findingWith(t, "", draw(seed)), "seed %d without the mutant", seed)
					t.Logf("seed %d: %s", seed, want.finding)
					return
				}
			}
			t.Errorf("none of %d seeds finds that %s", seeds, want.finding)
		})
	}
}

func findingWith(t *testing.T, mutant string, p pipeline) string {
	restore := mutants.Enable(t, mutant)
	defer restore()
	finding, _ := runPipeline(t, p)
	return finding
}
