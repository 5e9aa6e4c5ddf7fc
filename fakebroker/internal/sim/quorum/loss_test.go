//go:build explore

package quorum

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
)

var losingDisks = scenario(func(w *world) { w.loses = true })

// TestLossOfDisksInAQuorum runs seeds in which, now and then, all processes end, any subset of the disks is lost, and the nodes start in any
// order. One voter keeps all that is committed, and that has to be enough: all promises hold.
func TestLossOfDisksInAQuorum(t *testing.T) {
	wanted := []string{"a minority of the disks is lost", "most disks are lost"}
	clockwork.Search{Sample: 12, Wanted: wanted}.Run(t, losingDisks)
}

// In the first seed an empty voter would elect one that lags. In the second, it would elect a founder whose disk was too full for any record.
func TestAnEmptyVoterElectsNoShorterLog(t *testing.T) {
	for _, seed := range []uint64{28, 465} {
		require.Nil(t, clockwork.New(seed).Play(losingDisks))
	}
}

// disaster loses disks, if a voter has everything.
func (w *world) disaster() {
	l := w.leader()
	if l == nil || slices.ContainsFunc(w.nodes, func(n *node) bool { return n.m != nil && n.m.Election().Epoch > l.m.Election().Epoch }) || !w.checker.Complete(l.key()) {
		return
	}
	voters := l.m.Voters()
	if w.dynamic && (!w.settled() || l.m.Log().Voters[len(l.m.Log().Voters)-1].Offset >= l.m.HighWatermark()) {
		return // the voters may be others
	}
	keeper := w.nodes[w.fault.IntN(len(w.nodes))]
	if !voters.Has(keeper.key()) || !w.checker.Complete(keeper.key()) {
		keeper = l
	}
	w.Note("-- disaster, node %d keeps its disk", keeper.id)
	lost := 0
	for _, v := range voters {
		if !voters.Has(w.node(v.ID).key()) {
			lost++ // earlier
		}
	}
	for _, n := range w.nodes {
		n.crash()
		// A dynamic quorum counts directories, not nodes: without most of them it stays down, as Apache Kafka's does.
		if n != keeper && clockwork.Chance(w.fault, 2) && (!w.dynamic || 2*(lost+1) < len(voters)) {
			if voters.Has(n.key()) {
				lost++
			}
			w.checker.Lost(n.key())
			n.replaceDisk()
		}
	}
	if 2*lost >= len(voters) {
		w.Sometimes("most disks are lost")
	} else if lost > 0 {
		w.Sometimes("a minority of the disks is lost")
	}
	w.menu.change = w.menu.change && !w.dynamic // a voter without a disk counts as failed, so no other may be removed
	w.quiet = w.Now.Add(3 * time.Second)
	for _, n := range w.nodes {
		w.After(clockwork.Between(w.fault, 3*time.Second, 10*time.Second), func() {
			if n.m == nil {
				n.start()
			}
		})
	}
}
