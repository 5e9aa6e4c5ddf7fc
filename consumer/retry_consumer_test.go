package consumer_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// A retry is a record of the same consumer, although a second one reads it.

var (
	again      = consumer.RetryTopic("again", time.Minute)
	againTopic = fakebroker.Topic("again", 1)
)

// failFirst fails the first attempt of each record, and passes the others to f.
func failFirst(f consumer.Handler) consumer.Handler {
	return func(ctx context.Context, r consumer.Record) error {
		if consumer.Attempt(ctx) == 1 && r.Offset < 50 {
			return errWrite
		}
		return f(ctx, r)
	}
}

func TestCommitRecordsOfARetrySucceedsAndMovesNoOffset(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		for range 60 {
			fl.put(row("a", "1"))
		}
		c := fl.member(quiet, consumer.ManualCommit())
		var calls atomic.Int32
		stop := running(t, c, failFirst(func(ctx context.Context, r consumer.Record) error {
			calls.Add(1)
			return c.CommitRecords(ctx, r)
		}), again)
		time.Sleep(2 * time.Minute)
		require.ErrorIs(t, stop(), context.Canceled)
		require.EqualValues(t, 60, calls.Load())
		require.Equal(t, map[int32]int64{0: 60}, fl.kept())
	}, againTopic)
}

func TestPauseHoldsTheRetriesOfItsPartition(t *testing.T) {
	for name, run := range map[string]func(*testing.T, *consumer.Consumer, consumer.Handler){
		"Run": func(t *testing.T, c *consumer.Consumer, f consumer.Handler) { running(t, c, f, again) },
		"RunBatches": func(t *testing.T, c *consumer.Consumer, f consumer.Handler) {
			batching(t, c, func(ctx context.Context, batch []consumer.Record) error {
				failed := consumer.BatchErrors{}
				for i, r := range batch {
					if err := f(ctx, r); err != nil {
						failed[i] = err
					}
				}
				return failed
			}, again)
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 2, func(t *testing.T, fl *fleet) {
				fl.backlog(2, 20, 10)
				c := fl.member(quiet)
				var calls [2]atomic.Int32
				run(t, c, failFirst(func(_ context.Context, r consumer.Record) error {
					calls[r.Partition].Add(1)
					return nil
				}))
				time.Sleep(30 * time.Second)
				require.NoError(t, c.Pause(tp("orders", 0)))
				time.Sleep(10 * time.Minute)
				require.Equal(t, []int32{0, 20}, []int32{calls[0].Load(), calls[1].Load()})
				require.Equal(t, consumer.Health{OK: true, Joined: true, Reading: true}, c.Health())
				require.NoError(t, c.Resume(tp("orders", 0)))
				time.Sleep(6 * time.Second)
				require.Equal(t, []int32{20, 20}, []int32{calls[0].Load(), calls[1].Load()})
			}, againTopic)
		})
	}
}

func TestCloseDoesNotWaitForPausedRetries(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.backlog(1, 5, 10)
		c := fl.member(quiet)
		var l tally
		handle := failFirst(func(_ context.Context, r consumer.Record) error { l.add(r); return nil })
		running(t, c, handle, again)
		time.Sleep(30 * time.Second)
		require.NoError(t, c.Pause(tp("orders", 0)))
		time.Sleep(time.Minute)
		began := time.Now()
		require.NoError(t, c.Close())
		require.Less(t, time.Since(began), time.Second)
		require.Zero(t, l.len())
		running(t, fl.member(quiet), handle, again)
		time.Sleep(time.Minute)
		l.once(t, 5)
	}, againTopic)
}

func TestHealthSeesARetryThatHangs(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeTo("orders", 0, 1)
		c := fl.member(quiet, consumer.StallPolicy(consumer.StallWarn))
		running(t, c, failFirst(func(ctx context.Context, _ consumer.Record) error { <-ctx.Done(); return nil }), again)
		time.Sleep(50 * time.Second)
		require.Zero(t, c.Health().Stuck)
		time.Sleep(9*time.Minute + 10*time.Second)
		require.InDelta(t, 540, c.Health().Stuck.Seconds(), 10)
		requireProblem(t, c, "retry topics: records are waiting")
	}, againTopic)
}

func TestOnEventHearsOfRetriesThatWereDeleted(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeTo("orders", 0, 20)
		var resets, assigned atomic.Int32
		c := fl.member(quiet, consumer.OnEvent(func(e consumer.Event) {
			if e.Topic == "again" && e.Kind == consumer.EventReset {
				resets.Add(1)
			} else if e.Topic == "again" && e.Kind == consumer.EventAssigned {
				assigned.Add(1)
			}
		}))
		stop := running(t, c, failFirst(nop), again)
		time.Sleep(30 * time.Second)
		require.ErrorIs(t, stop(), context.Canceled)
		_, err := fl.admin().DeleteRecords(t.Context(), map[admin.TopicPartition]int64{tp("again", 0): 20})
		require.NoError(t, err)
		running(t, c, failFirst(nop), again)
		time.Sleep(30 * time.Second)
		require.Equal(t, []int32{1, 0}, []int32{resets.Load(), assigned.Load()})
	}, againTopic)
}

func TestAStaticMemberLeavesTheRetryGroupAfterRunHasEnded(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			c := fl.member(consumer.InstanceID("a"), consumer.GroupProtocol(protocol))
			require.ErrorIs(t, c.Run(within(t, 30*time.Second), nop, again), context.DeadlineExceeded)
			require.NoError(t, c.Leave(within(t, time.Minute)))
			g, err := fl.k.Group(t.Context(), "g-retry")
			require.NoError(t, err)
			require.Empty(t, g.Members, protocol)
		}, againTopic)
	}
}

// The two consumers probe by themselves, so the outage ends for one of them first.
func TestAnOutageNeverFailsTheLivenessProbeOfRetries(t *testing.T) {
	for _, lastsLongerFor := range []string{"retries", "others"} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			fl.writeTo("orders", 0, 1)
			c, began := fl.member(quiet), time.Now()
			running(t, c, func(ctx context.Context, r consumer.Record) error {
				isRetry, up := consumer.Attempt(ctx) > 1, 5*time.Minute
				if isRetry == (lastsLongerFor == "retries") {
					up += 30 * time.Second
				}
				switch {
				case r.Offset == 0 && !isRetry:
					return errWrite
				case time.Since(began) < up:
					return consumer.Unavailable(errWrite)
				}
				return nil
			}, again)
			time.Sleep(90 * time.Second)
			fl.writeTo("orders", 0, 1)
			for ; time.Since(began) < 7*time.Minute; time.Sleep(time.Second) {
				h := c.Health()
				restarts := h.Stuck > time.Minute && h.Outage == 0
				require.False(t, restarts, "%s, after %v: %+v", lastsLongerFor, time.Since(began), h)
			}
			require.Zero(t, c.Health().Outage)
		}, againTopic)
	}
}
