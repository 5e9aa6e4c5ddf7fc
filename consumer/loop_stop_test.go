package consumer_test

import (
	"context"
	"iter"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
)

// A carelessLoop passes each record to store, and leaves only when a request for records fails. So it requests more
// even if store has failed, as a loop does that logs its errors.
type carelessLoop func(ctx context.Context, c *consumer.Consumer, store func(consumer.Record))

func eachOf[T any](records iter.Seq2[T, error], f func(T)) {
	for r, err := range records {
		if err == nil {
			f(r)
		}
	}
}

func pollingLoop(afterPoll func(context.Context, *consumer.Consumer)) carelessLoop {
	return func(ctx context.Context, c *consumer.Consumer, store func(consumer.Record)) {
		for list, err := c.Poll(ctx, 0); err == nil; list, err = c.Poll(ctx, 0) {
			for _, r := range list {
				store(r)
			}
			afterPoll(ctx, c)
		}
	}
}

func servingLoop(handle func(context.Context, *consumer.Claim, func(consumer.Record))) carelessLoop {
	return func(ctx context.Context, c *consumer.Consumer, store func(consumer.Record)) {
		_ = c.Serve(ctx, func(ctx context.Context, claim *consumer.Claim) error {
			handle(ctx, claim, store)
			return nil
		})
	}
}

var carelessLoops = map[string]carelessLoop{
	"Poll":                 pollingLoop(func(context.Context, *consumer.Consumer) {}),
	"Poll and Commit":      pollingLoop(func(ctx context.Context, c *consumer.Consumer) { _ = c.Commit(ctx) }),
	"Poll and CommitAsync": pollingLoop(func(_ context.Context, c *consumer.Consumer) { c.CommitAsync(nil) }),
	"Records and CommitAsync": func(ctx context.Context, c *consumer.Consumer, store func(consumer.Record)) {
		eachOf(c.Records(ctx), func(r consumer.Record) {
			store(r)
			if r.Offset%100 == 0 {
				c.CommitAsync(nil)
			}
		})
	},
	"Records": func(ctx context.Context, c *consumer.Consumer, store func(consumer.Record)) {
		eachOf(c.Records(ctx), store)
	},
	"Records and Commit": func(ctx context.Context, c *consumer.Consumer, store func(consumer.Record)) {
		eachOf(c.Records(ctx), func(r consumer.Record) {
			store(r)
			if r.Offset%100 == 0 {
				_ = c.Commit(ctx)
			}
		})
	},
	"Batches": func(ctx context.Context, c *consumer.Consumer, store func(consumer.Record)) {
		eachOf(c.Batches(ctx), func(b consumer.Batch) {
			for r := range b.Records() {
				store(r)
			}
		})
	},
	"Typed.Records": func(ctx context.Context, c *consumer.Consumer, store func(consumer.Record)) {
		typed := consumer.NewTyped(c, consumer.String, consumer.String)
		eachOf(typed.Records(ctx), func(r consumer.TypedRecord[string, string]) { store(r.Raw) })
	},
	"Serve": servingLoop(func(ctx context.Context, claim *consumer.Claim, store func(consumer.Record)) {
		eachOf(claim.Records(ctx), store)
	}),
	"Serve with another ctx": servingLoop(func(ctx context.Context, claim *consumer.Claim, store func(consumer.Record)) {
		eachOf(claim.Records(context.WithoutCancel(ctx)), store)
	}),
	"Serve and Commit": servingLoop(func(ctx context.Context, claim *consumer.Claim, store func(consumer.Record)) {
		eachOf(claim.Records(ctx), func(r consumer.Record) {
			store(r)
			if r.Offset%100 == 0 {
				_ = claim.Commit(ctx)
			}
		})
	}),
}

// stopAt runs a loop whose store fails from that offset on, because the program is stopped there. It then closes c.
func stopAt(t *testing.T, offset int64, c *consumer.Consumer, run carelessLoop, stored *tally) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	defer time.AfterFunc(time.Minute, stop).Stop()
	run(ctx, c, func(r consumer.Record) {
		if r.Offset == offset {
			stop()
		}
		if ctx.Err() == nil {
			stored.add(r)
		}
	})
	require.ErrorIs(t, ctx.Err(), context.Canceled)
	require.NoError(t, c.Close())
}

func TestAStopLosesNothingOfALoopThatLogsItsErrors(t *testing.T) {
	const records, interrupted = 1500, 1100
	for name, run := range carelessLoops {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, records)
				var stored tally
				first, _ := fl.logged()
				stopAt(t, interrupted, first, run, &stored)
				require.Equal(t, interrupted, stored.len())
				if name == "Records" || name == "Serve" {
					require.Equal(t, map[int32]int64{0: interrupted}, fl.committed(0), "nothing else is repeated")
				}

				second, _ := fl.logged()
				run(within(t, time.Minute), second, func(r consumer.Record) { stored.add(r) })
				require.Equal(t, records, stored.len())
			})
		})
	}
}

