package consumer_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

func TestCaughtUpWaitsUntilTheLastRecordIsDone(t *testing.T) {
	records := func(ctx context.Context, c *consumer.Consumer, handle func()) {
		for _, err := range c.Records(ctx) {
			if err == nil {
				handle()
			}
		}
	}
	poll := func(ctx context.Context, c *consumer.Consumer, handle func()) {
		for ctx.Err() == nil {
			rs, _ := c.Poll(ctx, 7)
			for range rs {
				handle()
			}
		}
	}
	run := func(ctx context.Context, c *consumer.Consumer, handle func()) {
		_ = c.Run(ctx, func(context.Context, consumer.Record) error { handle(); return nil })
	}
	for name, way := range map[string]struct {
		group string
		read  func(context.Context, *consumer.Consumer, func())
	}{"Records": {"", records}, "Poll": {"", poll}, "Records in a group": {"g", records}, "Poll in a group": {"g", poll}, "Run": {"g", run}} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 2, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 20)
				require.NoError(t, fl.begin("aborted", row("a", "1")).Abort(t.Context()))
				c, err := consumer.New(fl.cl, consumer.Topics("orders"), groupIfNamed(way.group), consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted))
				require.NoError(t, err)
				require.ErrorIs(t, c.CaughtUp(within(t, time.Second)), context.DeadlineExceeded, "nobody reads")

				var done atomic.Int32
				var loop sync.WaitGroup
				ctx, cancel := context.WithCancel(t.Context())
				defer loop.Wait()
				defer cancel()
				loop.Go(func() { way.read(ctx, c, func() { time.Sleep(time.Second); done.Add(1) }) })
				require.NoError(t, c.CaughtUp(within(t, time.Minute)))
				require.Equal(t, int32(20), done.Load())
				write(t, fl.cl, "orders", 0, 1)
				require.NoError(t, c.CaughtUp(within(t, time.Minute)))
				require.Equal(t, int32(21), done.Load())
			})
		})
	}
}

func TestCaughtUpFollowsAReplacedTopicOrSaysThatItCannot(t *testing.T) {
	for policy, want := range map[consumer.ReplacedPolicy]error{consumer.ReplacedAdopt: nil, consumer.ReplacedStop: consumer.ErrTopicReplaced} {
		withoutAutoCreation(t, 1, func(t *testing.T, fl *fleet) {
			fl.backlog(1, 100, 1000)
			c, err := consumer.New(fl.cl, consumer.Topics("orders"), consumer.From(consumer.Earliest), consumer.OnTopicReplaced(policy), consumer.MaxPartitionBytes(4096))
			require.NoError(t, err)
			caughtUp := make(chan error)
			go func() { caughtUp <- c.CaughtUp(within(t, time.Minute)) }()
			time.Sleep(time.Second)
			fl.recreate(0, 3)
			idle(t, c)
			require.ErrorIs(t, <-caughtUp, want)
		})
	}
}

func until(t *testing.T, c *consumer.Consumer, ends map[consumer.TopicPartition]int64) (got []int64) {
	t.Helper()
	for r, err := range c.RecordsUntil(within(t, time.Minute), ends) {
		require.NoError(t, err)
		got = append(got, 100*int64(r.Partition)+r.Offset)
	}
	return got
}

func TestRecordsUntilEndsInsideABatch(t *testing.T) {
	for _, group := range []string{"", "g"} {
		withFleet(t, 2, func(t *testing.T, fl *fleet) {
			fl.backlog(2, 6, 10)
			c, err := consumer.New(fl.cl, consumer.Topics("orders"), groupIfNamed(group), consumer.From(consumer.Earliest))
			require.NoError(t, err)
			first, second := tp("orders", 0), tp("orders", 1)
			require.Equal(t, []int64{0, 1}, until(t, c, map[consumer.TopicPartition]int64{first: 2}))
			require.Empty(t, until(t, c, map[consumer.TopicPartition]int64{first: 1}))
			require.ElementsMatch(t, []int64{2, 3, 4, 100}, until(t, c, map[consumer.TopicPartition]int64{first: 5, second: 1}))
			take(t, c, 1+5)
			nothing(t, c, time.Second)
			for _, err := range c.RecordsUntil(t.Context(), map[consumer.TopicPartition]int64{tp("orders", 2): 1}) {
				require.ErrorIs(t, err, consumer.ErrNotAssigned)
				return
			}
			t.Fatal("no error for a partition that does not exist")
		})
	}
}

func TestTheHighWatermarkIsBehindAnOpenTransaction(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		open := fl.begin("open", row("a", "1"))
		fl.put(row("b", "2"))
		c, err := consumer.New(fl.cl, consumer.Assign("orders", 0), consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted))
		require.NoError(t, err)
		ends, err := c.HighWatermarks(t.Context(), tp("orders", 0))
		require.NoError(t, err)
		require.Equal(t, map[consumer.TopicPartition]int64{tp("orders", 0): 2}, ends)

		time.Sleep(10 * time.Second)
		p := c.Partitions()[0]
		require.Equal(t, []int64{0, 2}, []int64{p.End, p.HighWatermark})
		require.WithinDuration(t, time.Now(), p.HighWatermarkAt, 2*c.Config().MaxWait, "responses without the partition confirm it")
		require.NoError(t, c.Pause(p.TopicPartition))
		paused := time.Now()
		time.Sleep(10 * time.Second)
		require.False(t, c.Partitions()[0].HighWatermarkAt.After(paused))
		require.NoError(t, c.Resume(p.TopicPartition))

		time.AfterFunc(time.Second, func() { _ = open.Abort(context.Background()) })
		require.Equal(t, []int64{1}, until(t, c, ends))
	})
}
