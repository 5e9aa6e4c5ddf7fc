package interop

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// atomicSend writes one record to each of three topics, all or none.
type atomicSend func(ctx context.Context, key, value []byte) error

// BenchmarkWriter measures the requests a second of a txn.Writer, and of 16 franz-go clients with a transaction for each
// request. Run it with -benchtime 1x. OTTLA_EFFORT sets the seconds of a row.
func BenchmarkWriter(b *testing.B) {
	broker := startSmallKafka(b, nil, nil)
	broker.cmd.Args = slices.DeleteFunc(broker.cmd.Args, func(arg string) bool { return strings.HasPrefix(arg, "-XX:TieredStop") })
	broker = crashAndRestart(b, broker) // with the compiler that Apache Kafka has in production
	topics := []string{benchTopic(b, broker.addr, 3), benchTopic(b, broker.addr, 3), benchTopic(b, broker.addr, 3)}
	ours, theirs := sendWithWriter(b, broker.addr, topics), sendWithFranzPool(b, broker.addr, topics)

	length := time.Duration(wiretest.Amount(b, 5)) * time.Second
	for _, send := range []atomicSend{theirs, ours} { // for the broker's compiler
		callFor(b, send, 100, 100, 4*length)
		callFor(b, send, 1, 100, length)
	}
	for _, size := range []int{100, 10_000} {
		for _, callers := range []int{1, 100, 5000} {
			b.Run(fmt.Sprintf("bytes=%d/callers=%d", size, callers), func(b *testing.B) {
				franzRate, franzMedian := callFor(b, theirs, callers, size, length)
				rate, median := callFor(b, ours, callers, size, length)
				b.ReportMetric(0, "ns/op")
				b.ReportMetric(rate, "writer-req/s")
				b.ReportMetric(franzRate, "franz-req/s")
				b.ReportMetric(rate/franzRate, "ratio")
				b.ReportMetric(median.Seconds()*1000, "writer-median-ms")
				b.ReportMetric(franzMedian.Seconds()*1000, "franz-median-ms")
			})
		}
	}
}

// callFor lets each caller send one request after the other.
func callFor(b *testing.B, send atomicSend, callers, size int, length time.Duration) (rate float64, median time.Duration) {
	values, delays := payloads(size), make([][]time.Duration, callers)
	began := time.Now()
	var all sync.WaitGroup
	for caller := range callers {
		all.Go(func() {
			for i := caller; time.Since(began) < length; i += callers {
				called := time.Now()
				if !assert.NoError(b, send(b.Context(), strconv.AppendInt(nil, int64(i), 10), values[i%len(values)])) {
					return
				}
				delays[caller] = append(delays[caller], time.Since(called))
			}
		})
	}
	all.Wait()
	took, sorted := time.Since(began), slices.Concat(delays...)
	require.NotEmpty(b, sorted)
	slices.Sort(sorted)
	return float64(len(sorted)) / took.Seconds(), sorted[len(sorted)/2]
}

func sendWithWriter(b *testing.B, addr string, topics []string) atomicSend {
	w, err := txn.NewWriter(newClient(b, addr), "bench")
	require.NoError(b, err)
	return func(ctx context.Context, key, value []byte) error {
		var records []producer.Record
		for _, topic := range topics {
			records = append(records, producer.Record{Topic: topic, Key: key, Value: value})
		}
		return w.Send(ctx, records...)
	}
}

// sendWithFranzPool takes the client that has rested longest, so that it does not wait for its last markers. Like the
// writer, the clients do not compress.
func sendWithFranzPool(b *testing.B, addr string, topics []string) atomicSend {
	pool := make(chan *kgo.Client, 16)
	for i := range cap(pool) {
		cl, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.TransactionalID(fmt.Sprint("bench-franz-", i)),
			kgo.ProducerBatchCompression(kgo.NoCompression()))
		require.NoError(b, err)
		b.Cleanup(cl.Close)
		pool <- cl
	}
	return func(ctx context.Context, key, value []byte) error {
		cl := <-pool
		defer func() { pool <- cl }()
		if err := cl.BeginTransaction(); err != nil {
			return err
		}
		var records []*kgo.Record
		for _, topic := range topics {
			records = append(records, &kgo.Record{Topic: topic, Key: key, Value: value})
		}
		err := cl.ProduceSync(ctx, records...).FirstErr()
		return errors.Join(err, cl.EndTransaction(ctx, kgo.TransactionEndTry(err == nil)))
	}
}
