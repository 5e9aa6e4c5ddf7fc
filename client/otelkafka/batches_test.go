package otelkafka_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"

	"github.com/ottla-kafka/ottla/client/otelkafka"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

func TestABatchHasASpanAndADuration(t *testing.T) {
	inShop(t, func(s *shop) {
		first := id(s.last("send orders"))
		_, err := s.p.Send(s.Context(), producer.Record{Topic: "orders"})
		require.NoError(s, err)
		sends := []trace.SpanID{first, id(s.last("send orders"))}

		var calls []trace.SpanID
		c := s.consumer("orders", consumer.UntilEnd())
		require.NoError(s, c.RunBatches(s.Context(), func(ctx context.Context, _ []consumer.Record) error {
			time.Sleep(time.Second)
			calls = append(calls, trace.SpanContextFromContext(ctx).SpanID())
			if len(calls) == 1 {
				return errors.New("not yet")
			}
			require.Equal(s, codes.Error, s.last("process orders").Status().Code)
			return consumer.BatchErrors{}
		}))

		process := s.last("process orders")
		require.Equal(s, calls[1], id(process))
		require.Equal(s, codes.Unset, process.Status().Code)
		require.Equal(s, sends, links(process))
		require.Contains(s, attributes(process.Attributes()), "messaging.batch.message_count=2")
		require.Equal(s, id(process), s.last("commit orders").Parent().SpanID())
		require.Equal(s, sends, links(s.last("commit orders")))
		require.Equal(s, map[string]float64{"billing orders": 2}, collect(s.T, s.metrics)["messaging.process.duration"])
	})
}

func TestALargeBatchOfTwoTopicsNamesNoneAndHasFewLinks(t *testing.T) {
	inShop(t, func(s *shop) {
		for range 300 {
			require.NoError(s, s.p.Submit(s.Context(), producer.Record{Topic: "bills"}, nil))
		}
		require.NoError(s, s.p.Close())
		c := s.consumer("orders", consumer.Topics("bills"), consumer.UntilEnd())
		require.NoError(s, c.RunBatches(s.Context(), func(context.Context, []consumer.Record) error { return nil },
			consumer.BatchRecords(301), consumer.BatchWait(time.Minute)))
		require.Len(s, links(s.last("process")), 128)
		require.Zero(s, s.last("process").DroppedLinks())
	})
}

func TestABatchOfAPipeHasASpan(t *testing.T) {
	inShop(t, func(s *shop) {
		session, err := txn.New(s.Context(), s.cl, "billing-1", txn.Producer(otelkafka.Producer(s.cl, s.opts...)))
		require.NoError(s, err)
		ctx, stop := context.WithCancel(s.Context())
		defer stop()
		err = session.PipeBatches(ctx, s.consumer("orders"), func(ctx context.Context, tx *txn.Tx, rs []consumer.Record) error {
			defer stop()
			return tx.Submit(ctx, rs[0].Forward("bills"), nil)
		})
		require.ErrorIs(s, err, context.Canceled)
		require.Equal(s, []trace.SpanID{id(s.last("send orders"))}, links(s.last("process orders")))
		require.Equal(s, id(s.last("process orders")), s.last("send bills").Parent().SpanID())
	})
}
