package producer_test

import (
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// A stream submits numbered records to the topic orders, and keeps their results. Its checks of each record do
// without require, whose every call walks the stack.
type stream struct {
	t       *testing.T
	k       *fakebroker.Cluster
	p       *producer.Producer
	sent    int
	results []result // in the order of the callbacks
}

type result struct {
	number int
	ack    producer.Ack
	err    error
	took   time.Duration
}

func newStream(t *testing.T, k *fakebroker.Cluster, opts ...producer.Option) *stream {
	cl, err := client.New(client.Cluster(k), client.Jitter(1), client.Logger(slog.New(slog.DiscardHandler)))
	require.NoError(t, err)
	t.Cleanup(func() { cl.Close() })
	p, err := producer.New(cl, opts...)
	require.NoError(t, err)
	producer.PoisonBuffers(p)
	require.NoError(t, p.Warm(t.Context(), "orders"))
	return &stream{t: t, k: k, p: p}
}

// submit sends n records of about size bytes. change may be nil.
func (s *stream) submit(n, size int, change func(number int, r *producer.Record)) {
	for range n {
		number, began := s.sent, time.Now()
		s.sent++
		value := kilobyte(number).Value
		r := producer.Record{Topic: "orders", Key: strconv.AppendInt(nil, int64(number), 10), Value: value[1000-size:]}
		if change != nil {
			change(number, &r)
		}
		err := s.p.Submit(s.t.Context(), r, func(a producer.Ack, err error) {
			s.results = append(s.results, result{number, a, err, time.Since(began)})
		})
		if err != nil {
			s.t.Fatalf("Submit of record %d: %v", number, err)
		}
	}
}

// finish waits for all results, compares them with the logs, and returns the failures.
func (s *stream) finish() (failed []result) {
	t := s.t
	require.NoError(t, s.p.Flush(t.Context()))
	require.Len(t, s.results, s.sent)
	partitions, err := s.p.Partitions(t.Context(), "orders")
	require.NoError(t, err)
	stored := map[int]int64{}
	for partition := range partitions {
		records, err := s.k.Records("orders", partition, 0)
		require.NoError(t, err)
		last := -1
		for _, r := range records {
			number, err := strconv.Atoi(string(r.Key))
			if err != nil || number <= last {
				t.Fatalf("order of the log: key %q follows %d", r.Key, last)
			}
			last = number
			stored[number] = r.Offset
		}
	}
	last := map[int32]int{}
	for _, r := range s.results {
		if r.number < last[r.ack.Partition] {
			t.Fatalf("order of the callbacks: record %d follows %d", r.number, last[r.ack.Partition]-1)
		}
		last[r.ack.Partition] = r.number + 1
		offset, isStored := stored[r.number]
		switch {
		case r.err == nil && (!isStored || offset != r.ack.Offset):
			t.Fatalf("record %d was acknowledged at %d; stored: %t, at %d", r.number, r.ack.Offset, isStored, offset)
		case errors.Is(r.err, producer.ErrNotWritten) && isStored:
			t.Fatalf("record %d is stored, and has the error %v", r.number, r.err)
		case r.err != nil:
			failed = append(failed, r)
		}
	}
	if len(failed) > 0 { // an expired batch keeps its buffer until its request has ended
		time.Sleep(5 * s.p.Config().RequestTimeout)
	}
	require.Zero(t, producer.BufferUsed(s.p))
	metrics := s.p.Client().Metrics()
	require.EqualValues(t, len(failed), metrics.SendErrors)
	require.EqualValues(t, s.sent-len(failed), metrics.SentRecords)
	return failed
}

func (s *stream) requireNoFailure() {
	if failed := s.finish(); len(failed) > 0 {
		s.t.Fatalf("%d of %d records failed, the first with: %v", len(failed), s.sent, failed[0].err)
	}
}

// variants are the settings that change how batches are rebuilt.
var variants = map[string]producer.Option{
	"defaults":   nil,
	"lz4":        producer.Compression(producer.LZ4),
	"fixed size": producer.BatchSize(50_000),
}

func eachVariant(t *testing.T, name any, f func(*testing.T, producer.Option)) {
	for variant, option := range variants {
		t.Run(fmt.Sprint(name, "/", variant), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { f(t, option) }) })
	}
}

// sampledVariants is eachVariant for slow tests. Its quick sample has only one variant.
func sampledVariants(t *testing.T, name, quick string, f func(*testing.T, producer.Option)) {
	if wiretest.Effort(t, false, true) {
		eachVariant(t, name, f)
		return
	}
	require.Contains(t, variants, quick)
	t.Run(name+"/"+quick, func(t *testing.T) { synctest.Test(t, func(t *testing.T) { f(t, variants[quick]) }) })
}
