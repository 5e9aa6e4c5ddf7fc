//go:build explore

package replication

import (
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
)

// usual is as many seeds as reach every place, in a few seconds.
const usual = 100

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

// play is one seed: half a minute of faults, then peace, and everything has to be replicated.
func (w *world) play() {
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
	w.net.Faults = clockwork.PacketFaults{
		Lost: clockwork.OneIn(20, w.menu.loss), Twice: clockwork.OneIn(15, w.menu.twice),
		Slow: clockwork.OneIn(w.menu.slowPackets, w.menu.slowNet), SlowUpTo: 4 * time.Second,
	}
	w.traffic(w.menu.traffic)
	for end := w.Now.Add(30 * time.Second); w.Now.Before(end); w.misfortune() {
		w.run(clockwork.Between(w.fault, 0, w.menu.pace))
	}
	w.peace()
	w.until(60*time.Second, "all replicas are in sync and the same", w.settled)
	w.run(3 * time.Second) // followers report their log starts
	w.same()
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
	clockwork.Search{Sample: usual, Wanted: wanted}.Run(t, scenario(nil))
}
