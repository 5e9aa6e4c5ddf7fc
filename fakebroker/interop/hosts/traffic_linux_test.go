package hosts

import (
	"context"
	"net"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
)

const topic, partitions = "orders", 3

// connect returns a client that notices its own dead connections soon, so that what is measured is the cluster.
func connect(t *testing.T, opts ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers("node-1:9092", "node-2:9092", "node-3:9092"),
		kgo.Dialer((&net.Dialer{Timeout: 500 * time.Millisecond}).DialContext), kgo.ProduceRequestTimeout(time.Second), kgo.RequestTimeoutOverhead(time.Second),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }))...)
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	return cl
}

// traffic writes the numbers 0, 1, 2, ... to each partition, each after the last one was acknowledged by all replicas in sync.
type traffic struct {
	stop    context.CancelFunc
	writers sync.WaitGroup

	mu           sync.Mutex
	acknowledged [partitions][]time.Time
}

func startTraffic(t *testing.T) *traffic {
	ctx, stop := context.WithCancel(context.Background())
	w := &traffic{stop: stop}
	for p := range int32(partitions) {
		cl := connect(t, kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1))
		w.writers.Go(func() { // until stop, or until the client is closed
			for n := 0; ctx.Err() == nil; n++ {
				record := &kgo.Record{Topic: topic, Partition: p, Value: []byte(strconv.Itoa(n))}
				if err := cl.ProduceSync(context.Background(), record).FirstErr(); err != nil {
					t.Errorf("record %d of partition %d: %v", n, p, err)
					return
				}
				w.mu.Lock()
				w.acknowledged[p] = append(w.acknowledged[p], time.Now())
				w.mu.Unlock()
				time.Sleep(20 * time.Millisecond)
			}
		})
	}
	return w
}

// longestWait is the longest time without an acknowledgement for a partition, from a moment until now.
func (w *traffic) longestWait(from time.Time) (longest time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, times := range w.acknowledged {
		last := from
		for _, at := range times {
			if at.After(last) {
				longest, last = max(longest, at.Sub(last)), at
			}
		}
		longest = max(longest, time.Since(last))
	}
	return longest.Round(time.Millisecond)
}

// verify ends the writes, and reads all of them: none is lost, doubled or out of order.
func (w *traffic) verify(t *testing.T) {
	w.stop()
	w.writers.Wait()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	total := 0
	for p, times := range w.acknowledged {
		cl := connect(t, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {int32(p): kgo.NewOffset().AtStart()}}))
		for n := 0; n < len(times); {
			fetches := cl.PollFetches(ctx)
			require.NoError(t, fetches.Err(), "partition %d has %d of %d records", p, n, len(times))
			fetches.EachPartition(func(part kgo.FetchTopicPartition) {
				require.EqualValues(t, len(times), part.HighWatermark, "partition %d", p)
				for _, r := range part.Records {
					require.Equal(t, strconv.Itoa(n), string(r.Value), "partition %d", p)
					n++
				}
			})
		}
		total += len(times)
	}
	t.Logf("%d acknowledged records: none lost, doubled or out of order", total)
}
