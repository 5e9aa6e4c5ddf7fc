package otelkafka_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client/otelkafka"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

func TestRecordsThatRetentionHasCostAreAMetric(t *testing.T) {
	inShop(t, func(s *shop) {
		_, err := otelkafka.Metrics(s.cl, s.opts...)
		require.NoError(s, err)
		first := s.consumer("orders", consumer.UntilEnd())
		require.NoError(s, first.Run(s.Context(), succeed))
		require.NoError(s, first.Close())
		for range 5 {
			_, err = s.p.Send(s.Context(), producer.Record{Topic: "orders"})
			require.NoError(s, err)
		}
		_, err = admin.New(s.cl).DeleteRecords(s.Context(), map[admin.TopicPartition]int64{{Topic: "orders"}: 4})
		require.NoError(s, err)

		go s.consumer("orders").Run(s.Context(), succeed)
		time.Sleep(time.Minute)
		require.Equal(s, map[string]float64{"billing orders": 3}, collect(s.T, s.metrics)["kafka.client.skipped.records"])
	})
}
