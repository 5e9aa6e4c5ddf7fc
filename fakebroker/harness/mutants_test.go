package harness_test

import (
	"flag"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/mutants"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var (
	trialLevel = flag.Int("level", 0, "the transaction.version of all trials; 0: drawn by the seed")
	onlyMutant = flag.String("mutant", "", "a mutant, by its name or a part of it; see doc.go")
)

// named returns the mutants that -mutant selects: the one with that name, or all that contain it.
func named(text string) (list []mutant, err error) {
	var all strings.Builder
	for _, m := range mutantTable {
		if m.name == text {
			return []mutant{m}, nil
		}
		if strings.Contains(m.name, text) {
			list = append(list, m)
		}
		fmt.Fprintf(&all, "\n  %s", m.name)
	}
	if len(list) == 0 {
		return nil, fmt.Errorf("the bank has no mistake %q in its names, which are:%s", text, &all)
	}
	return list, nil
}

// theOne returns the single mutant that a flag names.
func theOne(text string) (mutant, error) {
	list, err := named(text)
	if err == nil && len(list) > 1 {
		names := ""
		for _, m := range list {
			names += "\n  " + m.name
		}
		err = fmt.Errorf("%q is in the names of %d mistakes, only one can be made at a time:%s", text, len(list), names)
	}
	if err != nil {
		return mutant{}, err
	}
	return list[0], nil
}

// mutant is a planted bug, in the broker or in the way a client is used.
type mutant struct {
	name    string
	planted string // its name in package mutants; empty for a client bug
	style   style
	// several means that the run needs several brokers.
	several bool
	// near is a seed that has found it, where the short run starts. The runtime decides the schedule, so a later run
	// may need another seed. rare mutants need too many seeds for the short run.
	near uint64
	rare bool
}

// broken describes a mutant of a single broker.
func broken(name string, near uint64) mutant {
	return mutant{name: name, planted: name, near: near, rare: near == rarely}
}

// brokenCluster describes a mutant that needs several brokers.
func brokenCluster(name string) mutant {
	return mutant{name: "cluster: " + name, planted: name, several: true, rare: true}
}

// brokenReplicas describes a mutant of replication. Package sim/replication covers all of those; here they show that
// real brokers are checked as closely.
func brokenReplicas(name string) mutant {
	return mutant{name: "cluster: " + name, planted: "replica: " + name, several: true, rare: true}
}

// rarely stands for a seed where it takes dozens of them.
const rarely = math.MaxUint64

