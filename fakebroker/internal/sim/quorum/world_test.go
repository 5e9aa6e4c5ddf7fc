package quorum

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/invariants"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
	"github.com/ottla-kafka/ottla/wire"
)

// world is one run: a quorum, its network and who writes to it.
type world struct {
	*clockwork.Clock
	net     *clockwork.Network
	dynamic bool      // the voters stand in the log (kraft.version 1)
	grows   bool      // see TestGrowingQuorum
	loses   bool      // see TestLossOfDisksInAQuorum
	quiet   time.Time // no process starts before: what was under way to a lost disk has not survived its machine

	// Streams of chance, one for each purpose, so that a new draw of one does not shift the others.
	disk, work, fault, roles *rand.Rand

	menu    menu
	faulty  bool
	calm    bool // in scripts: timeouts are not random
	nodes   []*node
	checker *invariants.Checker
	// Planted bugs of the driver:
	late     bool // messages leave before the disk has what they promise
	eager    bool // the state machine reads what is not committed
	hasty    bool // so does a checkpoint
	dirs     byte
	serial   int
	tickets  uint64
	requests map[uint64]func(response)
}

func newWorld(c *clockwork.Clock) *world {
	w := &world{Clock: c, net: clockwork.NewNetwork(c, 500*time.Microsecond, 5*time.Millisecond),
		disk: c.Stream("disk"), work: c.Stream("work"), fault: c.Stream("fault"), roles: c.Stream("roles"),
		requests: map[uint64]func(response){}}
	w.checker = invariants.New(func(p invariants.Invariant, text string) { c.Violated(p.String(), text) })
	return w
}

func (w *world) run(d time.Duration) { w.Run(d, func() {}) }

// until lets time pass until something is so.
func (w *world) until(limit time.Duration, what string, ok func() bool) {
	for end := w.Now.Add(limit); !ok(); {
		if !w.Now.Before(end) {
			w.Fail("not within %s: %s\n%s", limit, what, w.describe())
		}
		w.run(10 * time.Millisecond)
	}
}

func (w *world) describe() (text string) {
	for _, n := range w.nodes {
		text += fmt.Sprintf("%d: ", n.id)
		if n.m == nil {
			text += "down\n"
			continue
		}
		e := n.m.Election()
		text += fmt.Sprintf("%s epoch %d leader %d voted %d log %d-%d high %d voters %v\n", n.m.Role(), e.Epoch, e.Leader, e.Voted.ID,
			n.m.Log().Start, n.m.Log().End, n.m.HighWatermark(), n.m.Voters().IDs())
	}
	return text
}

// begin makes nodes; the first of them are the voters.
func (w *world) begin(voters, observers int, dynamic bool) {
	w.dynamic = dynamic
	for id := int32(1); id <= int32(voters+observers); id++ {
		w.nodes = append(w.nodes, &node{w: w, id: id, dir: w.directory(), disk: newDisk(w), rate: 1})
	}
	var set machine.Voters
	for _, n := range w.nodes[:voters] {
		v := n.voter()
		if !dynamic {
			v.DirectoryID = wire.UUID{}
		}
		set = append(set, v)
	}
	for i, n := range w.nodes {
		if dynamic && i < voters {
			n.disk.format(set)
		}
		n.static = set
		if dynamic {
			n.static = nil
		}
	}
}

func (w *world) directory() wire.UUID {
	w.dirs++
	return wire.UUID{15: w.dirs + 100}
}

func (w *world) ids() (ids []int32) {
	for _, n := range w.nodes {
		ids = append(ids, n.id)
	}
	return ids
}

func (w *world) node(id int32) *node { return w.nodes[id-1] }

// leader is the node that leads the newest epoch and may write; nil if there is none.
func (w *world) leader() (best *node) {
	for _, n := range w.nodes {
		if n.m != nil && n.m.Leads() && (best == nil || n.m.Election().Epoch > best.m.Election().Epoch) {
			best = n
		}
	}
	return best
}

// write has the leader append some records.
func (w *world) write() bool {
	n := w.leader()
	if n == nil || n.busy() {
		return false
	}
	var values [][]byte
	for range 1 + w.work.IntN(3) {
		w.serial++
		values = append(values, fmt.Appendf(nil, "%08d", w.serial))
	}
	n.append(values)
	return true
}

// traffic writes now and then.
func (w *world) traffic(pause time.Duration) {
	w.After(clockwork.Between(w.work, 0, 2*pause), func() {
		w.write()
		w.traffic(pause)
	})
}

// settled reports whether all nodes run, and have all that the leader has.
func (w *world) settled() bool {
	l := w.leader()
	if l == nil || l.m.HighWatermark() != l.m.Log().End {
		return false
	}
	return !slices.ContainsFunc(w.nodes, func(n *node) bool {
		return n.m == nil || n.m.HighWatermark() != l.m.HighWatermark() || n.m.Election().Leader != l.id
	})
}
