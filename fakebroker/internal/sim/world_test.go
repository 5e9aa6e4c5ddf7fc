//go:build explore

package sim

import (
	"math/rand/v2"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
)

// The timeouts of all members. They are short, so that two virtual minutes hold many rebalances.
const (
	session    = 10 * time.Second
	rebalance  = 20 * time.Second
	heartbeat  = time.Second
	reconverge = 2 * (session + rebalance)
)

// world is one run.
type world struct {
	*clockwork.Clock
	fleet fleet
	net   *clockwork.Network

	// Streams of chance, one for each purpose, so that a new draw of one does not shift the others.
	work, fault, ids *rand.Rand

	menu    menu // which faults this seed has
	faulty  bool // they happen at present
	topics  topics
	brokers *brokers
	nodes   []*node
	made    int
	checker checker
}

func newWorld(c *clockwork.Clock, f fleet) *world {
	w := &world{Clock: c, fleet: f, faulty: true, net: clockwork.NewNetwork(c, time.Millisecond, 30*time.Millisecond),
		work: c.Stream("work"), fault: c.Stream("fault"), ids: c.Stream("ids")}
	w.menu = drawMenu(w.fault)
	w.net.Faults = clockwork.PacketFaults{Lost: clockwork.OneIn(80, w.menu.loss),
		Slow: clockwork.OneIn(40, w.menu.slow), SlowUpTo: 4 * time.Second}
	w.checker.init(w)
	w.topics.init(w)
	w.brokers = newBrokers(w)
	return w
}

// run lets time pass; every event is followed by the checks.
func (w *world) run(d time.Duration) { w.Run(d, w.check) }
