package consumer_test

import (
	"context"
	"runtime"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/logpeer"
	"github.com/ottla-kafka/ottla/wire/record"
)

// fill writes batches of 100 records of that size.
func fill(k *logpeer.Cluster, topic string, batches, size int) {
	b := record.NewBuilder(nil)
	value := make([]byte, size)
	for i := range 100 {
		b.Append(int64(i), nil, value, nil)
	}
	sealed := b.Seal(record.NoProducer())
	for range batches {
		k.AppendBytes(topic, 0, append([]byte(nil), sealed...))
	}
}

// endless reads n records, from the start again at the end of the log.
func endless(t testing.TB, c *consumer.Consumer, n int, last int64) {
	for r, err := range c.Records(context.Background()) {
		if err != nil {
			t.Fatal(err)
		}
		if n--; n <= 0 {
			return
		}
		if r.Offset == last {
			if err := c.SeekToBeginning(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func benchmark(b *testing.B, size int, opts ...consumer.Option) {
	const batches = 2000
	k := logpeer.New(b, 1)
	k.Topic("orders", 1)
	fill(k, "orders", batches, size)
	c := consume(b, k, append(opts, consumer.Assign("orders", 0), consumer.From(consumer.Earliest))...)
	b.SetBytes(int64(size))
	b.ReportAllocs()
	b.ResetTimer()
	endless(b, c, b.N, batches*100-1)
}

func BenchmarkRecords100(b *testing.B)  { benchmark(b, 100) }
func BenchmarkRecords1024(b *testing.B) { benchmark(b, 1024) }

func TestIterationAllocatesNothingPerRecord(t *testing.T) {
	const n = 200_000
	k := logpeer.New(t, 1)
	k.Topic("orders", 1)
	fill(k, "orders", n/100, 100)
	c := consume(t, k, consumer.Assign("orders", 0), consumer.From(consumer.Earliest))
	endless(t, c, 100, n)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	endless(t, c, n-100, n)
	runtime.ReadMemStats(&after)
	perRecord := float64(after.Mallocs-before.Mallocs) / n
	// About 0.006: responses are allocated, and here those that the peer sends, too. An allocation for each record
	// would make it 1.
	require.Less(t, perRecord, 0.5)
}

// Virtual time keeps the handlers quick however busy the machine is.
func TestWaysToReadAllocateAlmostNothingPerRecord(t *testing.T) {
	const warm, n = 4000, 12_000
	ways := map[string]func(context.Context, *consumer.Consumer, consumer.Handler) error{
		"RunBatches": runInBatches,
		// Each fetch starts the workers anew, and this counts what a record costs.
		"Run": func(ctx context.Context, c *consumer.Consumer, f consumer.Handler) error {
			return c.Run(ctx, f, consumer.Concurrency(4))
		},
		"Poll": func(ctx context.Context, c *consumer.Consumer, f consumer.Handler) error {
			for {
				list, err := c.Poll(ctx, 0)
				if err != nil {
					return err
				}
				for _, r := range list {
					_ = f(ctx, r)
				}
			}
		},
	}
	for _, name := range []string{"Serve", "Records"} {
		ways[name] = waysToRead[name]
	}
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, warm+n)
		for name, way := range ways {
			ctx, cancel := context.WithCancel(t.Context())
			var before, after runtime.MemStats
			var seen atomic.Int64
			c := fl.member(consumer.Group(name))
			_ = way(ctx, c, func(context.Context, consumer.Record) error {
				switch seen.Add(1) {
				case warm:
					runtime.ReadMemStats(&before)
				case warm + n:
					runtime.ReadMemStats(&after)
					cancel()
				}
				return nil
			})
			cancel()
			require.NoError(t, c.Close())
			require.NotZero(t, after.Mallocs, name)
			require.Less(t, float64(after.Mallocs-before.Mallocs)/n, 0.2, name) // 0 to 0.04, with the broker's
		}
	})
}

func runInBatches(ctx context.Context, c *consumer.Consumer, f consumer.Handler) error {
	return c.RunBatches(ctx, func(ctx context.Context, batch []consumer.Record) error {
		for _, r := range batch {
			if err := f(ctx, r); err != nil {
				return err
			}
		}
		return nil
	})
}
