package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
)

func slowPolls(c *consumer.Config) { c.MaxWait = 10 * time.Second }

func taking(d time.Duration) consumer.Handler {
	return func(ctx context.Context, _ consumer.Record) error {
		select {
		case <-time.After(d):
		case <-ctx.Done():
		}
		return ctx.Err()
	}
}

// requireNoWaits samples the client's table of waits for a while.
func requireNoWaits(t *testing.T, c *consumer.Consumer, d time.Duration) {
	t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(25 * time.Second) {
		h := c.Client().Health(t.Context())
		require.Empty(t, h.Waits)
		require.True(t, h.OK)
	}
}

func TestLongJobsWithinTheirLimitAreNoWait(t *testing.T) {
	for way, read := range waysToRead {
		t.Run(way, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 40)
				c, log := fl.logged(quiet, consumer.MaxPollInterval(8*time.Hour))
				ctx, cancel := context.WithCancel(t.Context())
				var reader sync.WaitGroup
				reader.Go(func() { _ = read(ctx, c, taking(10*time.Minute)) })
				defer reader.Wait()
				defer cancel()
				requireNoWaits(t, c, 12*time.Minute)
				require.Empty(t, log.String())
			})
		})
	}
}

func TestAQueueOfLongJobsIsNoWait(t *testing.T) {
	share(t, 200, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		c := sharer(t, cl, slowPolls)
		stop := running(t, c, taking(time.Minute), toDeadJobs)
		defer stop()
		time.Sleep(70 * time.Second) // the first jobs show what is usual
		requireNoWaits(t, c, 5*time.Minute)
		require.Zero(t, c.Health().Stuck)
	})
}

func TestAQueueWhoseHandlersHangIsStuck(t *testing.T) {
	share(t, 10, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		c := sharer(t, cl, slowPolls, consumer.MaxPollInterval(time.Minute))
		hung := make(chan struct{})
		stop := running(t, c, func(context.Context, consumer.Record) error {
			<-hung
			return nil
		}, consumer.Concurrency(2), toDeadJobs)
		defer stop()
		defer close(hung)

		time.Sleep(55 * time.Second)
		require.Zero(t, c.Health().Stuck)
		require.True(t, c.Health().OK)
		time.Sleep(20 * time.Second)
		require.Greater(t, c.Health().Stuck, time.Minute)
		require.False(t, c.Health().OK)
	})
}

func TestAJobThatWaitsAsAskedKeepsItsLock(t *testing.T) {
	share(t, 30, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		var l tally
		var calls atomic.Int32
		up := time.Now().Add(14 * time.Minute)
		stop := running(t, sharer(t, cl, slowPolls, consumer.MaxPollInterval(time.Minute)),
			func(ctx context.Context, r consumer.Record) error {
				if calls.Add(1); time.Now().Before(up) {
					return consumer.RetryAfter(errWrite, 5*time.Minute)
				}
				return l.handle(ctx, r)
			}, consumer.DeadLettersPerMinute(10))
		defer stop()
		time.Sleep(16 * time.Minute)
		l.once(t, 30)
		require.EqualValues(t, 4*30, calls.Load())
	})
}

func TestACircuitBreakerDropsNoJob(t *testing.T) {
	share(t, 100, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		var l tally
		var open atomic.Bool
		up := time.Now().Add(20 * time.Minute)
		c := sharer(t, cl, slowPolls, consumer.MaxPollInterval(time.Minute))
		stop := running(t, c, func(ctx context.Context, r consumer.Record) error {
			if time.Now().After(up) {
				return l.handle(ctx, r)
			}
			if open.CompareAndSwap(false, true) {
				c.PauseAll()
				time.AfterFunc(2*time.Minute, func() {
					open.Store(false)
					c.ResumeAll()
				})
			}
			return consumer.Unavailable(errWrite)
		}, toDeadJobs)
		defer stop()
		time.Sleep(24 * time.Minute)
		l.once(t, 100)
	})
}

func TestAShortOutageWithPlainErrorsDropsFewJobs(t *testing.T) {
	share(t, 250, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		var l tally
		up := time.Now().Add(21 * time.Second)
		stop := running(t, sharer(t, cl), func(ctx context.Context, r consumer.Record) error {
			time.Sleep(20 * time.Millisecond)
			if time.Now().Before(up) {
				return errWrite
			}
			return l.handle(ctx, r)
		}, consumer.Concurrency(1), toDeadJobs)
		defer stop()
		time.Sleep(time.Minute)
		require.Greater(t, l.len(), 235)
	})
}

func TestADecoderThatWaitsForOneJobStopsNoOther(t *testing.T) {
	share(t, 100, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		var l tally
		c := sharer(t, cl)
		mux := consumer.NewMux(c)
		consumer.Handle(mux, "orders", boxed(consumer.Bytes), func(_ string, _ consumer.Headers, data []byte) (any, error) {
			if string(data) == "3" {
				return nil, consumer.Unavailable(errors.New("the registry does not know the id yet"))
			}
			return nil, nil
		}, func(ctx context.Context, r consumer.TypedRecord[any, any]) error {
			time.Sleep(100 * time.Millisecond)
			return l.handle(ctx, r.Raw)
		})
		require.ErrorIs(t, mux.Run(within(t, 10*time.Second), consumer.Concurrency(4), toDeadJobs), context.DeadlineExceeded)
		l.once(t, 99)
	})
}

