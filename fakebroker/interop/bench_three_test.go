package interop

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// BenchmarkStartOfThree starts three brokers with a topic in this process, on TCP. Those of kfake share one log, and have no quorum.
// BenchmarkClusterProduce has the start of Apache Kafka.
func BenchmarkStartOfThree(b *testing.B) {
	b.Run("kfake", func(b *testing.B) {
		for b.Loop() {
			k, err := kfake.NewCluster(kfake.NumBrokers(3), kfake.SeedTopics(6, "orders"))
			b.StopTimer()
			require.NoError(b, err)
			k.Close()
			b.StartTimer()
		}
	})
	b.Run("ottla", func(b *testing.B) {
		for b.Loop() {
			k, err := fakebroker.New(fakebroker.Brokers(3), fakebroker.Listen("127.0.0.1:0"), fakebroker.Topic("orders", 6))
			b.StopTimer()
			require.NoError(b, err)
			require.NoError(b, k.Close())
			b.StartTimer()
		}
	})
}
