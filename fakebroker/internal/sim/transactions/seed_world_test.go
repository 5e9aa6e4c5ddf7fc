//go:build explore

package transactions

import (
	"errors"
	"math/rand/v2"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
)

// The timeouts of a seed are short, so that two virtual minutes hold many transactions.
const (
	seedTimeout = 6 * time.Second // transaction.timeout.ms
	seedCheck   = time.Second     // transaction.abort.timed.out.transaction.cleanup.interval.ms
	seedID      = "tx"            // the transactional id that all sessions want
	seedGroup   = "g"
)

var (
	errBroken  = errors.New("connection ended")
	errTimeout = errors.New("no response in time")
)

// world is one run: two brokers, of which one coordinates transactions and each leads a partition of out, and one after the
// other, and now and then beside each other, sessions that carry numbers from an input to out.
type world struct {
	*clockwork.Clock
	level int16 // transaction.version
	net   *clockwork.Network

	// Streams of chance, one for each purpose, so that a new draw of one does not shift the others.
	work, fault *rand.Rand

	menu    menu
	faulty  bool
	up      [3]bool // by broker id
	coord   *coordinating
	leaders [2]*leader // of out-0, out-1
	offsets *offsets
	nodes   []*node
	checker checker
}

func newWorld(c *clockwork.Clock, level int16) *world {
	w := &world{Clock: c, level: level, faulty: true, up: [3]bool{1: true, 2: true},
		net:  clockwork.NewNetwork(c, time.Millisecond, 20*time.Millisecond),
		work: c.Stream("work"), fault: c.Stream("fault")}
	w.menu = drawMenu(w.fault)
	w.net.Faults = clockwork.PacketFaults{Lost: clockwork.OneIn(60, w.menu.loss),
		Slow: clockwork.OneIn(40, w.menu.slow), SlowUpTo: 4 * time.Second}
	w.checker.init(w)
	w.coord = newCoordinating(w)
	for i := range w.leaders {
		w.leaders[i] = newLeader(w, int32(i), int32(i+1))
	}
	w.offsets = newOffsets(w)
	return w
}

func (w *world) run(d time.Duration) { w.Run(d, w.check) }
