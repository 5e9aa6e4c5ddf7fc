//go:build explore

package quorum

import (
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
)

// usual is as many seeds as reach every place, in a second or so.
const usual = 40

// scenario returns a scenario in which prepare sets the world up. It may be nil.
func scenario(prepare func(*world)) clockwork.Scenario {
	return func(c *clockwork.Clock) {
		w := newWorld(c)
		if prepare != nil {
			prepare(w)
		}
		w.play()
	}
}

// play is one seed: forty seconds of faults, then peace, and the quorum has to work again.
func (w *world) play() {
	w.menu, w.faulty = drawMenu(w.fault), true
	w.net.Faults = clockwork.PacketFaults{Lost: clockwork.OneIn(20, w.menu.loss),
		Twice: clockwork.OneIn(15, w.menu.twice), Slow: clockwork.OneIn(15, w.menu.slowNet), SlowUpTo: 3 * time.Second}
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
	"request lost", "answer lost", "packet delivered twice", "packet cut off", "log truncated", "log cleaned", "checkpoint written", "checkpoint fetched",
	"add voter: NONE", "remove voter: NONE", "add voter: REQUEST_TIMED_OUT", "remove voter: NOT_LEADER_OR_FOLLOWER",
	"fault: new disk", "fault: clock jumps", "fault: move", "fault: leave office", "fault: split", "fault: cut", "fault: pause", "fault: crash",
}

func TestQuorum(t *testing.T) { clockwork.Search{Sample: usual, Wanted: wanted}.Run(t, scenario(nil)) }
