package consumer_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/seam"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// report is how long a job works on after Run. It exceeds MaxPollInterval.
const report = 6 * time.Minute

// afterAJob calls f under each protocol, with a consumer that has processed ten records and is not closed.
func afterAJob(t *testing.T, f func(*testing.T, *fleet, *consumer.Consumer, *wiretest.Log)) {
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			withShortWeeks(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 10)
				c, _, w := fl.watched(keepers[protocol], forAMonth, consumer.From(consumer.Earliest), consumer.UntilEnd())
				require.NoError(t, c.Run(t.Context(), nop))
				f(t, fl, c, w)
			})
		})
	}
}

func TestAJobThatHasLostItsPartitionsKeepsTheirOffsets(t *testing.T) {
	afterAJob(t, func(t *testing.T, fl *fleet, c *consumer.Consumer, w *wiretest.Log) {
		time.Sleep(report)
		require.Empty(t, c.Partitions())
		require.NoError(t, c.Close())
		require.Empty(t, w.Lines(notKept))
		time.Sleep(2 * week)
		require.Equal(t, []int64{10}, fl.offsetsOf("g"))
	})
}

func TestAnOutageBeforeCloseWarnsOfOffsetsNotKept(t *testing.T) {
	afterAJob(t, func(t *testing.T, fl *fleet, c *consumer.Consumer, w *wiretest.Log) {
		require.NoError(t, fl.k.Stop(t.Context()))
		time.Sleep(70 * time.Second)
		require.NoError(t, c.Close())
		require.Len(t, w.Lines(notKept), 1, w.String())
	})
}

func TestAMemberThatCouldNotLeaveIsNoPeerThatKeepsOffsets(t *testing.T) {
	afterAJob(t, func(t *testing.T, fl *fleet, c *consumer.Consumer, w *wiretest.Log) {
		fl.k.Inject(fault.On(wire.KeyLeaveGroup).Error(errcode.UnknownMemberId))
		fl.k.Inject(fault.On(wire.KeyConsumerGroupHeartbeat).Error(errcode.GroupAuthorizationFailed))
		fl.k.Inject(fault.On(wire.KeyHeartbeat).Error(errcode.GroupAuthorizationFailed))
		time.Sleep(10 * time.Second)
		_ = c.Close() // it may report that it could not leave
		require.Len(t, w.Lines(notKept, "still lists"), 1, w.String())
	})
}

func TestAnEndWithoutTimeWarnsOfOffsetsNotKept(t *testing.T) {
	afterAJob(t, func(t *testing.T, _ *fleet, c *consumer.Consumer, w *wiretest.Log) {
		c.Abandon()
		require.Len(t, w.Lines(notKept), 1, w.String())
	})
}

func TestLostOffsetsAreNotKeptWhileAnotherMemberStays(t *testing.T) {
	afterAJob(t, func(t *testing.T, fl *fleet, c *consumer.Consumer, w *wiretest.Log) {
		time.Sleep(report)
		running(t, fl.member(), nop)
		time.Sleep(time.Minute)
		commits := fl.k.Inject(keeping().OnArrival(func(fault.Point) {}))
		require.NoError(t, c.Close())
		require.Empty(t, w.Lines(notKept))
		require.Zero(t, commits.Hits())
	})
}

func TestLostOffsetsOfTransactionsAreNotKeptUnfenced(t *testing.T) {
	withShortWeeks(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 10)
		require.Equal(t, 10, job(t, fl.member(keepers["classic"], consumer.UntilEnd())))
		c, _, w := fl.watched(keepers["classic"], forAMonth)
		_, err := seam.IntakeFor(c, "copier")
		require.NoError(t, err)
		time.Sleep(report)
		commits := fl.k.Inject(keeping().OnArrival(func(fault.Point) {}))
		require.NoError(t, c.Close())
		require.Len(t, w.Lines(notKept, "could undo transactions"), 1, w.String())
		require.Zero(t, commits.Hits())
	})
}

func TestTheOffsetOfARemovedPartitionIsKept(t *testing.T) {
	withShortWeeks(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 10)
		c := fl.alone([]int32{0}, forAMonth)
		take(t, c, 10)
		require.NoError(t, c.Commit(t.Context()))
		require.NoError(t, c.Remove(tp("orders", 0)))
		time.Sleep(time.Second)
		require.NoError(t, c.Close())
		time.Sleep(2 * week)
		require.Equal(t, []int64{10}, fl.offsetsOf("g"))
	})
}

func TestStaticMembersOfKIP848ThatStopTogetherWarnOfOffsetsNotKept(t *testing.T) {
	withShortWeeks(t, 2, func(t *testing.T, fl *fleet) {
		var closing sync.WaitGroup
		for _, id := range []string{"a", "b"} {
			c, _, w := fl.watched(keepers["consumer"], consumer.InstanceID(id), forAMonth)
			running(t, c, nop)
			closing.Go(func() {
				time.Sleep(time.Minute)
				assert.NoError(t, c.Shutdown(context.Background()))
				assert.Len(t, w.Lines(notKept, "call Leave"), 1)
			})
		}
		closing.Wait()
	})
}