func TestTheWaitNamesTheLimitOnDeadLetters(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeKeys(30, ownKey)
		c, log := fl.logged(quiet)
		running(t, c, failAll, consumer.Attempts(2), consumer.DeadLetter("dead"), consumer.DeadLettersPerMinute(10))
		time.Sleep(50 * time.Second)
		require.NotEmpty(t, log.Lines("work waits", "DeadLettersPerMinute is 10"), log.String())
	}, fakebroker.Topic("dead", 1))
}

func TestLargeRecordsKeepAllWorkersBusy(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.backlog(1, 100, 200_000)
		var l tally
		running(t, fl.member(quiet), func(ctx context.Context, r consumer.Record) error {
			time.Sleep(time.Second)
			return l.handle(ctx, consumer.Record{Value: fmt.Append(nil, r.Offset)})
		}, consumer.Concurrency(50))
		time.Sleep(3500 * time.Millisecond)
		l.once(t, 100)
	})
}

// Without its group, a loop would start at the end, and miss the records that arrive between two runs.
func TestAnEmptyGroupNameIsRefused(t *testing.T) {
	for _, option := range []consumer.Option{consumer.Group(""), consumer.ShareGroup("")} {
		cfg := consumer.DefaultConfig()
		consumer.Topics("orders")(&cfg)
		assert.NoError(t, cfg.Validate())
		option(&cfg)
		assert.ErrorContains(t, cfg.Validate(), "group.id: is empty")
	}
}

func TestRedriveSendsToATopicThatHasFewerPartitionsNow(t *testing.T) {
	withoutAutoCreation(t, 3, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 30)
		job := fl.member(consumer.UntilEnd())
		permanent := func(context.Context, consumer.Record) error { return consumer.Permanent(errWrite) }
		require.NoError(t, job.Run(t.Context(), permanent, consumer.DeadLetter("dead")))
		require.NoError(t, job.Close())
		fl.recreate(0, 0)

		got, err := consumer.Redrive(t.Context(), fl.cl, "dead")
		require.NoError(t, err)
		require.Equal(t, consumer.Redriven{Sent: map[string]int{"orders": 30}}, got)
		take(t, fl.member(), 30)
	}, fakebroker.Topic("dead", 1))
}

func TestRedriveGetsPastTheDeadLetterOfADeletedTopic(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "refunds", 0, 3)
		write(t, fl.cl, "orders", 0, 5)
		c := fl.member(only("orders", "refunds"), consumer.UntilEnd())
		require.NoError(t, c.Run(t.Context(), failAll, consumer.Attempts(1), consumer.DeadLetter("dead")))
		require.NoError(t, c.Close())
		_, err := fl.admin().DeleteTopics(t.Context(), "refunds")
		require.NoError(t, err)

		cl, log := logging(t, fl.k, slog.LevelWarn)
		defer cl.Close()
		began := time.Now()
		for _, want := range []consumer.Redriven{{Sent: map[string]int{"orders": 5}, Skipped: 3}, {Sent: map[string]int{}}} {
			got, err := consumer.Redrive(t.Context(), cl, "dead")
			require.NoError(t, err)
			require.Equal(t, want, got)
		}
		require.Len(t, log.Lines("Redrive skips", "topic=refunds"), 1)
		require.Less(t, time.Since(began), 30*time.Second)
	}, fakebroker.Topic("refunds", 1), fakebroker.Topic("dead", 1), fakebroker.Config("auto.create.topics.enable", "false"))
}

// retries.md promises this. The table of bad days has the outage for such options.
func TestBadRecordsInARetryTopicDelayNoGoodOne(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeKeys(300, func(int) string { return "bad" })
		var good tally
		running(t, fl.member(quiet), func(ctx context.Context, r consumer.Record) error {
			if string(r.Key) == "bad" {
				return errWrite
			}
			return good.handle(ctx, r)
		}, consumer.RetryTopic("retry", time.Minute), consumer.DeadLetter("dead"), consumer.DeadLettersPerMinute(10))

		for i := range 3 {
			time.Sleep(45 * time.Second)
			write(t, fl.cl, "orders", 1200*i, 1200)
			time.Sleep(time.Second)
			good.once(t, 1200*(i+1))
		}
	}, fakebroker.Topic("retry", 1), fakebroker.Topic("dead", 1))
}

// The middleware is that of handler-errors.md.
func TestADeployThatPanicsDoesNotEmptyAQueue(t *testing.T) {
	share(t, 100, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		c := sharer(t, cl, slowPolls, consumer.Use(func(next consumer.Handler) consumer.Handler {
			return func(ctx context.Context, r consumer.Record) (err error) {
				defer func() {
					if v := recover(); v != nil {
						err = fmt.Errorf("panic: %v", v)
					}
				}()
				return next(ctx, r)
			}
		}))
		var l tally
		mended := time.Now().Add(110 * time.Second)
		stop := running(t, c, func(ctx context.Context, r consumer.Record) error {
			if time.Now().Before(mended) {
				panic("a bad deploy")
			}
			return l.handle(ctx, r)
		}, consumer.DeadLettersPerMinute(10))
		defer stop()
		time.Sleep(150 * time.Second)
		l.once(t, 80)
	})
}
