package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	clientseam "github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// These tests read a backlog that is several times the memory budget.

const (
	turnsBudget     = 8 << 20
	turnsPartitions = 24
	turnsEach       = 400 // records of a partition
	turnsWorkers    = 16
)

func liveHeap() int64 {
	var stats runtime.MemStats
	runtime.GC()
	runtime.GC() // a sync.Pool keeps its buffers through one collection, also those of earlier tests
	runtime.ReadMemStats(&stats)
	return int64(stats.HeapAlloc)
}

// largeBacklog writes 20 MB to the first partitions of "orders", half of it in headers. Each has 50 keys.
func (fl *fleet) largeBacklog(codec producer.Codec) {
	p, err := producer.New(fl.cl, producer.Compression(codec), producer.BatchSize(mB), producer.Linger(time.Minute))
	require.NoError(fl.t, err)
	r := producer.Record{Topic: "orders", Value: make([]byte, kB), Headers: producer.Headers{{Key: "h", Value: make([]byte, kB)}}}
	for i := range turnsEach {
		r.Key = []byte{byte(i % 50)}
		for partition := range int32(turnsPartitions) {
			submit(fl.t, p, r.To(partition))
		}
		if i%40 == 39 {
			require.NoError(fl.t, p.Flush(fl.t.Context()))
		}
	}
	require.NoError(fl.t, p.Close())
	fl.createOffsetsTopic()
}

// pumpedWays read with turnsWorkers workers, and take that long for a record.
var pumpedWays = map[string]func(context.Context, *consumer.Consumer, time.Duration, func(consumer.Record)){
	"Run": func(ctx context.Context, c *consumer.Consumer, each time.Duration, done func(consumer.Record)) {
		_ = c.Run(ctx, func(_ context.Context, r consumer.Record) error {
			time.Sleep(each)
			done(r)
			return nil
		})
	},
	"RunBatches": func(ctx context.Context, c *consumer.Consumer, each time.Duration, done func(consumer.Record)) {
		_ = c.RunBatches(ctx, func(_ context.Context, batch []consumer.Record) error {
			time.Sleep(each) // so a batch that is not full costs time
			for _, r := range batch {
				done(r)
			}
			return nil
		}, consumer.BatchRecords(turnsWorkers))
	},
	"Deliveries": func(ctx context.Context, c *consumer.Consumer, each time.Duration, done func(consumer.Record)) {
		var workers sync.WaitGroup
		for range turnsWorkers {
			workers.Go(func() {
				for d, err := range c.Deliveries(ctx) {
					if err == nil {
						time.Sleep(each)
						done(d.Record)
						d.Accept()
					}
				}
			})
		}
		workers.Wait()
	},
}

// keyOrder counts the records of largeBacklog, and checks that each follows the previous one of its key.
type keyOrder struct {
	t     *testing.T
	count atomic.Int64
	seen  [turnsPartitions][50]atomic.Int64
}

func (o *keyOrder) add(r consumer.Record) {
	if n := o.seen[r.Partition][r.Key[0]].Add(1); r.Offset/50 != n-1 {
		o.t.Errorf("%s: offset %d is record %d of its key", r.TopicPartition(), r.Offset, n)
	}
	o.count.Add(1)
}

func TestABacklogStaysWithinTheBudgetAndKeepsTheWorkersBusy(t *testing.T) {
	wiretest.LongTest(t)
	const each = 200 * time.Millisecond
	const needed = turnsPartitions * turnsEach * each / turnsWorkers
	for way, codec := range pairs(t, namesOf(pumpedWays), []producer.Codec{producer.None, producer.LZ4}) {
		read := pumpedWays[way]
		t.Run(fmt.Sprint(way, " ", codec), func(t *testing.T) {
			withFleet(t, turnsPartitions, func(t *testing.T, fl *fleet) {
				fl.largeBacklog(codec)
				before, order := liveHeap(), keyOrder{t: t}
				r := fl.remote(client.MemoryBudget(turnsBudget)) // a warning fails the test
				c := r.reader()
				go read(t.Context(), c, each, order.add)

				for range 4 {
					time.Sleep(needed / 4)
					assert.Less(t, liveHeap()-before, int64(turnsBudget))
					for _, w := range r.Metrics().Waits { // a sample may meet a batch that is filling, which fires no alert
						assert.True(t, way == "RunBatches" && w.Cause == "chosen", "%+v", w)
					}
					assert.True(t, c.Health().OK)
				}
				time.Sleep(needed / 50)
				assert.EqualValues(t, turnsPartitions*turnsEach, order.count.Load())
				assert.NoError(t, c.Close())
			}, threeLeaders)
		})
	}
}

