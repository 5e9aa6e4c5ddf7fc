package seeds

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// TestMain is Keep when the go command calls this binary in place of a test.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == KeepCommand {
		if err := Keep(os.Args[2:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	os.Exit(m.Run())
}

// The trials of fakebroker/harness print all that happens in half a minute with a broker, five kinds of clients, faults and crashes. A seed
// prints the same each time, and each seed something else.
func TestSameSeedSameRun(t *testing.T) { twice(t, "../../../harness", "TestTrials") }

// The same with three to five brokers and their outages.
func TestSameSeedSameRunOfACluster(t *testing.T) { twice(t, "../../../harness", "TestClusterTrials") }

func TestSameSeedSameOrderOfPointers(t *testing.T) { twice(t, "./testdata/pointers", "TestOrder") }

func TestSameSeedSameRunOnABusyMachine(t *testing.T) {
	for _, test := range []string{"TestGoroutinesOutside", "TestThreadsOutside"} {
		t.Run(test, func(t *testing.T) { twice(t, "./testdata/outsiders", test) }) // each with its own environment
	}
}

func TestSameSeedSameRunIfATestAsksForProcessors(t *testing.T) {
	for _, test := range []string{"TestGOMAXPROCS", "TestSetDefaultGOMAXPROCS"} {
		t.Run(test, func(t *testing.T) { twice(t, "./testdata/processors", test) })
	}
}

// The groups and transactions of other Go clients pass a failover under each seed, and repeat.
func TestOtherClients(t *testing.T) {
	chosenSeeds(t)
	t.Chdir("../../../interop")
	tests := build(t, "./recipes/failover", "")
	require.Len(t, tests, 5)
	for _, test := range tests {
		t.Run(test.Name, func(t *testing.T) { repeats(t, test) })
	}
}

// chosenSeeds skips the test unless OTTLA_EFFORT asks for seeds. Those of 'ottla test' count from 1, so each is one
// higher than in the variable.
func chosenSeeds(t *testing.T) (first, last uint64) {
	seeds := wiretest.Seeds(t, 0)
	if len(seeds) == 0 {
		t.Skip("OTTLA_EFFORT=20 runs it with 20 seeds. It compiles the standard library, about a minute the first time")
	}
	return seeds[0] + 1, seeds[len(seeds)-1] + 1
}

func cacheDir(t *testing.T) string {
	cache, err := os.UserCacheDir()
	require.NoError(t, err)
	return filepath.Join(cache, "ottla", "test")
}

// build returns the tests of one package that match a pattern.
func build(t *testing.T, dir, pattern string) []Test {
	tools, err := Prepare(t.Context(), ".", cacheDir(t))
	require.NoError(t, err)
	packages, err := tools.Build(t.Context(), []string{"-run=" + pattern, dir}, cacheDir(t), os.Stderr)
	require.NoError(t, err)
	require.Len(t, packages, 1)
	tests, err := packages[0].Tests(t.Context())
	require.NoError(t, err)
	return tests
}

func twice(t *testing.T, dir, test string) {
	chosenSeeds(t)
	tests := build(t, dir, "^"+test+"$")
	require.Len(t, tests, 1)
	repeats(t, tests[0])
}

// repeats runs each seed in two environments, as a CI job and the developer who looks into its failure do.
func repeats(t *testing.T, test Test) {
	from, to := chosenSeeds(t)
	replays, tests := int(to-from+1), []Test{test}
	first, stories, differ := map[uint64]Result{}, map[string]uint64{}, []uint64{}
	for pass := range 2 {
		for i := range 100 * pass { // they take memory, so all that follows has other addresses
			t.Setenv(fmt.Sprint("BALLAST", i), strings.Repeat("x", 7*i))
		}
		tests[0].Package.Args = append(tests[0].Package.Args, fmt.Sprintf("-test.timeout=%dm", 20*pass))
		tests[0].MutexWait = time.Duration(pass) * time.Millisecond
		err := Explore(t.Context(), tests, from, to, runtime.NumCPU(), func(r Run) bool {
			require.True(t, r.Bubble)
			if pass == 0 {
				assert.False(t, r.Failed, "seed %d of %s fails", r.Seed, test.Name)
				first[r.Seed] = r.Result
				stories[string(realTime().ReplaceAll(r.Output, nil))] = r.Seed
			} else if !r.Same(first[r.Seed]) {
				differ = append(differ, r.Seed)
			}
			return true
		})
		require.NoError(t, err)
	}
	t.Logf("%d seeds run twice, %d different stories, not the same twice: %v", len(first), len(stories), differ)
	require.Len(t, first, replays)
	require.Len(t, stories, replays, "different seeds must do different things")
	require.Empty(t, differ, "seeds that did not repeat")
}
