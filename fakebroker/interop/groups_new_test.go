package interop

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// franz-go uses the classic protocol, for which Apache Kafka delays a group's first rebalance.
func TestANewGroupOfFranzGoDoesNotWait(t *testing.T) {
	firstRecord := func(opts ...fakebroker.Option) (took time.Duration) {
		synctest.Test(t, func(t *testing.T) {
			k := fakebroker.Start(t, append(opts, fakebroker.Topic("orders", 1))...)
			start := time.Now()
			cl, err := kgo.NewClient(kgo.SeedBrokers(k.Addrs()...), kgo.Dialer(k.DialContext),
				kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"))
			require.NoError(t, err)
			defer cl.Close()
			require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "orders"}).FirstErr())
			require.Equal(t, 1, cl.PollFetches(t.Context()).NumRecords())
			took = time.Since(start)
			t.Log("the first record came after", took)
		})
		return took
	}
	require.Less(t, firstRecord(), time.Second)
	require.GreaterOrEqual(t, firstRecord(fakebroker.Config("group.initial.rebalance.delay.ms", "3000")), 3*time.Second)
}
