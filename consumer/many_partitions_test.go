package consumer_test

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/internal/logpeer"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// change is one call that changes a list of partitions.
type change struct {
	name string
	call func(c *consumer.Consumer, list ...consumer.TopicPartition) error
}

// changes are in an order in which each has work to do.
var changes = []change{
	{"Add", func(c *consumer.Consumer, list ...consumer.TopicPartition) error { return c.Add(assignments(list)...) }},
	{"Pause", (*consumer.Consumer).Pause},
	{"Resume", (*consumer.Consumer).Resume},
	{"Seek", (*consumer.Consumer).SeekToBeginning},
	{"Remove", (*consumer.Consumer).Remove},
}

func assignments(list []consumer.TopicPartition) (out []consumer.Assignment) {
	for _, tp := range list {
		out = append(out, consumer.Assignment{TopicPartition: tp})
	}
	return out
}

func firstPartitions(topic string, n int) (list []consumer.TopicPartition) {
	for p := range n {
		list = append(list, tp(topic, int32(p)))
	}
	return list
}

// allocatedBy returns the bytes that the process allocates during f.
func allocatedBy(f func()) float64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return float64(after.TotalAlloc - before.TotalAlloc)
}

// costOfChanges applies each change to n partitions with buffered records, perCall at a time. It returns the allocated
// bytes for one partition, by change. The consumer's goroutines run after each call, which costs the most.
func costOfChanges(t *testing.T, n, perCall int) map[string]float64 {
	cost := map[string]float64{}
	bubble(t, 1, func(t *testing.T, k *logpeer.Cluster) {
		k.Topic("t", slices.Repeat([]int32{1}, n+1)...)
		for p := range n {
			k.Append(t, "t", int32(p), 1, compress.None)
		}
		c := consume(t, k, consumer.Assign("t", int32(n)), consumer.From(consumer.Earliest))
		time.Sleep(1500 * time.Millisecond) // so that no periodic work falls on the border between two changes
		for _, ch := range changes {
			cost[ch.name] = allocatedBy(func() {
				for list := range slices.Chunk(firstPartitions("t", n), perCall) {
					require.NoError(t, ch.call(c, list...))
					synctest.Wait()
				}
				time.Sleep(2 * time.Second) // until the fetches are idle again
			}) / float64(n)
			if ch.name != "Remove" {
				require.Positive(t, c.Partitions()[n-1].BufferedBytes)
			}
		}
		require.Len(t, c.Partitions(), 1)
	})
	return cost
}

func TestChangingPartitionsCostsTheSameForEach(t *testing.T) {
	wiretest.LongTest(t)
	const slack = 4000 // an idle fetch more or less costs about half of this for each partition
	n := wiretest.Effort(t, 250, 1000)
	for name, perCall := range map[string]int{"in one call": 8 * n, "one at a time": 1} {
		t.Run(name, func(t *testing.T) {
			few, many := costOfChanges(t, n, perCall), costOfChanges(t, 8*n, perCall)
			for _, ch := range changes {
				t.Logf("%s: %.0f and %.0f bytes", ch.name, few[ch.name], many[ch.name])
				assert.Less(t, many[ch.name], 2*few[ch.name]+slack, ch.name)
			}
		})
	}
}

func TestARebalanceCostsTheSameForEachPartition(t *testing.T) {
	ignore := func(context.Context, consumer.Record) error { return nil }
	cost := func(n int) (bytes float64) {
		withFleet(t, n, func(t *testing.T, fl *fleet) {
			c := fl.member()
			running(t, c, ignore)
			time.Sleep(time.Second)
			require.Len(t, c.Partitions(), n)
			bytes = allocatedBy(func() {
				running(t, fl.member(), ignore)
				time.Sleep(2 * time.Second)
			})
			require.Len(t, c.Partitions(), n/2)
		})
		return bytes
	}
	n := wiretest.Effort(t, 126, 500)
	few, many := cost(n), cost(8*n)
	t.Logf("%.0f and %.0f bytes", few, many)
	require.Less(t, many/few, 12.0, "with 8 times as many partitions")
}

// From(Latest) makes a consumer with a group check the age of each new partition, in the metadata of its whole topic.
func TestAddingPartitionsToAGroupOneByOneCostsTheSameForEach(t *testing.T) {
	wiretest.LongTest(t)
	cost := func(n int) (bytes float64) {
		withFleet(t, n, func(t *testing.T, fl *fleet) {
			c := fl.alone(nil, consumer.From(consumer.Latest))
			bytes = allocatedBy(func() {
				for _, a := range assignments(firstPartitions("orders", n)) {
					require.NoError(t, c.Add(a))
					synctest.Wait()
				}
				time.Sleep(2 * time.Second)
			})
			require.Len(t, c.Partitions(), n)
		})
		return bytes
	}
	n := wiretest.Effort(t, 150, 500)
	require.Less(t, cost(4*n)/cost(n), 8.0, "with 4 times as many partitions")
}

// A partition's claim waits for its committed offset as long as the coordinator is away.
func TestRemovingPartitionsThatHaveNotStartedCostsTheSameForEach(t *testing.T) {
	cost := func(n int) (bytes float64) {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			defer fl.k.Net().Delay(time.Second).Heal()
			c, list := fl.alone([]int32{0}), firstPartitions("later", n)
			require.NoError(t, c.Add(assignments(list)...))
			synctest.Wait()
			bytes = allocatedBy(func() {
				for _, tp := range list {
					require.NoError(t, c.Remove(tp))
					synctest.Wait()
				}
			})
		})
		return bytes
	}
	require.Less(t, cost(4000)/cost(500), 16.0, "with 8 times as many partitions")
}

// BenchmarkChangePartitions reports the time for one partition. It must not grow with their number.
func BenchmarkChangePartitions(b *testing.B) {
	unfetched := func(p consumer.PartitionState) bool { return p.BufferedBytes == 0 }
	for _, n := range []int{1000, 8000, 32000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			k := logpeer.New(b, 1)
			k.Topic("t", slices.Repeat([]int32{1}, n)...)
			for p := range n {
				k.Append(b, "t", int32(p), 1, compress.None)
			}
			c, list := consume(b, k, afterDelay, consumer.From(consumer.Earliest)), firstPartitions("t", n)
			took := map[string]time.Duration{}
			for b.Loop() {
				for _, ch := range changes {
					began := time.Now()
					for _, tp := range list {
						require.NoError(b, ch.call(c, tp))
					}
					took[ch.name] += time.Since(began)
					for slices.ContainsFunc(c.Partitions(), unfetched) {
						time.Sleep(20 * time.Millisecond)
					}
				}
			}
			for name, d := range took {
				b.ReportMetric(float64(d)/float64(b.N*n), "ns/"+name)
			}
		})
	}
}
