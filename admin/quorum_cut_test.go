package admin_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
)

func TestDescribeQuorumGoesPastABrokerThatIsCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3))
		for id := int32(1); id <= 3; id++ {
			cl, err := client.New(client.Cluster(k), func(c *client.Config) { c.Seeds = k.Addrs()[id-1 : id] })
			require.NoError(t, err)
			adm := admin.New(cl)
			cut := k.Net().Split(id)
			time.Sleep(6 * time.Second)
			began := time.Now()
			q, err := adm.DescribeQuorum(t.Context())
			require.NoError(t, err)
			require.NotEqual(t, id, q.Leader)
			require.Less(t, time.Since(began), 2*time.Second)
			require.NoError(t, cl.Close())
			cut.Heal()
			time.Sleep(3 * time.Second)
		}
	})
}
