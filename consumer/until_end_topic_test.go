package consumer_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
)

// toEnd makes a consumer of "orders" with UntilEnd and without a group.
func (fl *fleet) toEnd(opts ...consumer.Option) *consumer.Consumer {
	c, err := consumer.New(fl.cl, append([]consumer.Option{consumer.Topics("orders"), consumer.From(consumer.Earliest), consumer.UntilEnd()}, opts...)...)
	require.NoError(fl.t, err)
	return c
}

func TestUntilEndDoesNotWaitForTheEndOfADeletedTopic(t *testing.T) {
	withoutAutoCreation(t, 1, func(t *testing.T, fl *fleet) {
		fl.backlog(1, 100, 1000)
		c, n := fl.toEnd(consumer.OnTopicReplaced(consumer.ReplacedAdopt), consumer.MaxPartitionBytes(4096)), 0
		for r, err := range c.Records(within(t, time.Minute)) {
			require.NoError(t, err)
			require.Len(t, r.Value, 1000)
			if n++; n == 1 {
				fl.recreate(0, 3)
			}
		}
		got, err := ways["Records"](within(t, time.Minute), c)
		require.NoError(t, err)
		require.Equal(t, values(1000, 1003), got)
	})
}

// The consumer has unread records of the old topic, so it does not fetch. Its position is behind the end of the new one.
func TestUntilEndNoticesThatTheTopicWasReplacedBetweenLoops(t *testing.T) {
	for _, policy := range []consumer.ReplacedPolicy{consumer.ReplacedStop, consumer.ReplacedAdopt} {
		withoutAutoCreation(t, 1, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 10)
			c := fl.member(consumer.UntilEnd(), consumer.OnTopicReplaced(policy), consumer.MaxPartitionBytes(100), consumer.ManualCommit())
			got, err := ways["Records"](within(t, time.Minute), c)
			require.NoError(t, err)
			require.Len(t, got, 10)
			write(t, fl.cl, "orders", 10, 20)
			time.Sleep(time.Second)
			fl.recreate(0, 3)
			got, err = ways["Records"](within(t, time.Minute), c)
			if policy == consumer.ReplacedStop {
				require.ErrorIs(t, err, consumer.ErrTopicReplaced)
				return
			}
			require.NoError(t, err)
			require.Subset(t, got, values(1000, 1003))
		})
	}
}

func TestUntilEndBoundsWhatItFetchesBehindTheEnd(t *testing.T) {
	withFleet(t, 40, func(t *testing.T, fl *fleet) {
		c := fl.toEnd(consumer.MaxBytes(8192), consumer.MaxPartitionBytes(8192))
		got, err := ways["Records"](t.Context(), c)
		require.NoError(t, err)
		require.Empty(t, got)
		fl.backlog(40, 12, 1000)
		time.Sleep(10 * time.Second)
		buffered := 0
		for _, p := range c.Partitions() {
			buffered += p.BufferedBytes
		}
		require.LessOrEqual(t, buffered, 4*8192)
		got, err = ways["Records"](within(t, time.Minute), c)
		require.NoError(t, err)
		require.Len(t, got, 40*12)
	})
}

func TestCloseEndsALoopThatAsksForItsEnd(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		c := fl.toEnd()
		fl.k.Inject(fault.On(wire.KeyMetadata).Hang())
		ended := make(chan error, 1)
		go func() { _, err := ways["Records"](t.Context(), c); ended <- err }()
		time.Sleep(time.Second)
		began := time.Now()
		require.NoError(t, c.Close())
		require.ErrorIs(t, <-ended, consumer.ErrClosed)
		require.Zero(t, time.Since(began))
	})
}

func TestLoopsAroundUntilEndDoNotSpin(t *testing.T) {
	for way, read := range ways {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			c := fl.member(consumer.UntilEnd())
			var written time.Time
			done := make(chan struct{})
			go func() {
				defer close(done)
				time.Sleep(10*time.Second + 100*time.Millisecond)
				written = time.Now()
				write(t, fl.cl, "orders", 1, 1)
			}()
			defer func() { <-done }()
			for loops := 0; ; loops++ {
				require.Less(t, loops, 25, way)
				got, err := read(context.Background(), c)
				if require.NoError(t, err, way); len(got) > 0 {
					break
				}
			}
			<-done
			require.Less(t, time.Since(written), 100*time.Millisecond, "%s: a new record ends the wait", way)
		})
	}
}
