package recipes

import (
	"context"
	"net"
	"runtime"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/IBM/sarama"
	"github.com/rcrowley/go-metrics"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// sarama's meters share a goroutine that never ends. Inside a bubble the test would wait for it.
func init() { metrics.UseNilMetrics = true }

// dialer is a proxy.Dialer, the only way to give sarama other connections.
type dialer struct{ k *fakebroker.Cluster }

func (d dialer) Dial(network, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second) // sarama's Net.DialTimeout
	defer cancel()
	return d.k.DialContext(ctx, network, addr)
}

// emptyPools empties every sync.Pool. SyncProducer keeps channels in one, and a channel cannot leave its bubble.
func emptyPools() { runtime.GC(); runtime.GC() }

func TestSaramaSurvivesAKilledLeader(t *testing.T) {
	emptyPools()
	t.Cleanup(emptyPools)
	synctest.Test(t, func(t *testing.T) {
		defer time.Sleep(time.Minute)                                  // some goroutines sleep after Close, and time stops when the test ends
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute) // of virtual time
		defer cancel()
		k := fakebroker.Start(t, fakebroker.Brokers(3), fakebroker.Topic("orders", 1))
		cfg := sarama.NewConfig()
		cfg.Net.Proxy.Enable, cfg.Net.Proxy.Dialer = true, dialer{k}
		cfg.Producer.RequiredAcks, cfg.Producer.Return.Successes = sarama.WaitForAll, true
		cfg.Producer.Retry.Max, cfg.Producer.Retry.Backoff = 60, 500*time.Millisecond // a failover takes 9 s or more
		p, err := sarama.NewSyncProducer(k.Addrs(), cfg)
		require.NoError(t, err)
		defer p.Close()

		var sent, read []string
		leader := k.Leader("orders", 0)
		for i := range 10 {
			if i == 5 {
				require.NoError(t, k.Kill(ctx, leader))
			}
			sent = append(sent, strconv.Itoa(i))
			_, _, err := p.SendMessage(&sarama.ProducerMessage{Topic: "orders", Value: sarama.StringEncoder(sent[i])})
			require.NoError(t, err)
		}
		require.NotEqual(t, leader, k.Leader("orders", 0))

		c, err := sarama.NewConsumer(k.Addrs(), cfg)
		require.NoError(t, err)
		defer c.Close()
		partition, err := c.ConsumePartition("orders", 0, sarama.OffsetOldest)
		require.NoError(t, err)
		defer partition.Close()
		for len(read) < len(sent) {
			select {
			case m := <-partition.Messages():
				read = append(read, string(m.Value))
			case <-ctx.Done():
				t.Fatalf("read only %v", read)
			}
		}
		require.Equal(t, sent, read)
	})
}
