package consumer_test

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/logpeer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// writeSized writes n uncompressed records of size bytes to the topic orders, each in a batch of its own.
func writeSized(t *testing.T, cl *client.Client, n, size int) {
	t.Helper()
	p, err := producer.New(cl)
	require.NoError(t, err)
	for range n {
		_, err := p.Send(t.Context(), producer.Record{Topic: "orders", Value: make([]byte, size)})
		require.NoError(t, err)
	}
	require.NoError(t, p.Close())
}

func TestFetchWaitsForMinBytesOrMaxWait(t *testing.T) {
	minBytes := []consumer.Option{consumer.MinBytes(10_000), consumer.MaxWait(5 * time.Second)}
	highThroughput := []consumer.Option{consumer.MaxWait(time.Second), consumer.HighThroughput()}
	for name, c := range map[string]struct {
		opts []consumer.Option
		size int
		wait time.Duration
	}{
		"default":                     {nil, 10, 0},
		"below MinBytes":              {minBytes, 9_000, 5 * time.Second},
		"MinBytes reached":            {minBytes, 10_000, 0},
		"HighThroughput below 64 KiB": {highThroughput, 63 << 10, 500 * time.Millisecond},
		"HighThroughput at 64 KiB":    {highThroughput, 64 << 10, 0},
	} {
		t.Run(name, func(t *testing.T) {
			onBroker(t, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
				writeSized(t, cl, 1, c.size)
				began := time.Now()
				reader, err := consumer.New(cl, append(c.opts, consumer.AssignAt("orders", 0, consumer.AtOffset(0)))...)
				require.NoError(t, err)
				require.Len(t, take(t, reader, 1)[0].Value, c.size)
				require.InDelta(t, c.wait, time.Since(began), float64(200*time.Millisecond))
			}, fakebroker.Topic("orders", 1))
		})
	}
}

// largestFetch observes the size of the largest Fetch response.
type largestFetch struct {
	client.NopObserver
	bytes atomic.Int64 // a consumer of one partition has one Fetch in flight
}

func (l *largestFetch) Requested(e client.RequestEvent) {
	if e.Key == wire.KeyFetch {
		l.bytes.Store(max(l.bytes.Load(), int64(e.ResponseBytes)))
	}
}

func TestHighThroughputFetchesFourMiBOfAPartition(t *testing.T) {
	onBroker(t, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		const records, size = 24, 256 << 10
		writeSized(t, cl, records, size)
		largest := func(opts ...consumer.Option) int64 {
			var seen largestFetch
			own, err := client.New(client.Cluster(k), client.Observe(&seen))
			require.NoError(t, err)
			c, err := consumer.New(own, append(opts, consumer.AssignAt("orders", 0, consumer.AtOffset(0)))...)
			require.NoError(t, err)
			take(t, c, records)
			require.NoError(t, own.Close())
			return seen.bytes.Load()
		}
		require.InDelta(t, 1<<20, largest(), size)
		require.InDelta(t, 4<<20, largest(consumer.HighThroughput()), size)
	}, fakebroker.Topic("orders", 1))
}

func TestStandstillSetsWhenAnOpenTransactionIsReported(t *testing.T) {
	for _, c := range []struct {
		limit, quiet, then time.Duration
		events             int32
	}{
		{5 * time.Second, 4 * time.Second, 3 * time.Second, 1},
		{2 * time.Minute, 119 * time.Second, 3 * time.Second, 1},
		{0, time.Minute, 2 * time.Minute, 0},
	} {
		bubble(t, 1, func(t *testing.T, k *logpeer.Cluster) {
			k.Hook(func(r *wiretest.Request) message.Response { // the event waits for this response
				if _, ok := r.Body.(*message.DescribeProducersRequest); ok {
					return &message.DescribeProducersResponse{}
				}
				return nil
			})
			k.Topic("orders", 1)
			k.Append(t, "orders", 0, 1, compress.None)
			k.AppendStamped(t, "orders", 0, 1, compress.None, stamp(9))
			var events atomic.Int32
			reader := consume(t, k, consumer.AssignAt("orders", 0, consumer.AtOffset(0)), consumer.Standstill(c.limit),
				consumer.Isolation(consumer.ReadCommitted), consumer.OnEvent(func(e consumer.Event) {
					if e.Kind == consumer.EventStandstill {
						events.Add(1)
					}
				}))
			take(t, reader, 1)
			nothing(t, reader, c.quiet)
			synctest.Wait()
			require.Zero(t, events.Load(), "Standstill(%v)", c.limit)
			nothing(t, reader, c.then)
			synctest.Wait()
			require.Equal(t, c.events, events.Load(), "Standstill(%v)", c.limit)
		})
	}
}
