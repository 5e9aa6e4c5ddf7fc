package otelkafka_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/attribute"
	sdkmetric "go.opentelemetry.io/otel/sdk/metric"
	"go.opentelemetry.io/otel/sdk/metric/metricdata"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/otelkafka"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// collect returns the values of each metric by role, cause, group and topic. A histogram gives its sum.
func collect(t *testing.T, reader *sdkmetric.ManualReader) map[string]map[string]float64 {
	var all metricdata.ResourceMetrics
	require.NoError(t, reader.Collect(t.Context(), &all))
	got := map[string]map[string]float64{}
	for _, scope := range all.ScopeMetrics {
		for _, m := range scope.Metrics {
			got[m.Name] = map[string]float64{}
			switch data := m.Data.(type) {
			case metricdata.Sum[float64]:
				for _, p := range data.DataPoints {
					got[m.Name][subject(p.Attributes)] += p.Value
				}
			case metricdata.Gauge[float64]:
				for _, p := range data.DataPoints {
					got[m.Name][subject(p.Attributes)] += p.Value
				}
			case metricdata.Histogram[float64]:
				for _, p := range data.DataPoints {
					got[m.Name][subject(p.Attributes)] += p.Sum
				}
			}
		}
	}
	return got
}

func subject(set attribute.Set) string {
	var words []string
	for _, key := range []attribute.Key{
		"kafka.wait.role", "kafka.wait.cause", "messaging.consumer.group.name", "messaging.destination.name",
	} {
		if v, ok := set.Value(key); ok {
			words = append(words, v.AsString())
		}
	}
	return strings.Join(words, " ")
}

func TestMetricsByTopicAndTheLagOfARetryTopic(t *testing.T) {
	inShop(t, func(s *shop) {
		_, err := otelkafka.Metrics(s.cl, s.opts...)
		require.NoError(s, err)
		_, err = s.p.Send(s.Context(), producer.Record{Topic: "orders", Value: []byte("bad")})
		require.NoError(s, err)
		go s.consumer("orders").Run(s.Context(), func(_ context.Context, r consumer.Record) error {
			time.Sleep(time.Second)
			if string(r.Value) == "bad" {
				return consumer.Permanent(errors.New("bad"))
			}
			return errors.New("early")
		}, consumer.Attempts(2), consumer.RetryTopic("bills", time.Hour), consumer.DeadLetter("dead"))
		time.Sleep(2 * time.Minute)

		got := collect(s.T, s.metrics)
		for name, want := range map[string]float64{
			"fetched.records": 2, "handler.calls": 3, "handler.time": 3, "handler.retries": 2, "dead_letters": 1,
			"assigned.partitions": 1,
		} {
			require.Equal(s, want, got["kafka.client."+name]["billing orders"], name)
		}
		require.Equal(s, map[string]float64{"orders": 2, "bills": 1, "dead": 1}, got["kafka.client.sent.records"])
		require.Positive(s, got["kafka.client.sent.size"]["orders"])
		require.Equal(s, map[string]float64{"billing orders": 0, "billing-retry bills": 0}, got["kafka.client.lag.age"])
		require.Greater(s, got["kafka.client.wait.age"]["consumer chosen billing-retry bills"], 60.0)
	})
}

func TestSeriesAreBoundedWhen5000TopicsWait(t *testing.T) {
	inShop(t, func(s *shop) {
		_, err := otelkafka.Metrics(s.cl, s.opts...)
		require.NoError(s, err)
		for i := range 5000 {
			topic := fmt.Sprint("tenant-", i)
			seam.Track(s.cl, client.Wait{Role: "producer", Topic: topic}).Waiting(nil)
			seam.MeterOf(s.cl).Topic(topic, "").SendErrors.Add(1)
		}
		time.Sleep(4 * time.Second)

		got := collect(s.T, s.metrics)
		require.Len(s, got["kafka.client.wait.age"], 501)
		require.Equal(s, 4.0, got["kafka.client.wait.age"]["producer slow (other)"])
		require.Len(s, got["kafka.client.send.errors"], 501)
		require.Equal(s, 4501.0, got["kafka.client.send.errors"]["(other)"])
	})
}

func TestRecordsThatAreSetAside(t *testing.T) {
	inShop(t, func(s *shop) {
		_, err := otelkafka.Metrics(s.cl, s.opts...)
		require.NoError(s, err)
		for i := range 50 {
			_, err = s.p.Send(s.Context(), producer.Record{Topic: "orders", Key: fmt.Append(nil, i)})
			require.NoError(s, err)
		}
		repaired := time.Now().Add(3 * time.Minute)
		go s.consumer("orders").Run(s.Context(), func(_ context.Context, r consumer.Record) error {
			if string(r.Key) == "7" && time.Now().Before(repaired) {
				return errors.New("down")
			}
			return nil
		}, consumer.SetAside(1<<20), consumer.Buffer(10), consumer.Attempts(1000))
		time.Sleep(2 * time.Minute)

		got := collect(s.T, s.metrics)
		require.Equal(s, map[string]float64{"billing orders": 2}, got["kafka.client.set_aside.records"])
		require.Greater(s, got["kafka.client.set_aside.age"]["billing orders"], 100.0)
		require.Equal(s, map[string]float64{"billing orders": 0}, got["kafka.client.lag.age"])

		time.Sleep(2 * time.Minute)
		require.Empty(s, collect(s.T, s.metrics)["kafka.client.set_aside.records"])
	})
}
