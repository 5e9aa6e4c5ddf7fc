package consumer_test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// These tests are about calls that hang until their timeout.

var callTimeout = consumer.HandlerTimeout(10 * time.Second)

// Ten attempts take 100 s of a worker, so one such record in six seconds could fill all 16.
func TestRecordsThatHangLeaveWorkersForTheOthers(t *testing.T) {
	wiretest.LongTest(t)
	ofPartitionZero := func(r consumer.Record) bool { return r.Partition == 0 && r.Offset%200 == 7 }
	ofAll := func(r consumer.Record) bool { return keyNumber(r)%1000 == 7 }
	cases := map[string]struct {
		partitions int
		hangs      func(consumer.Record) bool
		mostWait   time.Duration
	}{
		"one in 200 of one partition":     {6, ofPartitionZero, 5 * time.Second},
		"one in 1,000":                    {6, ofAll, 5 * time.Second},
		"one in 1,000, no buffer is full": {100, ofAll, 10 * time.Second},
	}
	for name, of := range wiretest.QuickCases(t, cases, "one in 200 of one partition") {
		t.Run(name, func(t *testing.T) {
			withFleet(t, of.partitions, func(t *testing.T, fl *fleet) {
				var mu sync.Mutex
				var longest time.Duration
				handled, hung := 0, map[int]bool{}
				running(t, fl.member(quiet, callTimeout), func(ctx context.Context, r consumer.Record) error {
					hangs := of.hangs(r)
					mu.Lock()
					if hangs {
						hung[keyNumber(r)] = true
					} else {
						handled, longest = handled+1, max(longest, time.Since(r.Timestamp))
					}
					mu.Unlock()
					if hangs {
						<-ctx.Done()
					}
					time.Sleep(2 * time.Millisecond)
					return ctx.Err()
				}, toDeadTopic)
				tr := fl.steadyLoad(300, 0)
				tr.flow(4*time.Minute, nil)
				time.Sleep(of.mostWait)

				mu.Lock()
				defer mu.Unlock()
				t.Logf("the longest wait is %s, and %d records still wait", longest, tr.sent-handled-len(hung))
				require.Less(t, longest, of.mostWait)
				require.Equal(t, tr.sent, handled+len(hung))
			}, withDeadTopic)
		})
	}
}

func TestSlowCallsKeepTheMemoryBudget(t *testing.T) {
	wiretest.LongTest(t)
	cases := map[string]struct{ workers, size, slowOneIn int }{
		"16 workers":  {16, 1000, 10_000},
		"128 workers": {128, 1000, 4000},
		"64 workers":  {64, 5000, 1500},
	}
	for name, of := range wiretest.QuickCases(t, cases, "64 workers") {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 12, func(t *testing.T, fl *fleet) {
				records := wiretest.Effort(t, 100_000_000, 300_000_000) / of.size
				p, err := producer.New(fl.cl, producer.Compression(producer.None))
				require.NoError(t, err)
				value := make([]byte, of.size)
				for i := range records {
					submit(t, p, producer.Record{Topic: "orders", Key: fmt.Append(nil, i), Value: value})
				}
				require.NoError(t, p.Close())
				fl.createOffsetsTopic()

				before := liveHeap()
				cl, err := client.New(client.Cluster(fl.k), client.MemoryBudget(32<<20))
				require.NoError(t, err)
				defer cl.Close()
				c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("orders"), callTimeout)
				require.NoError(t, err)
				var handled atomic.Int64
				running(t, c, func(ctx context.Context, r consumer.Record) error {
					if keyNumber(r)%of.slowOneIn == 7 && consumer.Attempt(ctx) == 1 {
						<-ctx.Done()
						return fmt.Errorf("%d bytes: %w", len(r.Value), ctx.Err())
					}
					time.Sleep(time.Millisecond)
					handled.Add(1)
					return nil
				}, consumer.Concurrency(of.workers))

				var peak int64
				for began := time.Now(); handled.Load() < int64(records); time.Sleep(time.Second) {
					peak = max(peak, liveHeap()-before)
					require.Less(t, time.Since(began), time.Minute)
				}
				t.Logf("the heap has grown by %d MiB", peak>>20)
				require.LessOrEqual(t, peak, int64(41<<20))
			})
		})
	}
}
