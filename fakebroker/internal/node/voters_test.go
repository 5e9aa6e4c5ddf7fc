package node

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/message"
)

const bothRoles = "broker,controller"

// raise requests kraft.version 1, and returns the error message, if any.
func (c *cluster) raise(validateOnly bool) string {
	resp := send[*message.UpdateFeaturesResponse](c, 1, 2, &message.UpdateFeaturesRequest{ValidateOnly: validateOnly,
		FeatureUpdates: []message.FeatureUpdateKey{{Feature: "kraft.version", MaxVersionLevel: 1, UpgradeType: 1}}})
	if resp.ErrorCode == 0 {
		return ""
	}
	return *resp.ErrorMessage
}

func TestKRaftVersionIsRaisedWhenAllVotersRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t, bothRoles, bothRoles, controllerRole)
		c.kill(2)
		time.Sleep(5 * time.Second)
		require.Contains(t, c.raise(false), "Controller 3 has not reported its directory id yet")
		c.open(2)
		time.Sleep(5 * time.Second)
		require.Empty(t, c.raise(true))
		require.Zero(t, c.nodes[0].Metadata().KRaftVersion())
		require.Empty(t, c.raise(false))
		c.kill(0) // the response has waited for the commit
		c.create(1, "after", 2)
		for _, n := range c.nodes[1:] {
			require.EqualValues(t, 1, n.Metadata().KRaftVersion())
			for _, v := range n.Metadata().Quorum().Voters() {
				require.NotZero(t, v.DirectoryID)
			}
		}
		c.close()
	})
}

// Node 1 begins a dynamic quorum, and the others join by themselves. Node 3 does so again with a new disk, and gets its replica back.
func TestControllersJoinByThemselves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startWith(t, map[string]string{"controller.quorum.voters": "", "controller.quorum.bootstrap.servers": "node-1:9093", autoJoin: "true"},
			bothRoles, bothRoles, bothRoles)
		c.create(0, "orders", 1, 3)
		time.Sleep(10 * time.Second)
		first := c.nodes[0].Metadata()
		before := first.Quorum().Voters()
		require.Equal(t, []int32{1, 2, 3}, before.IDs())

		c.kill(2)
		c.disks[2] = vfs.NewMem()
		c.open(2)
		time.Sleep(10 * time.Second)
		after := first.Quorum().Voters()
		require.Equal(t, []int32{1, 2, 3}, after.IDs())
		require.NotEqual(t, before[2].DirectoryID, after[2].DirectoryID)
		p := first.Image().Topic("orders").Partition(0)
		require.Equal(t, []int32{1, 3}, p.ISR)
		require.Equal(t, after[2].DirectoryID, p.Directory(3), "by AssignReplicasToDirs")
		c.close()
	})
}
