package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// backlog writes n records of a size to each of the first partitions of "orders", in batches of about 4 KiB.
func (fl *fleet) backlog(partitions, n, size int) {
	p, err := producer.New(fl.cl, producer.BatchSize(4096), producer.Compression(producer.None))
	require.NoError(fl.t, err)
	for i := range partitions * n {
		r := producer.Record{Topic: "orders", Value: fmt.Appendf(nil, "%*d", size, i)}
		submit(fl.t, p, r.To(int32(i%partitions)))
	}
	require.NoError(fl.t, p.Close())
}

// backlogWithHeaders is like backlog, but each record has a key of its own, and its size is in a header.
func (fl *fleet) backlogWithHeaders(partitions, n, size int) {
	p, err := producer.New(fl.cl)
	require.NoError(fl.t, err)
	headers := []producer.Header{{Key: "payload", Value: make([]byte, size)}}
	for i := range partitions * n {
		id := fmt.Append(nil, i)
		r := producer.Record{Topic: "orders", Key: id, Value: id, Headers: headers}
		require.NoError(fl.t, p.Submit(fl.t.Context(), r.To(int32(i%partitions)), nil))
	}
	require.NoError(fl.t, p.Close())
}

func (fl *fleet) budgeted(bytes int64, opts ...consumer.Option) *consumer.Consumer {
	cl, err := client.New(client.Cluster(fl.k), client.MemoryBudget(bytes))
	require.NoError(fl.t, err)
	fl.t.Cleanup(func() { require.NoError(fl.t, cl.Close()) })
	c, err := consumer.New(cl, append(opts, consumer.Group("g"), consumer.Topics("orders"), consumer.From(consumer.Earliest))...)
	require.NoError(fl.t, err)
	return c
}

func TestHandlersThatSendGetTheirShareOfTheBudget(t *testing.T) {
	withFleet(t, 24, func(t *testing.T, fl *fleet) {
		fl.backlog(24, 64, 1000)
		c, l := fl.budgeted(1<<20, consumer.MaxPartitionBytes(64<<10)), &tally{}
		p, err := producer.New(c.Client())
		require.NoError(t, err)
		running(t, c, func(ctx context.Context, r consumer.Record) error {
			time.Sleep(10 * time.Millisecond)
			if _, err := p.Send(ctx, r.Forward("out")); err != nil {
				return consumer.Permanent(err)
			}
			l.add(r)
			return nil
		})
		time.Sleep(30 * time.Second)
		l.once(t, 24*64)
	}, fakebroker.Topic("out", 1))
}

func TestPartitionsThatArePausedHalfReadLeaveTheBudgetToOthers(t *testing.T) {
	withFleet(t, 8, func(t *testing.T, fl *fleet) {
		fl.backlog(7, 200, 1000)
		c := fl.budgeted(256 << 10)
		for range 7 {
			require.NoError(t, c.Pause(take(t, c, 1)[0].TopicPartition()))
		}
		fl.writeTo("orders", 7, 1)
		require.EqualValues(t, 7, take(t, c, 1)[0].Partition)
		require.NoError(t, c.Resume(tp("orders", 0)))
		for i, r := range take(t, c, 199) {
			require.EqualValues(t, i+1, r.Offset)
		}
	})
}

func TestFetchingAheadHasOneBoundForAllPartitions(t *testing.T) {
	const partitions, maxBytes = 100, 32 << 10
	for _, way := range []string{"Records", "Run"} {
		t.Run(way, func(t *testing.T) {
			withFleet(t, partitions, func(t *testing.T, fl *fleet) {
				fl.backlog(partitions, 16, 1000)
				c, l := fl.member(consumer.MaxBytes(maxBytes), consumer.MaxPartitionBytes(8<<10)), &tally{}
				wake, done := make(chan struct{}), make(chan error)
				ctx, cancel := context.WithCancel(within(t, time.Hour))
				go func() {
					done <- waysToRead[way](ctx, c, func(_ context.Context, r consumer.Record) error {
						if <-wake; l.add(r) == partitions*16 {
							cancel()
						}
						return nil
					})
				}()
				time.Sleep(time.Minute)
				fetched := c.Client().Metrics().FetchedBytes
				lag := c.Client().Health(ctx).TotalLag
				close(wake)
				<-done
				cancel()
				require.LessOrEqual(t, fetched, int64(4*maxBytes))
				require.InDelta(t, partitions*16, lag, 1, "also of partitions that wait for their turn")
				l.once(t, partitions*16)
			})
		})
	}
}