// mutantTable lists every mutant that the checkers must find. It omits one that is known to be unreachable: leaders
// that do not verify transactions (KIP-890). This SDK bumps its epoch after each lost response, so late batches carry
// an old epoch and are rejected anyway.
var mutantTable = []mutant{
	broken("stable offset too far", 0),
	broken("stable offset ignored", 0),
	broken("aborted list empty", 0),
	broken("aborted list cut short", 0),
	broken("aborted list from fetch offset", 0),
	broken("aborted list first too high", 0),
	broken("aborted index not rebuilt", 0),
	broken("marker as data", 0),
	broken("duplicate window of one", rarely),
	broken("duplicate appended", rarely),
	broken("duplicate with wrong offset", rarely),
	broken("sequence unchecked", rarely),
	broken("old epoch accepted", 5),
	broken("marker closes all", 2),
	broken("producers lost on restart", 0),
	broken("snapshot without open transaction", 2),

	broken("init without bump", 4),
	broken("init leaves transaction open", 11),
	broken("end without bump", rarely),
	broken("end epoch unchecked", rarely),
	broken("prepare not persisted", 3),
	broken("prepare forgotten on load", 1),
	broken("partitions not persisted", 7),
	broken("marker missing", 0),
	broken("marker aborts one", 0),
	broken("marker twice", 0),
	broken("timeout without bump", rarely),
	broken("commit after abort", 0),
	broken("abort on load", 1),
	broken("producer id again", rarely),

	broken("offsets applied on abort", 0),
	broken("offsets dropped on commit", 0),
	broken("offsets visible early", 0),
	broken("stable not required", rarely),
	broken("generation unchecked", rarely),
	broken("first offset wins", 5),
	broken("pending lost on load", 6),

	{name: "a pipeline aborts and polls on", style: style{pollsOn: true}},
	{name: "a pipeline commits offsets after the transaction", style: style{offsetsApart: true}, near: 1},
	{name: "a pipeline commits offsets before the transaction", style: style{offsetsBefore: true}, near: 11},
	{name: "a pipeline produces outside of the transaction", style: style{producesApart: true}},
	{name: "a pipeline commits the offset of the last record", style: style{offByOne: true}},
	{name: "a pipeline reads uncommitted", style: style{uncommitted: true}, near: 2},
	{name: "a pipeline has a new transactional id each time and no generation", style: style{noGeneration: true}, near: 1},
	{name: "a pipeline commits no offsets", style: style{forgetsOffsets: true}},
	{name: "a pipeline takes failed commits for done", style: style{ignoresFailures: true}},

	{name: "a reader leaves nothing out", style: style{filter: filter{ignoresList: true}}},
	{name: "a reader leaves aborted producers out at once, until any marker", style: style{filter: filter{atOnce: true}}},
	{name: "a reader hands out markers", style: style{filter: filter{handsMarkers: true}}},

	brokenCluster("leader out of sync"),
	brokenCluster("old ISR accepted"),
	brokenCluster("restart unnoticed"),
	brokenCluster("leaderless forgotten"),
	brokenCluster("coordinator commits alone"),
	brokenReplicas("commits alone"),
	brokenReplicas("commits below the minimum"),
	brokenReplicas("acknowledges at once"),
	brokenReplicas("ignores divergence"),
	brokenReplicas("truncates at the watermark"),
}

// Every mutant of the broker must be in mutantTable exactly once. One that no test looks for proves nothing.
func TestTheBankHasEveryMistake(t *testing.T) {
	count := map[string]int{}
	names := map[string]bool{}
	for _, m := range mutantTable {
		require.False(t, names[m.name], "%q is there twice", m.name)
		names[m.name] = true
		if m.planted != "" {
			require.Contains(t, mutants.All(), m.planted)
			count[m.planted]++
		}
		require.NotEqual(t, mutant{name: m.name, near: m.near, rare: m.rare}, m, "%q makes no mistake", m.name)
	}
	for _, name := range mutants.All() {
		area, _, _ := strings.Cut(name, ": ")
		if !slices.Contains([]string{"raft", "replica", "runs", "transform"}, area) { // their simulations find those
			require.Equal(t, 1, count[name], "%q in the bank", name)
		}
	}
}

func TestAFlagThatNamesNoMistakeSaysWhichThereAre(t *testing.T) {
	_, err := named("no such thing")
	require.ErrorContains(t, err, `no mistake "no such thing"`)
	for _, m := range mutantTable {
		require.ErrorContains(t, err, "\n  "+m.name)
		one, err := theOne(m.name)
		require.NoError(t, err)
		require.Equal(t, m, one)
	}
	all, err := named("")
	require.NoError(t, err)
	require.Equal(t, mutantTable, all)
	some, err := named("marker ")
	require.NoError(t, err)
	require.Len(t, some, 5)
	_, err = theOne("marker ")
	require.ErrorContains(t, err, "marker closes all")
	one, err := theOne("marker tw")
	require.NoError(t, err)
	require.Equal(t, "marker twice", one.name)
}

