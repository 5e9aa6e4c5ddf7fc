package node

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// TestTrialsOfLostDirectories: any subset of three nodes starts on empty data directories, in any order, with either kind of quorum.
// Later some of the old directories come back, as a missing mount does. No directory ever loses its topic.
func TestTrialsOfLostDirectories(t *testing.T) {
	eachSeed(t, wiretest.Effort(t, 2, 6), func(t *testing.T, r *rand.Rand) {
		dynamic, subset, othersRun := r.IntN(2) == 0, 1+r.IntN(7), r.IntN(3) == 0
		c := newHosts(t, 3, dynamic)
		c.found()
		id := c.orders().ID
		var lost, down []*host
		old := map[*host]vfs.FS{}
		for i, h := range c.all {
			old[h] = h.disk
			if subset&(1<<i) != 0 {
				lost = append(lost, h)
			}
			if subset&(1<<i) != 0 || !othersRun {
				down = append(down, h)
			}
		}
		t.Logf("dynamic %t, lost (node 1 is the last digit) %03b, the others run %t", dynamic, subset, othersRun)
		startInAnyOrder := func(all []*host) {
			for _, i := range r.Perm(len(all)) {
				t.Logf("%s starts", all[i].name)
				c.start(all[i])
				time.Sleep([]time.Duration{0, time.Second, 5 * time.Second}[r.IntN(3)])
			}
		}
		check := func() {
			for _, h := range c.all {
				require.True(t, hasOrders(old[h]), "%s has given up its records", h.name)
				if h.disk != old[h] {
					continue
				}
				require.NotRegexp(t, `empty (directory|it|its)`, h.log.String(), "%s is advised to destroy good data", h.name)
				if n := h.node.Load(); n != nil {
					orders := n.Metadata().Image().Topic("orders")
					require.True(t, orders != nil && orders.ID == id, "%s follows a history that was founded without it", h.name)
				}
			}
		}

		for _, h := range down {
			c.kill(h)
		}
		for _, h := range lost {
			h.disk = vfs.NewMem()
		}
		startInAnyOrder(down)
		// A static quorum gets its metadata back from one directory, a dynamic one from a majority. The first node of a dynamic quorum
		// knows no other one, and notices only those that run.
		mayFound := len(lost) == 3 || dynamic && subset&1 != 0 && !othersRun
		if !mayFound && (!dynamic || len(lost) == 1) {
			c.awaitReady(c.all...)
		} else {
			time.Sleep(12 * time.Second)
		}
		check()
		for _, h := range lost {
			if n := h.node.Load(); n != nil && !mayFound {
				require.NotNil(t, n.Metadata().Image().Topic("orders"), "%s is ready, and tells clients that their topic does not exist", h.name)
			}
		}

		if !mayFound { // the cluster has gone on, and an old directory is just out of date
			return
		}
		back := slices.Clone(lost[:1+r.IntN(len(lost))])
		for _, h := range back {
			c.kill(h)
			h.disk = old[h]
			h.log.Reset()
		}
		startInAnyOrder(back)
		time.Sleep(12 * time.Second)
		check()
	})
}
