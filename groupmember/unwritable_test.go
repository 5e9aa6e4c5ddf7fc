package groupmember_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/groupmember"
)

// A coordinator that cannot write forgets a new group at once, and with it the member id that it has just given. A
// member that retries without a backoff never lets time pass here.
func TestAMemberPausesWhileItsCoordinatorCannotWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 1), fakebroker.Config("min.insync.replicas", "3"))
		cl, err := client.New(client.Cluster(k), client.Logger(nil))
		require.NoError(t, err)
		defer cl.Close()
		first, err := groupmember.Join(t.Context(), cl, groupmember.Group("first"), groupmember.Topics("orders")) // makes the topic of offsets
		require.NoError(t, err)
		require.NoError(t, first.Close())
		require.NoError(t, k.Stop(t.Context(), 3))

		m, err := groupmember.Start(cl, groupmember.Group("new"), groupmember.Topics("orders"), groupmember.Properties(map[string]string{"group.protocol": "classic"}))
		require.NoError(t, err)
		time.Sleep(10 * time.Second)
		require.Less(t, cl.Metrics().Requests, int64(200))
		require.NoError(t, k.Restart(t.Context(), 3))
		require.NoError(t, m.Await(t.Context()))
	})
}
