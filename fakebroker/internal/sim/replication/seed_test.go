//go:build explore

package replication

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/invariants"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
)

// usual is as many seeds as reach every place, in a few seconds.
const usual = 100

var (
	seeds   = flag.Uint64("seeds", usual, "how many seeds TestReplication runs")
	oneSeed = flag.Int64("seed", -1, "the only seed that TestReplication runs; with -v it tells what happens")
)

// outcome is what a run leaves behind.
type outcome struct {
	trace                              uint64
	steps, written, acknowledged, read int
	reach                              map[string]int
	broken                             *broken
}

// scenario is one seed: half a minute of faults, then peace, and everything has to be replicated.
func scenario(seed uint64, prepare func(w *world), log func(string, ...any)) (out outcome) {
	w := newWorld(seed, log)
	if prepare != nil {
		prepare(w)
	}
	defer func() {
		out = outcome{trace: w.Trace, steps: w.Steps, written: w.written, acknowledged: w.acknowledged, read: w.read, reach: w.Reach}
		switch r := recover().(type) {
		case nil:
		case broken:
			out.broken = &r
		default:
			panic(fmt.Sprintf("seed %d: %v", seed, r))
		}
	}()
	w.menu = drawMenu(w.fault)
	w.elr, w.quick, w.minISR = clockwork.Chance(w.fault, 2), clockwork.Chance(w.fault, 2), 1+w.fault.IntN(3)
	replicas := 1 + w.fault.IntN(4)
	switch w.menu.budget {
	case power:
		w.elr, w.minISR, replicas = true, 2+w.fault.IntN(2), 3+w.fault.IntN(2)
	case anything:
		w.unclean, w.checker.Unsafe = clockwork.Chance(w.fault, 2), true
	}
	w.Note("%s; min.insync.replicas %d, %d replicas, eligible leader replicas %t", budgetNames[w.menu.budget], w.minISR, replicas, w.elr)
	w.begin(max(replicas, 2+w.fault.IntN(4)), 1+w.fault.IntN(3), replicas)
	for _, n := range w.nodes {
		if w.menu.clocks {
			n.rate, n.offset = 0.9+float64(0.2*w.fault.Float64()), clockwork.Between(w.fault, 0, time.Hour)
		}
	}
	w.faulty = true
	w.traffic(w.menu.traffic)
	for end := w.Now.Add(30 * time.Second); w.Now.Before(end); w.misfortune() {
		w.run(clockwork.Between(w.fault, 0, w.menu.pace))
	}
	w.peace()
	w.until(60*time.Second, "all replicas are in sync and the same", w.settled)
	w.run(3 * time.Second) // followers report their log starts
	w.same()
	return
}

// wanted are places that a run of the default seeds has to reach; one that is not reached tests nothing.
var wanted = []string{
	"a crash lost records", "slow disk", "packet lost", "packet delivered twice", "packet cut off", "broker fenced",
	"leader from the eligible replicas", "unclean election", "reassignment completed", "replica removed", "stopped in order",
	"ISR change: proposed", "ISR change: applied", "ISR change: INVALID_UPDATE_VERSION", "ISR change: INELIGIBLE_REPLICA",
	"ISR change: FENCED_LEADER_EPOCH", "ISR change: NEW_LEADER_ELECTED",
	"fetch: diverging epoch", "fetch: OFFSET_OUT_OF_RANGE", "fetch: FENCED_LEADER_EPOCH", "fetch: UNKNOWN_LEADER_EPOCH", "fetch: NOT_LEADER_OR_FOLLOWER",
	"fetch: FETCH_SESSION_ID_NOT_FOUND", "fetch: INVALID_FETCH_SESSION_EPOCH", "fetch: throttled",
	"fetcher: truncating", "fetcher: does not have offset", "log started over", "a write came too late", "a leader epoch was missed",
	"truncated below the own high watermark",
	"acks=all: NONE", "acks=all: NOT_LEADER_OR_FOLLOWER", "write: NOT_ENOUGH_REPLICAS", "read from a follower", "deletion confirmed",
	"fault: crash", "fault: crash of a leader", "fault: cut", "fault: split", "fault: pause", "fault: stop in order", "fault: reassignment",
	"fault: another leader", "fault: another leader and back", "fault: records deleted", "fault: metadata late",
}

func TestReplication(t *testing.T) {
	reach, count, failed := map[string]int{}, 0, 0
	var sum outcome
	first, last := uint64(0), *seeds
	var log func(string, ...any)
	if *oneSeed >= 0 {
		first, last = uint64(*oneSeed), uint64(*oneSeed)+1
		if testing.Verbose() {
			log = t.Logf
		}
	}
	for seed := first; seed < last && failed < 5; seed++ {
		out := scenario(seed, nil, log)
		count, sum.steps, sum.written, sum.acknowledged, sum.read = count+1, sum.steps+out.steps, sum.written+out.written, sum.acknowledged+out.acknowledged, sum.read+out.read
		for place, n := range out.reach {
			reach[place] += n
		}
		if out.broken != nil {
			failed++
			t.Errorf("seed %d: %s: %s\nreplay: go test -tags explore ./fakebroker/internal/sim/replication -run TestReplication$ -seed %d -v", seed, name(out.broken.invariant), out.broken.text, seed)
			continue
		}
		if seed%50 == 0 {
			again := scenario(seed, nil, nil)
			require.Equal(t, out.trace, again.trace, "seed %d takes another course the second time", seed)
		}
	}
	t.Logf("%d runs, %d steps, %d appends, %d of them acknowledged, %d reads", count, sum.steps, sum.written, sum.acknowledged, sum.read)
	var lines []string
	for _, place := range slices.Sorted(maps.Keys(reach)) {
		lines = append(lines, fmt.Sprintf("%8d %s", reach[place], place))
	}
	t.Logf("reached:\n%s", strings.Join(lines, "\n"))
	if *oneSeed >= 0 || *seeds < usual {
		return
	}
	for _, place := range wanted {
		if reach[place] == 0 {
			t.Errorf("no seed reached %q", place)
		}
	}
}

func name(p invariants.Invariant) string {
	if p == live {
		return "not live"
	}
	return p.String()
}
