//go:build explore

package quorum

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/invariants"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
)

// usual is as many seeds as reach every place, in a second or so.
const usual = 40

var (
	seeds   = flag.Uint64("seeds", 0, "how many seeds to run; 0: a sample")
	oneSeed = flag.Int64("seed", -1, "the only seed to run; with -v it tells what happens")
)

// outcome is what a run leaves behind.
type outcome struct {
	trace   uint64
	steps   int
	written int
	reach   map[string]int
	broken  *broken
}

// scenario is one seed: forty seconds of faults, then peace, and the quorum has to work again.
func scenario(seed uint64, prepare func(w *world), log func(string, ...any)) (out outcome) {
	w := newWorld(seed, log)
	if prepare != nil {
		prepare(w)
	}
	defer func() {
		out = outcome{trace: w.Trace, steps: w.Steps, written: w.written, reach: w.Reach}
		switch r := recover().(type) {
		case nil:
		case broken:
			out.broken = &r
		default:
			panic(fmt.Sprintf("seed %d: %v", seed, r))
		}
	}()
	w.menu, w.faulty = drawMenu(w.fault), true
	w.begin(1+w.fault.IntN(5), w.fault.IntN(3), clockwork.Chance(w.fault, 2) && !w.grows)
	for _, n := range w.nodes {
		if w.menu.clocks {
			n.rate = 0.9 + 0.2*w.fault.Float64()
		}
		w.After(clockwork.Between(w.fault, 0, time.Second), func() {
			if n.m == nil {
				n.start()
			}
		})
	}
	w.traffic(100 * time.Millisecond)
	if w.dynamic || w.grows {
		w.reform()
	}
	if w.grows {
		w.upgrade()
	}
	for range 20 {
		w.run(clockwork.Between(w.fault, 0, 4*time.Second))
		w.misfortune()
		if w.loses && clockwork.Chance(w.fault, 4) {
			w.disaster()
		}
	}
	w.peace()
	w.until(30*time.Second, "a leader that writes", func() bool { return w.leader() != nil && w.write() })
	w.until(30*time.Second, "all nodes have all records", func() bool { return w.settled() })
	if w.grows {
		w.grown()
	}
	return
}

// wanted are places that a run of the default seeds has to reach; one that is not reached tests nothing. The first lines are all
// changes of role that there are.
var wanted = []string{
	"Unattached -> Unattached", "Unattached -> Prospective", "Unattached -> Follower",
	"Prospective -> Unattached", "Prospective -> Candidate", "Prospective -> Follower",
	"Candidate -> Unattached", "Candidate -> Prospective", "Candidate -> Leader", "Candidate -> Follower",
	"Leader -> Unattached", "Leader -> Resigned", "Leader -> Follower",
	"Follower -> Unattached", "Follower -> Prospective", "Follower -> Follower",
	"Resigned -> Unattached", "Resigned -> Prospective", "Resigned -> Follower",
	"a crash lost records", "crash in the middle of a step", "crash soon after a vote or a new epoch", "slow disk", "disk full",
	"request lost", "answer lost", "request delivered twice", "packet cut off", "log cut", "log cleaned", "checkpoint written", "checkpoint fetched",
	"add voter: NONE", "remove voter: NONE", "add voter: REQUEST_TIMED_OUT", "remove voter: NOT_LEADER_OR_FOLLOWER",
	"fault: new disk", "fault: clock jumps", "fault: move", "fault: leave office", "fault: split", "fault: cut", "fault: pause", "fault: crash",
}

func TestQuorum(t *testing.T) { runSeeds(t, usual, nil, wanted) }

func runSeeds(t *testing.T, sample uint64, prepare func(*world), wanted []string) {
	reach, count, steps, written, failed := map[string]int{}, 0, 0, 0, 0
	first, last := uint64(0), cmp.Or(*seeds, sample)
	var log func(string, ...any)
	if *oneSeed >= 0 {
		first, last = uint64(*oneSeed), uint64(*oneSeed)+1
		if testing.Verbose() {
			log = t.Logf
		}
	}
	for seed := first; seed < last && failed < 5; seed++ {
		out := scenario(seed, prepare, log)
		count, steps, written = count+1, steps+out.steps, written+out.written
		for place, n := range out.reach {
			reach[place] += n
		}
		if out.broken != nil {
			failed++
			t.Errorf("seed %d: %s: %s\nreplay: go test -tags explore ./fakebroker/internal/sim/quorum -run %s$ -seed %d -v", seed, name(out.broken.invariant), out.broken.text, t.Name(), seed)
			continue
		}
		if seed%20 == 0 {
			again := scenario(seed, prepare, nil)
			require.Equal(t, out.trace, again.trace, "seed %d takes another course the second time", seed)
		}
	}
	t.Logf("%d runs, %d steps, %d appends", count, steps, written)
	var lines []string
	for _, place := range slices.Sorted(maps.Keys(reach)) {
		lines = append(lines, fmt.Sprintf("%8d %s", reach[place], place))
	}
	t.Logf("reached:\n%s", strings.Join(lines, "\n"))
	if *oneSeed >= 0 || last < sample {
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
