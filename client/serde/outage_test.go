package serde_test

import (
	"context"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/serde/avroserde"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

func TestAnOutageOfTheRegistryMakesNoDeadLetter(t *testing.T) {
	for _, outage := range []time.Duration{2 * time.Second, 2 * time.Minute} {
		withSite(t, func(t *testing.T, s *site) {
			ctx, p := t.Context(), must(producer.New(s.cl))
			out := producer.NewTyped(p, "orders", producer.String, must(must(avroserde.New[Order](s.Registry, orderV2)).Encoder(ctx, "orders")))
			for i := range 1000 {
				require.NoError(t, out.Submit(ctx, strconv.Itoa(i), book, nil))
			}
			must(p.Send(ctx, producer.Record{Topic: "orders", Value: []byte("\x00\x00\x00\x00\x63 has an unknown id")}))
			require.NoError(t, p.Close())

			s.requests.Store(0)
			s.down.Store(true)
			var during atomic.Int64
			time.AfterFunc(outage, func() { during.Store(s.requests.Load()); s.down.Store(false) })
			c := must(consumer.New(s.cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest), consumer.UntilEnd()))
			var handled atomic.Int64
			decode := boxed(must(avroserde.New[Order](s.Registry, orderV2)).Decode)
			require.NoError(t, consumer.NewTyped(c, consumer.String, decode).Run(ctx,
				func(_ context.Context, r consumer.TypedRecord[string, any]) error {
					if r.Value == book {
						handled.Add(1)
					}
					return nil
				}, consumer.DeadLetter("dead")))

			require.EqualValues(t, 1000, handled.Load())
			dead := must(s.k.Records("dead", 0, 0))
			require.Len(t, dead, 1, "only the record that is at fault")
			require.Contains(t, string(dead[0].Value), "has an unknown id")
			t.Logf("%d requests in an outage of %v", during.Load(), outage)
			require.Positive(t, during.Load())
			require.Less(t, during.Load(), int64(100))
		})
	}
}
