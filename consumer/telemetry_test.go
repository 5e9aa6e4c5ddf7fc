package consumer_test

import (
	"maps"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
)

func TestMetricsArePushedAsTheClusterAsks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
		operator, err := client.New(client.Cluster(k), client.PushMetrics(false))
		require.NoError(t, err)
		defer operator.Close()
		all := admin.ClientMetrics{Name: "all", Metrics: []string{"*"}, Interval: time.Second}
		require.NoError(t, admin.New(operator).SetClientMetrics(t.Context(), all))
		c, err := client.New(client.Cluster(k), client.ClientID("shop"))
		require.NoError(t, err)
		defer c.Close()
		var orders atomic.Int64
		orders.Store(41)
		read := func() float64 { return float64(orders.Load()) }
		_, err = c.RegisterMetric(client.PushedMetric{Name: "com.example.orders", Sum: true, Read: read})
		require.NoError(t, err)
		p, err := producer.New(c)
		require.NoError(t, err)
		r, err := consumer.New(c, consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
		require.NoError(t, err)
		for range 3 {
			_, err = p.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte("book")})
			require.NoError(t, err)
			_, err := r.Poll(t.Context(), 10)
			require.NoError(t, err)
			time.Sleep(3 * time.Second)
		}
		require.False(t, c.InstanceID().IsZero())
		orders.Add(1)
		_, err = p.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte("pen")})
		require.NoError(t, err)
		require.NoError(t, c.Close())
		got := make(map[string]float64)
		for _, m := range k.ClientMetrics() {
			if maps.Equal(m.Labels, map[string]string{"group_id": "billing"}) {
				got[strings.TrimPrefix(m.Name, "org.apache.kafka.")] = m.Value
			}
		}
		require.EqualValues(t, 4, got["producer.record.send.total"], "the last push has the last record")
		require.EqualValues(t, 3, got["consumer.fetch.manager.records.consumed.total"])
		require.EqualValues(t, 42, got["com.example.orders"])
		require.Greater(t, k.Requests(wire.KeyPushTelemetry), int64(5))
	})
}
