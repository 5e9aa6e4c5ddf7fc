package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

func TestASlowPartitionStallsNeitherTheOthersNorARebalance(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 2000)
		slow := make(chan struct{})
		var fast, slowCount atomic.Int64
		a := fl.member()
		stop := running(t, a, func(ctx context.Context, r consumer.Record) error {
			if r.Partition == 0 {
				slowCount.Add(1)
				select {
				case <-slow:
				case <-ctx.Done():
				}
				return ctx.Err()
			}
			fast.Add(1)
			return nil
		}, consumer.Buffer(50), consumer.Concurrency(100))
		off, err := fl.k.Offsets("orders", 1)
		require.NoError(t, err)
		require.Eventually(t, func() bool { return fast.Load() == off.HighWatermark }, time.Minute, 10*time.Millisecond, "the other partition goes on")
		time.Sleep(time.Second)
		info := a.Membership().Claims
		require.True(t, info[0].Throttled, "the slow partition is not fetched any more")
		require.False(t, info[1].Throttled)
		require.LessOrEqual(t, info[0].Waiting, 50+128)
		// A rebalance goes through although the handlers are stuck, as soon as they return.
		b := fl.member(consumer.GroupProtocol("classic"))
		idle(t, b)
		time.Sleep(2 * time.Second)
		close(slow)
		awaitClaims(t, b, 1)
		awaitClaims(t, a, 1)
		require.ErrorIs(t, stop(), context.Canceled)
	})
}

func TestNoRecordOfAPartitionIsDeliveredAfterOnRevoked(t *testing.T) {
	for _, mode := range []string{"records", "poll", "batches", "run"} {
		t.Run(mode, func(t *testing.T) {
			withFleet(t, 4, func(t *testing.T, fl *fleet) {
				var mu sync.Mutex
				owned := map[int32]bool{}
				set := func(on bool) func(context.Context, []consumer.TopicPartition) {
					return func(_ context.Context, parts []consumer.TopicPartition) {
						mu.Lock()
						defer mu.Unlock()
						for _, p := range parts {
							owned[p.Partition] = on
						}
					}
				}
				var l tally
				see := func(r consumer.Record) {
					mu.Lock()
					require.True(t, owned[r.Partition], "%s was revoked", r.TopicPartition())
					mu.Unlock()
					time.Sleep(500 * time.Microsecond)
					mu.Lock()
					require.True(t, owned[r.Partition], "%s was revoked with a record in hand", r.TopicPartition())
					mu.Unlock()
					l.add(r)
				}
				a := fl.member(consumer.OnAssigned(set(true)), consumer.OnRevoked(set(false)))
				ctx, cancel := context.WithCancel(context.Background())
				var group sync.WaitGroup
				group.Go(func() { readAs(t, mode, ctx, a, see) })
				n := 0
				for range 4 {
					write(t, fl.cl, "orders", n, 200)
					n += 200
					time.Sleep(30 * time.Millisecond)
					b := fl.member()
					ctxB, cancelB := context.WithCancel(context.Background())
					var gb sync.WaitGroup
					gb.Go(func() { readAs(t, mode, ctxB, b, func(r consumer.Record) { l.add(r) }) })
					time.Sleep(700 * time.Millisecond)
					cancelB()
					gb.Wait()
					if mode == "poll" {
						require.NoError(t, b.Commit(context.Background()))
					}
					require.NoError(t, b.Shutdown(context.Background()))
				}
				require.Eventually(t, func() bool { return l.len() == n }, time.Minute, 50*time.Millisecond)
				cancel()
				group.Wait()
				l.once(t, n)
			})
		})
	}
}