func TestACommitInOnRevokedFinishesNothingThatAStopHasInterrupted(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 20)
		var c *consumer.Consumer
		commit := func(ctx context.Context, _ []consumer.TopicPartition) { _ = c.Commit(ctx) }
		c = fl.member(consumer.ManualCommit(), consumer.OnRevoked(commit))
		stopAt(t, 10, c, carelessLoops["Records"], &tally{})
		require.Equal(t, map[int32]int64{0: 10}, fl.committed(0))
	})
}

func TestAStopLosesNoJobOfALoopThatLogsItsErrors(t *testing.T) {
	implicit := consumer.Properties(map[string]string{"share.acknowledgement.mode": "implicit"})
	for name, run := range map[string]carelessLoop{
		"Records":       carelessLoops["Records"],
		"Typed.Records": carelessLoops["Typed.Records"],
		"Deliveries": func(ctx context.Context, c *consumer.Consumer, store func(consumer.Record)) {
			eachOf(c.Deliveries(ctx), func(d consumer.Delivery) { store(d.Record) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			share(t, 20, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
				var stored tally
				stopAt(t, 10, sharer(t, cl, implicit), run, &stored)
				run(within(t, time.Minute), sharer(t, cl, implicit), func(r consumer.Record) { stored.add(r) })
				stored.once(t, 20)
			})
		})
	}
}

// A loop that finishes its work in spite of the stop says so with a Commit.
func TestACommitAfterTheLoopRepeatsNothingAndDoesNotWarn(t *testing.T) {
	commitAfter := func(run carelessLoop) carelessLoop {
		return func(ctx context.Context, c *consumer.Consumer, store func(consumer.Record)) {
			run(ctx, c, store)
			_ = c.Commit(context.WithoutCancel(ctx))
		}
	}
	for name, run := range map[string]carelessLoop{
		"Poll":    commitAfter(carelessLoops["Poll"]),
		"Records": commitAfter(carelessLoops["Records"]),
		"Serve": servingLoop(func(ctx context.Context, claim *consumer.Claim, store func(consumer.Record)) {
			eachOf(claim.Records(ctx), store)
			_ = claim.Commit(context.WithoutCancel(ctx))
		}),
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 20)
				c, log := fl.logged()
				stopAt(t, 19, c, run, &tally{})
				require.Equal(t, map[int32]int64{0: 20}, fl.committed(0))
				require.Empty(t, log.Lines("automatic commits"))
			})
		})
	}
}

func TestCommitAsyncCommitsAPollThatHasItsOwnTimeout(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 20)
		c, result := fl.member(consumer.ManualCommit()), make(chan error, 1)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		_, err := c.Poll(ctx, 0)
		cancel()
		require.NoError(t, err)
		c.CommitAsync(func(err error) { result <- err })
		require.NoError(t, <-result)
		require.Equal(t, map[int32]int64{0: 20}, fl.committed(0))
	})
}

func TestCommitAsyncFailsAfterAStop(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 20)
		c, result := fl.member(consumer.ManualCommit()), make(chan error, 1)
		ctx, stop := context.WithCancel(t.Context())
		_, err := c.Poll(ctx, 0)
		require.NoError(t, err)
		stop()
		c.CommitAsync(func(err error) { result <- err })
		require.ErrorIs(t, <-result, context.Canceled)
		require.Empty(t, fl.committed(0))
	})
}

func TestAShareLoopThatWakesUpNowAndThenRepeatsNoJob(t *testing.T) {
	for _, name := range []string{"Records", "Typed.Records"} {
		t.Run(name, func(t *testing.T) {
			share(t, 10, func(t *testing.T, k *fakebroker.Cluster, _ *client.Client) {
				var stored tally
				own, log := logging(t, k, slog.LevelWarn)
				defer own.Close()
				c := sharer(t, own)
				for i := range 30 {
					time.Sleep(time.Duration(i%2) * time.Minute) // longer than a lock lasts
					carelessLoops[name](within(t, time.Second), c, func(r consumer.Record) {
						time.Sleep(2 * time.Second)
						stored.add(r)
					})
				}
				require.NoError(t, c.Close())
				stored.once(t, 10)
				require.Empty(t, log.Lines("given up"))
			})
		})
	}
}

func TestAnotherWorkersLoopDoesNotAcceptAnInterruptedJob(t *testing.T) {
	share(t, 10, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		var stored tally
		var worker sync.WaitGroup
		c := sharer(t, cl)
		worker.Go(func() {
			ctx, stop := context.WithCancel(t.Context())
			defer stop()
			carelessLoops["Records"](ctx, c, func(consumer.Record) { stop() })
		})
		worker.Wait()
		carelessLoops["Records"](within(t, time.Minute), c, func(r consumer.Record) { stored.add(r) })
		stored.once(t, 10)
	})
}
