package harness_test

import (
	"context"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// TestAQuotaHoldsWithinFivePercent: a producer that could write much more, over minutes. What it may write at once at the start does not
// count, and after that it writes by fits and starts, as with Apache Kafka.
func TestAQuotaHoldsWithinFivePercent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		limit := wiretest.Amount(t, 100_000) // bytes a second
		var log wiretest.Log
		k := fakebroker.Start(t, fakebroker.Topic("orders", 1), fakebroker.Quota(fakebroker.QuotaSpec{ClientID: "app", ProducerByteRate: float64(limit)}))
		cl, err := client.New(client.Cluster(k), client.ClientID("app"), client.Logger(log.Logger(slog.LevelInfo)))
		require.NoError(t, err)
		p, err := producer.New(cl, func(c *producer.Config) { c.BatchSize, c.BufferMemory = min(c.BatchSize, limit*8/100), 2*int64(limit) })
		require.NoError(t, err)
		value := make([]byte, 1000)
		var written, failed atomic.Int64
		ctx, cancel := context.WithCancel(t.Context())
		over := make(chan struct{})
		go func() { // ends with ctx
			defer close(over)
			for p.Submit(ctx, producer.Record{Topic: "orders", Value: value}, func(_ producer.Ack, err error) {
				if err != nil {
					failed.Add(1)
					return
				}
				written.Add(int64(len(value)))
			}) == nil {
			}
		}()
		time.Sleep(30 * time.Second)
		before, sent := written.Load(), cl.Metrics().BytesOut
		const span = 300
		time.Sleep(span * time.Second)
		rate := float64(cl.Metrics().BytesOut-sent) / span // the quota counts whole requests
		t.Logf("%.0f bytes a second, %d of them values; allowed are %d", rate, (written.Load()-before)/span, limit)
		require.InEpsilon(t, limit, rate, 0.05)
		require.Zero(t, cl.Metrics().SendErrors) // before the cancel, which may fail a Submit that waits
		cancel()
		<-over
		require.NoError(t, p.Close())
		require.Zero(t, failed.Load())
		require.Greater(t, cl.Metrics().ThrottledBy["producer_byte_rate"], span/2*time.Second)
		require.NoError(t, cl.Close())
		require.Equal(t, 1, strings.Count(log.String(), "likely_quota=producer_byte_rate broker="), "%s", &log)
		var page strings.Builder
		require.NoError(t, k.WriteMetrics(t.Context(), &page))
		require.Regexp(t, `kafka_server_quota_throttle_seconds_total{quota="producer_byte_rate",broker="1"} [1-9]`, page.String())
		require.NoError(t, k.Close())
	})
}