func TestPartitionsAtTheirEndAreNotFetchedOverAndOver(t *testing.T) {
	withFleet(t, 20, func(t *testing.T, fl *fleet) {
		fl.k.Net().Delay(time.Millisecond)
		fl.writeTo("orders", 0, 1)
		c := fl.budgeted(8<<10, consumer.UntilEnd())
		for _, err := range c.Records(within(t, time.Minute)) {
			require.NoError(t, err)
			fl.backlog(20, 2, 1000)
			time.Sleep(10 * time.Second)
		}
		require.Less(t, c.Client().Metrics().FetchLatency.Count, int64(100))
		take(t, c, 40)
	})
}

// A fetch for the idle partition must not make the busy one wait, which was left out of it for a moment.
func TestAnIdlePartitionDoesNotSlowABusyOneDown(t *testing.T) {
	const n = 2000
	for way, each := range map[string]time.Duration{"Records": 250 * time.Microsecond, "Run": 4 * time.Millisecond} {
		withFleet(t, 2, func(t *testing.T, fl *fleet) {
			fl.backlog(1, n, 200)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var l tally
			var began time.Time
			c := fl.member(consumer.MaxPartitionBytes(16 << 10))
			_ = waysToRead[way](ctx, c, func(_ context.Context, r consumer.Record) error {
				if r.Offset == 0 {
					began = time.Now()
				}
				if time.Sleep(each); l.add(r) == n {
					cancel()
				}
				return nil
			})
			require.Less(t, time.Since(began), 600*time.Millisecond, "%s: the records alone take 500 ms", way)
		})
	}
}

// Each response has a few bytes for a key whose handler is stuck, and half a MiB for handlers that are quick.
func TestWaitingRecordsDoNotKeepTheirResponsesInMemory(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		responses := wiretest.Effort(t, 80, 200) // 40 MiB or more, if the records kept them
		p, err := producer.New(fl.cl, producer.Compression(producer.None))
		require.NoError(t, err)
		c, wake := fl.budgeted(16<<20), make(chan struct{})
		var late tally
		running(t, c, func(_ context.Context, r consumer.Record) error {
			if r.Partition == 0 {
				<-wake
				late.add(r)
			}
			return nil
		})
		time.Sleep(10 * time.Second)
		both := []consumer.TopicPartition{tp("orders", 0), tp("orders", 1)}
		large := make([]byte, 500<<10)
		for i := range responses {
			require.NoError(t, c.Pause(both...))
			time.Sleep(600 * time.Millisecond) // the fetch in flight ends
			small := producer.Record{Topic: "orders", Key: []byte("k"), Value: fmt.Append(nil, i)}
			require.NoError(t, p.Submit(t.Context(), small.To(0), nil))
			require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: "orders", Value: large}.To(1), nil))
			require.NoError(t, p.Flush(t.Context()))
			require.NoError(t, c.Resume(both...))
			time.Sleep(10 * time.Millisecond)
		}
		waiting := liveHeap()
		close(wake)
		time.Sleep(time.Second)
		held := waiting - liveHeap() // the broker's log is in both figures
		t.Logf("the waiting records held %.1f MiB", float64(held)/(1<<20))
		late.once(t, responses)
		require.Less(t, held, int64(16<<20))
		require.NoError(t, p.Close())
	})
}

// The limits in bytes count keys and values. Large headers must not make two partitions use up the budget of eight.
func TestLargeHeadersBehindAWaitingRecordStopNoPartition(t *testing.T) {
	const partitions, each, waiting = 8, 75, 2
	withFleet(t, partitions, func(t *testing.T, fl *fleet) {
		fl.backlogWithHeaders(partitions, each, 40_000)
		var l tally
		running(t, fl.budgeted(4<<20), func(_ context.Context, r consumer.Record) error {
			time.Sleep(20 * time.Millisecond)
			if r.Partition < waiting && r.Offset == 0 {
				return consumer.RetryAfter(errors.New("not yet"), 4*time.Minute)
			}
			l.add(r)
			return nil
		})
		time.Sleep(time.Minute)
		l.once(t, partitions*each-waiting)
	})
}

func TestBatchBytesCountsNoHeaders(t *testing.T) {
	const records = 20
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.backlogWithHeaders(1, records, 1000)
		ctx, cancel := context.WithCancel(within(t, time.Minute))
		defer cancel()
		var sizes []int
		_ = fl.member().RunBatches(ctx, func(_ context.Context, batch []consumer.Record) error {
			sizes = append(sizes, len(batch))
			cancel()
			return nil
		}, consumer.BatchBytes(1000), consumer.BatchWait(time.Second), consumer.Concurrency(1))
		require.Equal(t, []int{records}, sizes)
	})
}
