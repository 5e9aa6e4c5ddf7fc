package consumer_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/logpeer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/record"
)

func TestTypedConsumerDecodesAndNamesWhatItCannot(t *testing.T) {
	bubble(t, 1, func(t *testing.T, k *logpeer.Cluster) {
		k.Topic("orders", 1)
		b := record.NewBuilder(nil)
		b.Append(1, []byte("a"), []byte{0, 0, 0, 0, 0, 0, 0, 5}, []record.Header{{Key: "h", Value: []byte("v")}})
		b.Append(2, []byte("b"), []byte("short"), nil)
		b.Append(3, nil, []byte{0, 0, 0, 0, 0, 0, 0, 7}, nil)
		k.AppendBytes("orders", 0, append([]byte(nil), b.Seal(record.NoProducer())...))
		c := consume(t, k, consumer.Assign("orders", 0), consumer.From(consumer.Earliest))
		typed := consumer.NewTyped(c, boxed(consumer.String), boxed(consumer.Int64))
		var sum int64
		var keys []string
		failed := 0
		for r, err := range typed.Records(within(t, time.Minute)) {
			var bad *consumer.DecodeError
			if errors.As(err, &bad) {
				require.EqualValues(t, 1, bad.Record.Offset)
				require.ErrorContains(t, err, "orders-0 offset 1: decoding the value: 5 bytes are not a long")
				failed++
				continue
			}
			require.NoError(t, err)
			sum += r.Value.(int64)
			keys = append(keys, r.Key.(string))
			if r.Raw.Offset == 0 {
				require.Equal(t, "v", string(r.Raw.Headers.Get("h")))
			}
			if r.Raw.Offset == 2 {
				require.Nil(t, r.Raw.Key)
				break
			}
		}
		require.EqualValues(t, 12, sum)
		require.Equal(t, []string{"a", ""}, keys)
		require.Equal(t, 1, failed)
	})
}

func TestInterceptorsSeeAndChangeRecords(t *testing.T) {
	bubble(t, 1, func(t *testing.T, k *logpeer.Cluster) {
		k.Topic("orders", 1)
		k.Append(t, "orders", 0, 6, compress.None)
		var seen []int64
		c := consume(t, k, consumer.Assign("orders", 0), consumer.From(consumer.Earliest),
			consumer.Intercept(func(r *consumer.Record) { seen = append(seen, r.Offset) }, func(r *consumer.Record) { r.Key = []byte("k") }))
		require.Equal(t, "k", string(take(t, c, 2)[1].Key))
		rs, err := c.Poll(within(t, time.Minute), 2)
		require.NoError(t, err)
		require.Equal(t, "k", string(rs[1].Key))
		for b, err := range c.Batches(within(t, time.Minute)) {
			require.NoError(t, err)
			for r := range b.Records() {
				require.Equal(t, "k", string(r.Key))
			}
			break
		}
		require.Equal(t, []int64{0, 1, 2, 3, 4, 5}, seen)
	})
}

func TestAnyDecodesAsTheConfigurationSays(t *testing.T) {
	bubble(t, 1, func(t *testing.T, k *logpeer.Cluster) {
		k.Topic("orders", 1)
		k.Append(t, "orders", 0, 1, compress.None)
		c := consume(t, k, consumer.Assign("orders", 0), consumer.From(consumer.Earliest), consumer.Properties(map[string]string{"value.deserializer": "string"}))
		anyOf := consumer.Any(c)
		for r, err := range anyOf.Records(within(t, time.Minute)) {
			require.NoError(t, err)
			require.Equal(t, string(logpeer.Value("orders", 0, 0)), r.Value)
			require.Equal(t, []byte{0}, r.Key)
			break
		}
	})
}

// TestTypedRunHasRetriesAndDeadLetters: a record that cannot be decoded is a dead letter at once, one whose handler fails after its
// attempts.
func TestTypedRunHasRetriesAndDeadLetters(t *testing.T) {
	type order struct{ Item string }
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		p, err := producer.New(fl.cl)
		require.NoError(t, err)
		for _, v := range []string{`{"Item":"book"}`, `{"Item":`, `{"Item":"pen"}`} {
			_, err := p.Send(t.Context(), producer.Record{Topic: "orders", Key: []byte("k"), Value: []byte(v)})
			require.NoError(t, err)
		}
		require.NoError(t, p.Close())
		var got []string
		orders := consumer.NewTyped(fl.member(consumer.UntilEnd()), boxed(consumer.String), boxed(consumer.JSON[order]))
		require.NoError(t, orders.Run(t.Context(), func(_ context.Context, r consumer.TypedRecord[any, any]) error {
			item := r.Value.(order).Item
			got = append(got, r.Key.(string)+" "+item)
			if item == "pen" {
				return errors.New("sold out")
			}
			return nil
		}, consumer.Attempts(2), consumer.DeadLetter("dead")))
		require.Equal(t, []string{"k book", "k pen", "k pen"}, got)
		dead := consume2(t, fl, "dead")
		require.Contains(t, string(dead[0].Headers.Get(consumer.HeaderDeadMessage)), "decoding the value")
		require.Equal(t, "1", string(dead[0].Headers.Get(consumer.HeaderDeadCount)))
		require.Equal(t, "sold out", string(dead[1].Headers.Get(consumer.HeaderDeadMessage)))
	}, fakebroker.Topic("dead", 1))
}