func TestABacklogStaysWithinTheBudgetInAnOutage(t *testing.T) {
	withFleet(t, turnsPartitions, func(t *testing.T, fl *fleet) {
		fl.largeBacklog(producer.LZ4)
		before, order := liveHeap(), keyOrder{t: t}
		back := time.Now().Add(time.Minute)
		running(t, fl.budgeted(turnsBudget), func(_ context.Context, r consumer.Record) error {
			if time.Now().Before(back) {
				return consumer.Unavailable(errors.New("the database is down"))
			}
			order.add(r)
			return nil
		})

		time.Sleep(50 * time.Second)
		require.Less(t, liveHeap()-before, int64(turnsBudget))
		time.Sleep(time.Minute)
		require.EqualValues(t, turnsPartitions*turnsEach, order.count.Load())
	})
}

func TestAQuietPartitionDoesNotWaitForTheTurnsOfBacklogs(t *testing.T) {
	codecs := []producer.Codec{producer.None, producer.LZ4}
	for _, codec := range wiretest.Effort(t, codecs[1:], codecs) {
		withFleet(t, turnsPartitions+1, func(t *testing.T, fl *fleet) {
			fl.largeBacklog(codec)
			c, handled := fl.budgeted(turnsBudget), make(chan struct{}, 1)
			go pumpedWays["Run"](t.Context(), c, 200*time.Millisecond, func(r consumer.Record) {
				if r.Partition == turnsPartitions {
					handled <- struct{}{}
				}
			})

			for range 8 {
				time.Sleep(7 * time.Second)
				fl.writeTo("orders", turnsPartitions, 1)
				sent := time.Now()
				<-handled
				assert.Less(t, time.Since(sent), time.Second, codec)
			}

			require.NoError(t, c.Close())
			time.Sleep(time.Second) // for the fetches in flight
			require.Zero(t, clientseam.BudgetOf(c.Client()).Resident().Load(), "that would slow the client's next consumer")
		}, threeLeaders)
	}
}

func TestALargeRecordDoesNotWaitBehindManyShortBacklogs(t *testing.T) {
	const partitions = 50
	withFleet(t, partitions+1, func(t *testing.T, fl *fleet) {
		fl.backlog(partitions, 500, 50)
		handled := make(chan struct{}, 1)
		go pumpedWays["Run"](t.Context(), fl.budgeted(turnsBudget), 100*time.Millisecond, func(r consumer.Record) {
			if r.Partition == partitions {
				handled <- struct{}{}
			}
		})

		p, err := producer.New(fl.cl)
		require.NoError(t, err)
		for range 8 {
			time.Sleep(10 * time.Second)
			sent := time.Now()
			submit(t, p, producer.Record{Topic: "orders", Value: make([]byte, 200*kB)}.To(partitions))
			<-handled
			assert.Less(t, time.Since(sent), time.Second)
		}
	}, threeLeaders)
}

func TestPartitionsTakeNoTurnsWhileTheBudgetIsEnough(t *testing.T) {
	withFleet(t, turnsPartitions, func(t *testing.T, fl *fleet) {
		fl.largeBacklog(producer.LZ4)
		var seen [turnsPartitions]atomic.Int64
		go pumpedWays["Run"](t.Context(), fl.budgeted(40<<20), time.Second, func(r consumer.Record) { seen[r.Partition].Add(1) })

		for range 5 {
			time.Sleep(10 * time.Second)
			for p := range seen {
				assert.Positive(t, seen[p].Swap(0), "partition %d", p)
			}
		}
	})
}

// burstBesideBacklog reads 1,200 small records of each of so many partitions, in batches of 100. Meanwhile 200 records
// arrive in a further one. It returns how long the last of those waits.
func burstBesideBacklog(t *testing.T, partitions int32, budget int64) (waited time.Duration) {
	withFleet(t, int(partitions)+1, func(t *testing.T, fl *fleet) {
		p, err := producer.New(fl.cl, producer.Linger(time.Minute))
		require.NoError(t, err)
		write := func(partition int32, batches int) {
			for range batches {
				for range 100 {
					submit(t, p, producer.Record{Topic: "orders", Value: make([]byte, 100)}.To(partition))
				}
				require.NoError(t, p.Flush(t.Context()))
			}
		}
		for partition := range partitions {
			write(partition, 12)
		}
		fl.createOffsetsTopic()

		handled := make(chan struct{}, 200)
		go pumpedWays["Run"](t.Context(), fl.budgeted(budget), 50*time.Millisecond, func(r consumer.Record) {
			if r.Partition == partitions {
				handled <- struct{}{}
			}
		})
		time.Sleep(5 * time.Second)
		sent := time.Now()
		write(partitions, 2)
		for range cap(handled) {
			<-handled
		}
		waited = time.Since(sent)
		require.NoError(t, p.Close())
	}, threeLeaders)
	return waited
}

func TestABurstBesideABacklogWaitsNoLongerUnderABudget(t *testing.T) {
	wiretest.LongTest(t)
	for _, partitions := range []int32{9, 24} { // full buffers of the first would just fit
		roomy := burstBesideBacklog(t, partitions, 1<<30)
		assert.Less(t, burstBesideBacklog(t, partitions, turnsBudget), roomy*11/10, "%d partitions", partitions)
	}
}
