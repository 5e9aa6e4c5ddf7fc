//go:build explore

package quorum

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
)

// TestGrowingQuorum has the faults of TestQuorum. Meanwhile a static quorum becomes dynamic, and observers make themselves voters.
func TestGrowingQuorum(t *testing.T) {
	wanted := []string{"upgrade", "upgrade refused", "upgrade written again", "a new disk took the vote of the old one"}
	clockwork.Search{Sample: usual, Wanted: wanted}.Run(t, scenario(func(w *world) { w.grows = true }))
}

// upgrade makes every leader try to raise kraft.version now and then, even a partitioned one.
func (w *world) upgrade() {
	w.After(clockwork.Between(w.work, 0, 10*time.Second), func() {
		for _, n := range w.nodes {
			if !n.busy() && n.m.Leads() && n.m.KRaftVersion() == 0 {
				n.upgrade()
			}
		}
		w.upgrade()
	})
}

func (n *node) upgrade() {
	w := n.w
	e, err := n.m.Upgrade(n.clock(), n.m.Election().Epoch, false)
	if _, refused := errors.AsType[*machine.UpgradeError](err); refused {
		w.Sometimes("upgrade refused")
		return
	}
	if err != nil {
		w.Fail("upgrade by leader %d: %v", n.id, err)
	}
	if w.Reach["upgrade"] > 0 {
		w.Sometimes("upgrade written again")
	}
	w.Sometimes("upgrade")
	n.carryOut(nil, e)
}

// grown waits until all nodes vote. Then one of them loses its disk, and has to get its vote back by itself.
func (w *world) grown() {
	allVote := func() bool {
		l := w.leader()
		return w.settled() && l.m.KRaftVersion() == 1 && !slices.ContainsFunc(w.nodes, func(n *node) bool { return !l.m.Voters().Has(n.key()) })
	}
	w.until(time.Minute, "all nodes vote", allVote)
	if len(w.nodes) < 3 {
		return
	}
	n := w.nodes[w.fault.IntN(len(w.nodes))]
	n.replaceDisk()
	w.dynamic, n.static = true, nil
	n.start()
	w.until(time.Minute, "the new disk votes", allVote)
	w.Sometimes("a new disk took the vote of the old one")
}
