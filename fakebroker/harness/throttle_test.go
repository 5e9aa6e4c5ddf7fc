package harness_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// 600 kB move from broker 1 to broker 2 at 20 kB a second, if the topic names the replica of that side.
func TestThrottledReplicasCatchUpAtTheirRate(t *testing.T) {
	for _, c := range []struct {
		side, replicas string
		least, most    time.Duration
	}{
		{"leader", "0:1", 20 * time.Second, 35 * time.Second},
		{"follower", "*", 20 * time.Second, 35 * time.Second},
		{"follower", "0:1,1:2", 0, 2 * time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := newReplicated(t, fakebroker.Config("replica.fetch.max.bytes", "10000"))
			adm := admin.New(r.cl)
			_, err := adm.CreateTopics(t.Context(), admin.NewTopic{Name: "orders", Assignment: map[int32][]int32{0: {1}},
				Configs: map[string]string{c.side + ".replication.throttled.replicas": c.replicas}})
			require.NoError(t, err)
			for id := range int32(2) {
				_, err = adm.AlterConfigs(t.Context(), admin.ConfigChange{Resource: admin.BrokerConfigs(id + 1), Name: c.side + ".replication.throttled.rate", Value: "20000"})
				require.NoError(t, err)
			}
			p, err := producer.New(r.cl)
			require.NoError(t, err)
			write := func() {
				for range 60 {
					_, err := p.Send(t.Context(), producer.Record{Topic: "orders", Value: make([]byte, 10_000)})
					require.NoError(t, err)
				}
			}
			write()
			began := time.Now()
			require.NoError(t, r.k.Reassign(t.Context(), "orders", 0, 1, 2))
			require.WithinRange(t, time.Now(), began.Add(c.least), began.Add(c.most), "%+v", c)

			began = time.Now()
			write()
			require.Less(t, time.Since(began), 2*time.Second, "a replica in sync is not throttled")
			r.close()
		})
	}
}

func TestLeadersGoBackToThePreferredReplicas(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newReplicated(t, fakebroker.Config("leader.imbalance.check.interval.seconds", "20"))
		r.create("orders")
		preferred := r.k.Leader("orders", 0)
		require.NoError(t, r.k.Restart(t.Context(), preferred))
		require.NoError(t, r.k.AwaitISR(t.Context(), "orders", 0))
		require.NotEqual(t, preferred, r.k.Leader("orders", 0))
		time.Sleep(21 * time.Second)
		require.Equal(t, preferred, r.k.Leader("orders", 0))
		r.close()
	})
}
