package consumer_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// route gives a topic a handler that gets the decoded value and the record.
func route[V any](mux *consumer.Mux, topic string, value consumer.Decoder[V], f func(context.Context, V, consumer.Record) error) {
	consumer.Handle(mux, topic, boxed(consumer.Bytes), boxed(value),
		func(ctx context.Context, r consumer.TypedRecord[any, any]) error { return f(ctx, r.Value.(V), r.Raw) })
}

func ignore(context.Context, string, consumer.Record) error { return nil }

func TestAMuxGivesEachTopicItsOwnHandler(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 1, 20)
		write(t, fl.cl, "refunds", 1, 20)
		fl.put(row("a", "no number"))

		var balance, wrapped atomic.Int64
		c := fl.member(only("orders", "refunds"), consumer.Use(func(next consumer.Handler) consumer.Handler {
			return func(ctx context.Context, r consumer.Record) error {
				wrapped.Add(1)
				return next(ctx, r)
			}
		}))
		book := func(ctx context.Context, amount int64) error {
			if consumer.Attempt(ctx) == 1 {
				return errWrite
			}
			balance.Add(amount)
			return nil
		}
		mux := consumer.NewMux(c)
		route(mux, "orders", consumer.JSON[int64], func(ctx context.Context, v int64, _ consumer.Record) error { return book(ctx, 2*v) })
		route(mux, "refunds", consumer.JSON[float64], func(ctx context.Context, v float64, _ consumer.Record) error {
			return book(ctx, -int64(v))
		})

		err := mux.Run(within(t, 20*time.Second), consumer.RetryTopic("retry", 5*time.Second), consumer.DeadLetter("dead"))
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.EqualValues(t, 210, balance.Load())
		require.EqualValues(t, 2*40+1, wrapped.Load(), "a record that cannot be decoded is not retried")
		dead, err := fl.k.Records("dead", 0, 0)
		require.NoError(t, err)
		require.Len(t, dead, 1)
	}, fakebroker.Topic("refunds", 1), fakebroker.Topic("retry", 1), fakebroker.Topic("dead", 1))
}

func TestAMuxRefusesMistakesAtTheStart(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		for want, tc := range map[string]struct {
			topics consumer.Option
			more   func(*consumer.Mux)
		}{
			"no handler for refunds": {topics: only("orders", "refunds")},
			"no handler for other": {topics: func(c *consumer.Config) {
				c.Topics, c.Assigned = nil, []consumer.Assignment{{TopicPartition: tp("other", 0)}}
			}},
			"topic orders has two handlers": {more: func(m *consumer.Mux) { route(m, "orders", consumer.String, ignore) }},
			"not a legal topic name":        {more: func(m *consumer.Mux) { route(m, "orders.*", consumer.String, ignore) }},
			"of topic refunds is nil":       {more: func(m *consumer.Mux) { consumer.Handle[any, any](m, "refunds", nil, nil, nil) }},
		} {
			mux := consumer.NewMux(fl.member(tc.topics))
			route(mux, "orders", consumer.String, ignore)
			if tc.more != nil {
				tc.more(mux)
			}
			require.ErrorContains(t, mux.Run(within(t, time.Minute), consumer.DeadLetter("dead")), want)
		}
	}, fakebroker.Topic("refunds", 1), fakebroker.Topic("dead", 1))
}

func TestALaterTopicWithoutAHandlerFailsItsRecords(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "refunds", 0, 1)
		c, log := fl.logged()
		mux := consumer.NewMux(c)
		route(mux, "orders", consumer.String, ignore)
		route(mux, "returns", consumer.String, ignore)
		time.AfterFunc(time.Second, func() { _ = c.Subscribe("orders", "refunds") })

		failed, ok := errors.AsType[*consumer.RecordError](mux.Run(within(t, time.Minute), consumer.Attempts(2)))
		require.True(t, ok)
		require.ErrorContains(t, failed, "no handler for refunds")
		require.Len(t, log.Lines("does not read", "topics=returns"), 1)
	}, fakebroker.Topic("refunds", 1))
}

func TestATopicThatMatchesThePatternKeepsNoMuxFromStarting(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 10)
		c, log := fl.logged(func(c *consumer.Config) { c.Topics, c.Pattern = nil, "orders.*" })
		mux := consumer.NewMux(c)
		route(mux, "orders", consumer.String, ignore)

		require.ErrorIs(t, mux.Run(within(t, time.Minute), consumer.DeadLetter("orders-dead")), context.DeadlineExceeded)
		require.EqualValues(t, 10, fl.committed(0)[0])
		require.Len(t, log.Lines("no handler for topics that match", "topics=orders-eu"), 1)
	}, fakebroker.Topic("orders-eu", 1), fakebroker.Topic("orders-dead", 1))
}
