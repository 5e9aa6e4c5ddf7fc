package consumer_test

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// acceptUnless is a pool of one worker, which releases the records for which fails returns true.
func acceptUnless(ctx context.Context, c *consumer.Consumer, l *tally, fails func(consumer.Delivery) bool) {
	for d, err := range c.Deliveries(ctx) {
		if err == nil && !fails(d) {
			l.add(d.Record)
			d.Accept()
		}
		d.Release()
	}
}

func TestReleasedJobsOutliveAShortOutage(t *testing.T) {
	share(t, 80, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		var l tally
		var up time.Time
		c := sharer(t, cl)
		acceptUnless(within(t, time.Minute), c, &l, func(consumer.Delivery) bool {
			up = cmp.Or(up, time.Now().Add(2*time.Second))
			return time.Now().Before(up)
		})
		l.once(t, 80)
		require.NoError(t, c.Confirm(t.Context()), "a Release after Accept is no mistake")
		require.Zero(t, cl.Metrics().CommitErrors)
	})
}

func TestJobsThatAreGivenUpAreReported(t *testing.T) {
	share(t, 60, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		configure(t, cl, "share.delivery.count.limit", "3")
		own, log := logging(t, k, slog.LevelWarn)
		defer own.Close()
		c := sharer(t, own)
		acceptUnless(within(t, 2*time.Minute), c, &tally{}, func(consumer.Delivery) bool { return true })
		require.EqualValues(t, 60, own.Metrics().DeadLetters)
		require.NotEmpty(t, log.Lines("has given up a record", "deliveries=3"))
		require.Contains(t, problemsOf(c), "60 records in a row")
	})
}

func TestAJobThatWaitsHoldsNoWorker(t *testing.T) {
	share(t, 1000, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		var l tally
		running(t, sharer(t, cl), func(ctx context.Context, r consumer.Record) error {
			time.Sleep(10 * time.Millisecond)
			if r.Offset%20 == 0 && consumer.Attempt(ctx) == 1 {
				return consumer.RetryAfter(errWrite, time.Minute)
			}
			l.add(r)
			return nil
		}, toDeadJobs)
		time.Sleep(20 * time.Second)
		require.Equal(t, 950, l.len())
		time.Sleep(time.Minute)
		l.once(t, 1000)
	})
}

func TestDeadLettersPerMinuteBoundsWhatAShareGroupGivesUp(t *testing.T) {
	share(t, 200, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		var l tally
		up := time.Now().Add(10 * time.Minute)
		running(t, sharer(t, cl), func(_ context.Context, r consumer.Record) error {
			if r.Offset%2 == 0 && time.Now().Before(up) {
				return errWrite
			}
			l.add(r)
			return nil
		}, consumer.DeadLettersPerMinute(2))
		time.Sleep(time.Minute)
		require.Equal(t, 100, l.len(), "good records go on")
		time.Sleep(10 * time.Minute)
		l.once(t, 180)
		require.EqualValues(t, 20, cl.Metrics().DeadLetters)
	})
}

func TestPauseAllHoldsAShareGroup(t *testing.T) {
	share(t, 10, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		var l tally
		c := sharer(t, cl)
		c.PauseAll()
		running(t, c, func(_ context.Context, r consumer.Record) error {
			l.add(r)
			return nil
		}, toDeadJobs)
		time.Sleep(time.Minute)
		require.Zero(t, l.len())
		c.ResumeAll()
		time.Sleep(time.Second)
		l.once(t, 10)
	})
}

func TestDeadLettersPerMinuteHoldsThroughDeploys(t *testing.T) {
	share(t, 200, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		var l tally
		up := time.Now().Add(50 * time.Second)
		for range 4 {
			c := sharer(t, cl)
			_ = c.Run(within(t, 20*time.Second), func(_ context.Context, r consumer.Record) error {
				if time.Now().Before(up) {
					return errWrite
				}
				l.add(r)
				return nil
			}, consumer.DeadLettersPerMinute(2))
			require.NoError(t, c.Close())
		}
		l.once(t, 194)
	})
}

func TestResumeAllStartsTheJobsThatABusyMemberHasAcquired(t *testing.T) {
	share(t, 400, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		var l tally
		c := sharer(t, cl)
		up := time.Now().Add(5 * time.Second)
		running(t, c, func(_ context.Context, r consumer.Record) error {
			if time.Now().Before(up) {
				return consumer.Unavailable(errWrite)
			}
			l.add(r)
			return nil
		}, toDeadJobs)
		time.Sleep(4 * time.Second)
		c.PauseAll()
		time.Sleep(15 * time.Second)
		require.Zero(t, l.len())
		c.ResumeAll()
		time.Sleep(15 * time.Second)
		l.once(t, 400)
	})
}

func TestAHandlerThatOutlivesItsLockStaysAWait(t *testing.T) {
	share(t, 1, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		c := sharer(t, cl, consumer.MaxPollInterval(time.Minute))
		cured := make(chan struct{})
		running(t, c, func(context.Context, consumer.Record) error {
			<-cured
			return nil
		}, consumer.Concurrency(1), toDeadJobs)
		time.Sleep(3 * time.Minute)
		require.Contains(t, fmt.Sprint(c.Health().Problems), "has not returned")
		require.NotEmpty(t, cl.Metrics().Waits)
		close(cured)
		time.Sleep(time.Minute)
		require.Empty(t, cl.Metrics().Waits)
	})
}

func TestALongRetryAfterIsHonouredAndReported(t *testing.T) {
	wiretest.LongTest(t)
	share(t, 1500, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		var l tally
		var first sync.Once
		var late consumer.Record
		due := time.Now().Add(40 * time.Minute)
		running(t, sharer(t, cl), func(_ context.Context, r consumer.Record) error {
			first.Do(func() { late = r })
			if r.Offset == late.Offset && r.Partition == late.Partition && time.Now().Before(due) {
				return consumer.RetryAfter(errWrite, time.Until(due))
			}
			l.add(r)
			return nil
		}, toDeadJobs)
		time.Sleep(time.Minute)
		require.Contains(t, fmt.Sprint(cl.Metrics().Waits), "share.partition.max.record.locks")
		time.Sleep(40 * time.Minute)
		l.once(t, 1500)
	})
}
