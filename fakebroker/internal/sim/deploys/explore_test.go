//go:build explore

package deploys

import (
	"flag"
	"fmt"
	"maps"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// One thread is cheaper, and a seed is more likely to repeat.
func TestMain(m *testing.M) {
	flag.Parse()
	runtime.GOMAXPROCS(1) // the flag -cpu overrides it
	m.Run()
}

func TestExplore(t *testing.T) {
	explore(t, wiretest.Seeds(t, 40), drawAll, run)
}

func drawAll(seed uint64) program {
	return draw(seed).withSetAside(seed).withRemoval(seed).withBatches(seed)
}

// explore runs the program of each seed, and reports the findings by kind.
func explore[P any](t *testing.T, seeds []uint64, draw func(uint64) P, run func(*testing.T, P) (finding, trace string)) {
	found := map[string][]uint64{}
	for _, seed := range seeds {
		p := draw(seed)
		finding, trace := run(t, p)
		if finding != "" {
			found[finding] = append(found[finding], seed)
		}
		if len(seeds) == 1 {
			t.Logf("%s\n%s", strings.ReplaceAll(fmt.Sprintf("%+v", p), "{Rollout", "\n{Rollout"), trace)
		}
	}

	for _, finding := range slices.Sorted(maps.Keys(found)) {
		list := found[finding]
		t.Errorf("%s: %d seeds, first %v; see one with OTTLA_EFFORT=seed=%d and -v -run %s",
			finding, len(list), list[:min(len(list), 10)], list[0], t.Name())
	}
}

// A new method of the consumer needs an entry in ways or methods.
func TestEachMethodIsDrawn(t *testing.T) {
	others := strings.Fields(`Abandon Close SeekToBeginning Position Resume ResumeAll` + // used by the steps and methods
		` Client Config Wrap Leave Shutdown RecordsUntil Assign Remove Unassign Seek SeekToEnd`) // see packages sdk and crowd
	for m := range reflect.TypeFor[*consumer.Consumer]().Methods() {
		require.True(t, ways[m.Name] != nil || methods[m.Name] != nil || slices.Contains(others, m.Name), m.Name)
	}
}

// These seeds drew programs that failed, and that the sample does not have.
func TestSeedsOfFixedFaults(t *testing.T) {
	for fault, seeds := range map[string][]uint64{
		"jobs that share a retry topic keep it from each other":   {209, 289, 343},
		"an old offset displaces the start of a replaced topic":   {309},
		"a job waits for a group that keeps changing":             {402, 622, 3294, 7454},
		"a static member of KIP-848 returns with another pattern": {1321, 4973},
		"a stop overtakes the lookup of a Seek":                   {3598, 10145},
	} {
		for _, seed := range seeds {
			finding, _ := run(t, draw(seed))
			require.Empty(t, finding, "%s: seed %d", fault, seed)
		}
	}
}
