package otelkafka

import (
	"context"
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func (c *seriesCache) len() (n int) {
	for range c.entries.Range {
		n++
	}
	return n
}

// Topics come and go in waves. Each gets one record, which is sent, processed and committed. The quick sample has
// 2,500 topics, which is also more than a cache holds.
func TestAPatternThatMeets10000TopicsLeavesNoGrowingCache(t *testing.T) {
	const each = 250
	waves := wiretest.Effort(t, 2500, 10_000) / each
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Config("offsets.topic.num.partitions", "1"))
		cl, err := client.New(client.Cluster(k), client.Logger(slog.New(slog.DiscardHandler)))
		require.NoError(t, err)
		defer cl.Close()
		deltas := sdkmetric.NewManualReader(sdkmetric.WithTemporalitySelector(sdkmetric.DeltaTemporalitySelector))
		opts := []Option{TracerProvider(sdktrace.NewTracerProvider()), MeterProvider(sdkmetric.NewMeterProvider(sdkmetric.WithReader(deltas)))}
		tracing := Producer(cl, opts...)
		var producing producer.Config
		tracing(&producing)
		var traced *consuming
		c, err := consumer.New(cl, consumer.Group("billing"), consumer.Pattern("tenant-.*"), consumer.From(consumer.Earliest),
			func(cfg *consumer.Config) { traced = newInstruments(cl, opts).addTo(cfg) })
		require.NoError(t, err)
		handled := make(chan struct{}, each)
		go c.Run(t.Context(), func(context.Context, consumer.Record) error { // ends with the client
			handled <- struct{}{}
			return nil
		})

		caches := []*seriesCache{&producing.Interceptors[0].(*sending).sends, &traced.polls, &traced.calls, &traced.commits}
		for wave := range waves {
			var topics []string
			for i := range each {
				topic := fmt.Sprint("tenant-", wave*each+i)
				topics = append(topics, topic)
				require.NoError(t, k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: topic, Partitions: 1}))
			}
			p, err := producer.New(cl, tracing) // all share one cache, and none keeps looking for deleted topics
			require.NoError(t, err)
			require.NoError(t, p.Warm(t.Context(), topics...))
			for _, topic := range topics {
				require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: topic}, nil))
			}
			require.NoError(t, p.Close())
			for range each {
				<-handled
			}
			time.Sleep(2 * c.Config().Group.AutoCommitInterval)

			require.ElementsMatch(t, topics, consumedTopics(t, deltas))
			for _, cache := range caches {
				require.Positive(t, cache.len(), cache.operation.name)
				require.LessOrEqual(t, cache.len(), maxSeries, cache.operation.name)
			}
			_, err = admin.New(cl).DeleteTopics(t.Context(), topics...)
			require.NoError(t, err)
		}
		require.NoError(t, c.Close())
		require.Empty(t, traced.open)
	})
}

// consumedTopics returns the topic of each record that was counted since the last call.
func consumedTopics(t *testing.T, deltas *sdkmetric.ManualReader) (topics []string) {
	var all metricdata.ResourceMetrics
	require.NoError(t, deltas.Collect(t.Context(), &all))
	for _, m := range all.ScopeMetrics[0].Metrics {
		if m.Name != "messaging.client.consumed.messages" {
			continue
		}
		for _, point := range m.Data.(metricdata.Sum[int64]).DataPoints {
			topic, _ := point.Attributes.Value("messaging.destination.name")
			for range point.Value {
				topics = append(topics, topic.AsString())
			}
		}
	}
	return topics
}
