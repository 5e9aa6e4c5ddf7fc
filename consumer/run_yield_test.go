package consumer_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
)

func TestLettersOnTheirWayHoldUpOnlyTheirKeysAndTheCommit(t *testing.T) {
	const records, bad = turn + 900, 40 // more than there are workers
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, records)
		fl.k.Inject(fault.Produce().Topic("dead").Times(1).Delay(20 * time.Second))
		seen := newCalls(t)
		succeeds := seen.of(func(context.Context, consumer.Record) error { return nil })
		stop := running(t, fl.member(), func(ctx context.Context, r consumer.Record) error {
			if _ = succeeds(ctx, r); r.Offset >= turn && r.Offset < turn+bad {
				return consumer.Permanent(errWrite)
			}
			return nil
		}, toDeadTopic, consumer.Buffer(2*records)) // a buffer that was full before the failures would stay paused

		time.Sleep(15 * time.Second)
		for offset := int64(turn + bad); offset < records; offset++ {
			_, started := seen.after(turn, offset)
			require.Equal(t, (offset-turn)%keyCount >= bad, started, "offset %d", offset)
		}
		require.EqualValues(t, turn, fl.offset())

		time.Sleep(time.Minute)
		require.ErrorIs(t, stop(), context.Canceled)
		require.Equal(t, records, seen.len())
		require.EqualValues(t, records, fl.offset())
		require.Len(t, fl.all("dead"), bad)
	}, withDeadTopic)
}

func TestATopicThatTakesNoLettersStopsTheCalls(t *testing.T) {
	for workers, want := range map[int]int64{1: 1, 4: 4 + 128} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			fl.writeKeys(500, ownKeys)
			fl.k.Inject(fault.Produce().Topic("dead").Times(1).Delay(20 * time.Second))
			var calls, now, most atomic.Int64
			running(t, fl.member(), func(context.Context, consumer.Record) error {
				calls.Add(1)
				if n := now.Add(1); n > int64(workers) {
					most.Store(n)
				}
				time.Sleep(time.Millisecond)
				now.Add(-1)
				return consumer.Permanent(errWrite)
			}, toDeadTopic, consumer.Concurrency(workers))

			time.Sleep(15 * time.Second)
			require.Equal(t, want, calls.Load())
			time.Sleep(time.Minute)
			require.Len(t, fl.all("dead"), 500)
			require.Zero(t, most.Load(), "more calls at once than Concurrency")
		}, withDeadTopic)
	}
}

func TestLargeLettersDoNotQueueUntilTheyTimeOut(t *testing.T) {
	const records, partitions = 150, 12
	withFleet(t, partitions, func(t *testing.T, fl *fleet) {
		p, err := producer.New(fl.cl)
		require.NoError(t, err)
		for i := range int32(records) {
			submit(t, p, producer.Record{Topic: "orders", Value: make([]byte, 250*kB)}.To(i%partitions))
		}
		require.NoError(t, p.Close())
		slow := fl.k.Inject(fault.Produce().Topic("dead").Delay(5 * time.Second))

		stop := running(t, fl.member(), func(context.Context, consumer.Record) error {
			return consumer.Permanent(errWrite)
		}, toDeadTopic)
		time.Sleep(3 * time.Minute) // longer than DeliveryTimeout
		slow.Remove()
		time.Sleep(time.Minute)
		require.ErrorIs(t, stop(), context.Canceled)
		require.Len(t, fl.all("dead"), records)
	}, withDeadTopic)
}
