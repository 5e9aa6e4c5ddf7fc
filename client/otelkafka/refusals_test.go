package otelkafka_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/otelkafka"
	"github.com/ottla-kafka/ottla/consumer"
)

func TestRefusedCallsAreAMetric(t *testing.T) {
	inShop(t, func(s *shop) {
		_, err := otelkafka.Metrics(s.cl, s.opts...)
		require.NoError(s, err)
		go s.consumer("orders").Run(s.Context(), func(context.Context, consumer.Record) error {
			return consumer.Busy(consumer.RetryAfter(errors.New("429"), 25*time.Second))
		})

		time.Sleep(time.Minute)
		require.Equal(s, map[string]float64{"billing orders": 3}, collect(s.T, s.metrics)["kafka.client.handler.refusals"])
	})
}
