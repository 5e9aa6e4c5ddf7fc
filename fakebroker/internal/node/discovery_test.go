package node

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Two empty directories of three wait for the third, and then copy from it. A cluster id that the operator gives changes nothing.
func TestEmptyVotersDoNotOutvoteTheOneWithMetadata(t *testing.T) {
	for _, clusterID := range []string{"", "AAECAwQFBgcICQoLDA0ODw"} {
		synctest.Test(t, func(t *testing.T) {
			c := newHosts(t, 3, false)
			for _, h := range c.all {
				h.adjust = func(o *Options) { o.ClusterID = clusterID }
			}
			c.found()
			id := c.orders().ID
			c.stop(c.all...)
			c.all[0].disk, c.all[1].disk = vfs.NewMem(), vfs.NewMem()
			c.start(c.all[:2]...)
			time.Sleep(6 * time.Second)
			require.Nil(t, c.newest(), "no node is ready")
			c.start(c.all[2])
			c.awaitReady(c.all...)
			for _, h := range c.all {
				require.Equal(t, id, h.node.Load().Metadata().Image().Topic("orders").ID)
				_, err := h.disk.Stat("/data/__cluster_metadata-0/catching-up")
				require.ErrorIs(t, err, vfs.ErrNotExist)
			}
		})
	}
}

func TestTheFirstDynamicVoterFollowsTheClusterThatCallsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newHosts(t, 3, true)
		c.found()
		id, first := c.orders().ID, c.all[0]
		c.kill(first)
		first.disk = vfs.NewMem()
		c.start(first)
		c.awaitReady(first)
		require.Equal(t, id, first.node.Load().Metadata().Image().Topic("orders").ID)
		require.Contains(t, first.log.warnings(), "founds no new cluster")
		c.await("it has its replicas again", c.inSync)
	})
}

// No node contacts the first dynamic voter while the others are down. It is advised to empty its directory only while
// that has no topics.
func TestOnlyAStrangerWithoutTopicsIsAdvisedToEmptyItsDirectory(t *testing.T) {
	for _, topics := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := newHosts(t, 3, true)
			c.found()
			c.stop(c.all...)
			first := c.all[0]
			first.disk = vfs.NewMem()
			c.start(first)
			c.awaitReady(first)
			if topics {
				c.create("invoices", []int32{1})
			}
			c.start(c.all[1:]...)
			c.awaitReady(c.all[1:]...)
			time.Sleep(2 * time.Second)
			advice := map[bool]string{false: "has no topics: stop the node, check its mount and --data, or else empty it", true: "keep it"}
			require.Contains(t, first.log.warnings(), advice[topics])
			require.NotContains(t, first.log.warnings(), advice[!topics])
			channelOptions := c.all[1].log.warnings() + c.all[2].log.warnings()
			require.Regexp(t, `belongs to another cluster.*address=node-1:9093.*delete nothing`, channelOptions)
			require.NotContains(t, channelOptions, "empty")
		})
	}
}

func TestNewClusterNeedsOnlyAMajorityAndWorksOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newHosts(t, 3, false)
		founder := c.all[2]
		founder.adjust = func(o *Options) { o.Peers.NewCluster = true }
		c.start(c.all[1:]...)
		c.awaitReady(c.all[1:]...)
		c.start(c.all[0])
		c.awaitReady(c.all[0])
		c.stop(founder)
		c.start(founder)
		<-founder.opened
		require.ErrorContains(t, founder.err, "--new-cluster is only for the first start")
	})
}

func TestControllersWithoutABrokerStartOneAfterTheOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newHosts(t, 3, false)
		for _, i := range []int{1, 2, 0} {
			h := c.all[i]
			h.properties["process.roles"] = controllerRole
			c.start(h)
			c.awaitReady(h)
			if i == 1 { // it can stop before it knows its cluster
				c.stop(h)
				c.start(h)
			}
		}
		broker := c.add(4, "node-4", map[string]string{"process.roles": brokerRole, "controller.quorum.voters": c.all[0].properties["controller.quorum.voters"]})
		c.start(broker)
		c.awaitReady(c.all...)
		c.stop(c.all...)
	})
}

func TestTheFirstDynamicVoterNamesTheSafeFlags(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newHosts(t, 3, true)
		c.found()
		first := c.all[0]
		require.Regexp(t, "so it founds one.*--join.*--new-cluster", first.log.warnings())
		c.stop(first)
		c.start(first)
		c.awaitReady(first)
		require.Contains(t, first.log.warnings(), "start it with --join node-2:9093,node-3:9093")
		require.NotContains(t, c.all[1].log.warnings(), "--join")
	})
}

func TestVotersWithPartitionsDoNotFoundANewCluster(t *testing.T) {
	for _, voters := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			c := newHosts(t, voters, false)
			c.start(c.all...)
			c.awaitReady(c.all...)
			c.create("orders", []int32{1, 2, 3}[:voters])
			c.stop(c.all...)
			for _, h := range c.all {
				require.NoError(t, h.disk.RemoveAll(metadataLog("/data")))
			}
			c.start(c.all...)
			time.Sleep(time.Minute)
			var refusals error
			for _, h := range c.all {
				require.Nil(t, h.node.Load())
				require.True(t, hasOrders(h.disk))
				c.kill(h)
				refusals = errors.Join(refusals, h.err)
			}
			require.ErrorContains(t, refusals, "has no metadata log: check the mounts and --data. --new-cluster founds")

			for _, h := range c.all {
				h.adjust = func(o *Options) { o.Peers.NewCluster = true }
			}
			c.start(c.all...)
			c.awaitReady(c.all...)
		})
	}
}

// A voter without partitions cannot know that the cluster has had topics, so the others must not elect it.
func TestAVoterWithoutPartitionsFoundsNoClusterForThoseWithSome(t *testing.T) {
	for _, bare := range []int{0, 2} {
		for _, lost := range []string{metadataLog("/data"), "/data"} {
			synctest.Test(t, func(t *testing.T) {
				c := newHosts(t, 3, false)
				for _, h := range c.all {
					h.adjust = func(o *Options) { o.ClusterID = "AAECAwQFBgcICQoLDA0ODw" }
				}
				c.start(c.all...)
				c.awaitReady(c.all...)
				c.create("orders", slices.Delete([]int32{1, 2, 3}, bare, bare+1))
				c.stop(c.all...)
				require.NoError(t, c.all[bare].disk.RemoveAll(lost))
				owners := slices.Delete(slices.Clone(c.all), bare, bare+1)
				for _, h := range owners {
					require.NoError(t, h.disk.RemoveAll(metadataLog("/data")))
				}

				c.start(c.all...)
				time.Sleep(30 * time.Second)
				for _, h := range owners {
					require.True(t, hasOrders(h.disk))
					require.Contains(t, h.log.warnings(), "has no metadata log")
				}
				require.Nil(t, c.newest(), "no node is ready")
			})
		}
	}
}

func TestAVoterWithPartitionsGetsItsMetadataFromTheOthers(t *testing.T) {
	for _, lost := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			c := newHosts(t, 3, false)
			c.found()
			id := c.orders().ID
			c.stop(c.all...)
			for _, h := range c.all[:lost] {
				require.NoError(t, h.disk.RemoveAll(metadataLog("/data")))
			}
			c.start(c.all...)
			c.awaitReady(c.all...)
			require.Equal(t, id, c.orders().ID)
			for _, h := range c.all {
				require.True(t, hasOrders(h.disk))
			}
		})
	}
}
