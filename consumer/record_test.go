package consumer_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// shapes are records of one partition: with headers and without, with values that are null, empty or neither.
func shapes(n int) (all []producer.Record) {
	for i := range n {
		r := producer.Record{Topic: "orders", Key: fmt.Append(nil, "k", i), Value: fmt.Append(nil, "v", i), Timestamp: time.UnixMilli(int64(1000 * (i / 3)))}
		if i%3 != 0 {
			r.Headers = producer.Headers{{Key: "trace", Value: fmt.Append(nil, i)}, {Key: "empty", Value: []byte{}}, {Key: "null"}}
		}
		if i%5 == 0 {
			r.Headers = append(r.Headers, producer.Header{Key: fmt.Sprint("only-", i), Value: []byte("x")})
		}
		if i%7 == 0 {
			r.Key, r.Value = nil, []byte{}
		}
		all = append(all, r)
	}
	return all
}

// TestRecordsAreForwardedAsTheyAre reads records, forwards them, and compares both topics with what was sent first. Each record
// that was read is looked at once more at the end: nothing of it may have changed.
func TestRecordsAreForwardedAsTheyAre(t *testing.T) {
	for name, opts := range map[string][]consumer.Option{"": nil, "reused memory": {consumer.ReuseMemory()}} {
		t.Run(name, func(t *testing.T) {
			onBroker(t, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
				ctx := within(t, time.Minute)
				p, err := producer.New(cl, producer.Compression(producer.Zstd))
				require.NoError(t, err)
				want := shapes(500)
				for _, r := range want {
					require.NoError(t, p.Submit(ctx, r, nil))
				}
				require.NoError(t, p.Flush(ctx))
				read := func(topic string, each func(consumer.Record), opts ...consumer.Option) {
					c, err := consumer.New(cl, append(opts, consumer.Topics(topic), consumer.From(consumer.Earliest))...)
					require.NoError(t, err)
					defer c.Close()
					n := 0
					for r, err := range c.Records(ctx) {
						require.NoError(t, err)
						each(r)
						if n++; n == len(want) {
							return
						}
					}
				}
				read("orders", func(r consumer.Record) {
					f := r.Forward("copy")
					f.Timestamp = r.Timestamp
					f.Headers = append(f.Headers, producer.Header{Key: "from", Value: []byte(r.Topic)})
					require.NoError(t, p.Submit(ctx, f, nil))
				}, opts...)
				require.NoError(t, p.Shutdown(context.Background()))
				var got []consumer.Record
				read("copy", func(r consumer.Record) { got = append(got, r) })
				for i, r := range got {
					w := want[i]
					w.Headers = append(w.Headers[:len(w.Headers):len(w.Headers)], producer.Header{Key: "from", Value: []byte("orders")})
					require.Equal(t, w.Timestamp, r.Timestamp)
					w.Timestamp = time.Time{}
					require.Equal(t, w, r.Forward("orders"))
				}
			}, fakebroker.Topic("orders", 1), fakebroker.Topic("copy", 1))
		})
	}
}

func TestRetentionCountsFromWhenARecordIsForwarded(t *testing.T) {
	onBroker(t, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		p, err := producer.New(cl)
		require.NoError(t, err)
		old := consumer.Record{Value: []byte("order"), Timestamp: time.Now().Add(-10 * 24 * time.Hour)}
		sentAt := time.Now()
		_, err = p.Send(t.Context(), old.Forward("copy"))
		require.NoError(t, err)
		time.Sleep(10 * time.Minute) // two checks of retention

		c, err := consumer.New(cl, consumer.Topics("copy"), consumer.From(consumer.Earliest))
		require.NoError(t, err)
		require.WithinDuration(t, sentAt, take(t, c, 1)[0].Timestamp, time.Second)
	}, fakebroker.Topic("copy", 1))
}

// A handler needs no broker to be tested.
func ExampleRecord() {
	handle := func(_ context.Context, r consumer.Record) error {
		fmt.Printf("%s from %s at %s\n", r.Value, r.Headers.Get("shop"), r.Timestamp.UTC().Format(time.TimeOnly))
		return nil
	}
	err := handle(context.Background(), consumer.Record{
		Topic: "orders", Value: []byte("book"), Headers: consumer.Headers{{Key: "shop", Value: []byte("corner")}},
		Timestamp: time.Date(2026, 1, 2, 15, 4, 5, 0, time.UTC),
	})
	fmt.Println(err)
	// Output:
	// book from corner at 15:04:05
	// <nil>
}
