package fakebroker_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/message"
)

// The design goals: at most 5 ms from New to the first Produce response, 20 ms for 1,000 partitions, and a heap of 1.2
// times the stored bytes plus 20 MB after a collection. Only the last is a test, because the others depend on the
// machine:
//
//	go test -run '^$' -bench . ./fakebroker

func BenchmarkStartToFirstProduce(b *testing.B) {
	one := batch(b, "x")
	var serving time.Duration
	for b.Loop() {
		began := time.Now()
		k, err := fakebroker.New(fakebroker.Topic("orders", 1))
		require.NoError(b, err)
		require.Zero(b, produce(connect(b, k), "orders", 0, append([]byte(nil), one...)).ErrorCode)
		serving += time.Since(began)
		require.NoError(b, k.Shutdown(b.Context()))
	}
	b.ReportMetric(float64(serving.Microseconds())/1000/float64(b.N), "ms/first-produce")
}

func BenchmarkThousandPartitions(b *testing.B) {
	var creating time.Duration
	for b.Loop() {
		k, err := fakebroker.New()
		require.NoError(b, err)
		began := time.Now()
		require.NoError(b, k.CreateTopic(b.Context(), fakebroker.TopicSpec{Name: "wide", Partitions: 1000}))
		creating += time.Since(began)
		require.NoError(b, k.Shutdown(b.Context()))
	}
	b.ReportMetric(float64(creating.Microseconds())/1000/float64(b.N), "ms/1000-partitions")
}

func BenchmarkProduce100B(b *testing.B) {
	k := fakebroker.Start(b, fakebroker.Topic("orders", 1))
	c := connect(b, k)
	one := batch(b, string(make([]byte, 100)))
	b.ReportAllocs()
	for b.Loop() {
		produce(c, "orders", 0, one)
	}
}

// store fills four partitions with batches of some size until there are about 64 MB, and returns the bytes stored and
// the heap they take after a collection.
func store(t testing.TB, k *fakebroker.Cluster, records, size int) (stored, used int64) {
	c := connect(t, k)
	before := heap()
	value := strings.Repeat("x", size)
	all := make([]string, records)
	for i := range all {
		all[i] = value
	}
	raw := batch(t, all...)
	for i := int32(0); stored < 64<<20; i++ {
		require.Zero(t, produce(c, "orders", i%4, raw).ErrorCode)
		stored += int64(len(raw))
	}
	return stored, heap() - before
}

func TestHeapStaysNearTheBytesStored(t *testing.T) {
	for name, shape := range map[string][2]int{"one large record": {1, 100_000}, "fifty small records": {50, 100}} {
		t.Run(name, func(t *testing.T) {
			k := fakebroker.Start(t, fakebroker.Topic("orders", 4))
			stored, used := store(t, k, shape[0], shape[1])
			t.Logf("%d MB stored, %d MB of heap", stored>>20, used>>20)
			require.Less(t, used, stored*12/10+20<<20)
		})
	}
}

func BenchmarkHeap64MB(b *testing.B) {
	for _, shape := range [][2]int{{1, 100_000}, {50, 100}} {
		b.Run(fmt.Sprintf("records=%d/size=%d", shape[0], shape[1]), func(b *testing.B) {
			var stored, used int64
			for b.Loop() {
				k, err := fakebroker.New(fakebroker.Topic("orders", 4))
				require.NoError(b, err)
				s, u := store(b, k, shape[0], shape[1])
				stored, used = stored+s, used+u
				require.NoError(b, k.Shutdown(b.Context()))
			}
			b.ReportMetric(float64(used)/float64(stored), "heap/stored")
		})
	}
}

// BenchmarkProduceToManyReplicated writes one batch to each partition of a leader with one request, and waits for all replicas. The time for
// a partition should not grow with their number.
func BenchmarkProduceToManyReplicated(b *testing.B) {
	for _, n := range []int{100, 3000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			k := fakebroker.Start(b, fakebroker.Brokers(3), fakebroker.Topic("orders", 3*n))
			req := produceRequest("orders", 0, -1, nil)
			req.TopicData[0].PartitionData = nil
			for p := range int32(3 * n) {
				if k.Leader("orders", p) == 1 {
					req.TopicData[0].PartitionData = append(req.TopicData[0].PartitionData, message.PartitionProduceData{Index: p, Records: batch(b, "x")})
				}
			}
			c := connectTo(b, k, k.Addrs()[0])
			call[*message.ProduceResponse](c, 12, req)
			for b.Loop() {
				require.Zero(b, call[*message.ProduceResponse](c, 12, req).Responses[0].PartitionResponses[0].ErrorCode)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/partition")
		})
	}
}

// BenchmarkProduceReplicated is BenchmarkProduce100B with acks=all and three replicas.
func BenchmarkProduceReplicated(b *testing.B) {
	k := fakebroker.Start(b, fakebroker.Brokers(3), fakebroker.Topic("orders", 1))
	c := connectTo(b, k, k.Addrs()[k.Leader("orders", 0)-1])
	one := batch(b, string(make([]byte, 100)))
	b.ReportAllocs()
	for b.Loop() {
		if code := produce(c, "orders", 0, one).ErrorCode; code != 0 {
			b.Fatal(code)
		}
	}
}