// TestMutantsAreFound runs each mutant until a seed finds it. A seed that also fails without the mutant does not count.
// -v prints the table. Add the -overlay of package mutants to each command:
//
//	go test ./fakebroker/harness -run Mutants -v                                    some of those that are found soon
//	OTTLA_EFFORT=full go test ./fakebroker/harness -run Mutants -v                  all of them
//	OTTLA_EFFORT=500 go test ./fakebroker/harness -run Mutants -v                   all, from seed 0 on
//	OTTLA_EFFORT=500 go test ./fakebroker/harness -run Mutants -v -mutant marker    some of them
func TestMutantsAreFound(t *testing.T) {
	if _, ok := oneSeed(t); ok {
		t.Skip("it tries many seeds; for one, use TestTrials with -mutant")
	}
	search := wiretest.Seeds(t, 0)
	isSample := *onlyMutant == "" && len(search) == 0
	if isSample {
		mutants.SkipWithoutOverlay(t)
	}
	var table strings.Builder
	chosen, err := named(*onlyMutant)
	require.NoError(t, err)
	for i, m := range chosen {
		if isSample && (m.rare || i%wiretest.Effort(t, 12, 1) > 0) {
			continue
		}
		t.Run(m.name, func(t *testing.T) {
			seeds := search
			if len(search) == 0 {
				seeds = m.usualSeeds()
			}
			for i, seed := range seeds {
				tr := runSeed(t, seed, m)
				if len(tr.findings) == 0 {
					continue
				}
				if len(search) > 0 && len(runSeed(t, seed, mutant{several: m.several}).findings) > 0 {
					continue
				}
				fmt.Fprintf(&table, "%-64s seed %3d after %3d  %s\n", m.name, tr.seed, i+1, tr.summary())
				return
			}
			fmt.Fprintf(&table, "%-64s NOT FOUND in %d\n", m.name, len(seeds))
			t.Errorf("%d seeds from %d on have found nothing", len(seeds), seeds[0])
		})
	}
	t.Logf("\n%s", table.String())
}

// usualSeeds begins with the seed that is known to find the mutant, if there is one.
func (m mutant) usualSeeds() (seeds []uint64) {
	first := m.near
	if m.rare {
		first = 0
	}
	for i := range uint64(mostSeeds) {
		seeds = append(seeds, first+i)
	}
	return seeds
}

// mostSeeds is the number of seeds within which each mutant must be found.
const mostSeeds = 500

// TestTrials does the seeded runs without a mutant. They must find nothing.
//
//	ottla test --seeds 500 ./fakebroker/harness -run TestTrials                 many, each with its own schedule
//	ottla test --seed 17 ./fakebroker/harness -run TestTrials -v                one again, with its trace
//	ottla test --seed 17 ./fakebroker/harness -run TestTrials -v -- -mutant "marker twice"    see package mutants
func TestTrials(t *testing.T) {
	if seed, ok := oneSeed(t); ok {
		m := mutant{style: right}
		if *onlyMutant != "" {
			var err error
			m, err = theOne(*onlyMutant)
			require.NoError(t, err)
		}
		tr := runSeed(t, seed, m)
		tr.print()
		require.Empty(t, tr.findings)
		return
	}
	seeds := wiretest.Seeds(t, wiretest.Effort(t, 2, 16))
	began := time.Now()
	for _, seed := range seeds {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			tr := runSeed(t, seed, mutant{})
			if len(tr.findings) > 0 {
				t.Errorf("replay: ottla test --seed %d ./fakebroker/harness -run TestTrials -v\ntransaction.version %d\n%s", seed, tr.level, strings.Join(tr.findings, "\n"))
			}
		})
	}
	t.Logf("%d seeds in %s", len(seeds), time.Since(began).Round(time.Millisecond))
}

// print logs the trace and the findings of a run.
func (tr *seededRun) print() {
	fmt.Fprintf(os.Stderr, "seed %d, transaction.version %d, classic %t, %d entries in the log\n", tr.seed, tr.level, tr.classic, tr.log.Len())
	for _, line := range tr.trace {
		fmt.Fprintln(os.Stderr, line)
	}
	tr.logged.Load().print()
	if testing.Verbose() {
		for _, o := range tr.log.Ops() {
			fmt.Fprintln(os.Stderr, o)
		}
	}
}