// readAs reads in one of four ways until ctx ends.
func readAs(t *testing.T, mode string, ctx context.Context, c *consumer.Consumer, see func(consumer.Record)) {
	over := func(err error) bool {
		require.True(t, ctx.Err() != nil || errors.Is(err, consumer.ErrClosed), "%v", err)
		return true
	}
	switch mode {
	case "records":
		for r, err := range c.Records(ctx) {
			if err != nil && over(err) {
				return
			}
			see(r)
		}
	case "poll":
		for {
			rs, err := c.Poll(ctx, 7)
			if err != nil && over(err) {
				return
			}
			for _, r := range rs {
				see(r)
			}
		}
	case "batches":
		for b, err := range c.Batches(ctx) {
			if err != nil && over(err) {
				return
			}
			for r := range b.Records() {
				see(r)
			}
		}
	case "run":
		over(c.Run(ctx, func(_ context.Context, r consumer.Record) error { see(r); return nil }))
	}
}

func TestAHandlersContextSaysWhyItsClaimEnded(t *testing.T) {
	cause := func(t *testing.T, end func(t *testing.T, fl *fleet, a *consumer.Consumer), opts ...consumer.Option) (got error) {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 1)
			causes, in := make(chan error, 1), make(chan struct{}, 8)
			a := fl.member(append(opts, consumer.DrainTimeout(time.Second))...)
			stop := running(t, a, func(ctx context.Context, r consumer.Record) error {
				in <- struct{}{}
				<-ctx.Done()
				select {
				case causes <- context.Cause(ctx):
				default:
				}
				return ctx.Err()
			})
			<-in
			end(t, fl, a)
			got = <-causes
			stop()
		})
		return got
	}
	require.ErrorIs(t, cause(t, func(t *testing.T, fl *fleet, a *consumer.Consumer) { idle(t, fl.member()) }), consumer.ErrRevoked)
	lost := cause(t, func(t *testing.T, fl *fleet, a *consumer.Consumer) {
		fl.k.Inject(fault.On(wire.KeyHeartbeat).Error(errcode.UnknownMemberId).Times(1))
	})
	require.ErrorIs(t, lost, consumer.ErrLost)
	require.NotErrorIs(t, lost, consumer.ErrFenced)
	require.ErrorIs(t, cause(t, func(t *testing.T, fl *fleet, a *consumer.Consumer) { idle(t, fl.member(consumer.InstanceID("one"))) },
		consumer.InstanceID("one")), consumer.ErrFenced)
	require.ErrorIs(t, cause(t, func(t *testing.T, fl *fleet, a *consumer.Consumer) { go a.Shutdown(context.Background()) }), consumer.ErrClosed)
}

func TestARevokedPartitionIsDrainedAndCommittedBeforeItIsGivenUp(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 100)
		var l tally
		var mu sync.Mutex
		var timeline []string
		say := func(f string, a ...any) {
			mu.Lock()
			defer mu.Unlock()
			timeline = append(timeline, fmt.Sprintf(f, a...))
		}
		var rival atomic.Pointer[consumer.Consumer]
		a := fl.member(consumer.OnRevoked(func(context.Context, []consumer.TopicPartition) { say("revoked after %d", l.len()) }))
		started := make(chan struct{}, 100)
		stop := running(t, a, func(ctx context.Context, r consumer.Record) error {
			started <- struct{}{}
			time.Sleep(3 * time.Second) // longer than some rebalances take
			l.add(r)
			return ctx.Err()
		}, consumer.Concurrency(4))
		for range 4 {
			<-started
		}
		b := fl.member(consumer.OnAssigned(func(_ context.Context, parts []consumer.TopicPartition) { say("%d to the rival", len(parts)) }))
		rival.Store(b)
		done := make(chan error, 1)
		go func() {
			done <- b.Run(within(t, 10*time.Minute), func(_ context.Context, r consumer.Record) error { l.add(r); return nil })
		}()
		require.Eventually(t, func() bool { return a.Membership().Generation.ID >= 2 }, time.Minute, 100*time.Millisecond)
		require.NoError(t, a.Shutdown(context.Background()))
		require.ErrorIs(t, stop(), consumer.ErrClosed)
		require.Eventually(t, func() bool { return l.len() == 100 }, 10*time.Minute, time.Second)
		require.NoError(t, b.Shutdown(context.Background()))
		require.ErrorIs(t, <-done, consumer.ErrClosed)
		l.once(t, 100)
		require.Regexp(t, `^revoked after [4-9]`, timeline[0])
	})
}
