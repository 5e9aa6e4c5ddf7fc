package consumer_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// TestContextThatHasEndedStartsNothing: every call returns the cause, and no broker hears anything.
func TestContextThatHasEndedStartsNothing(t *testing.T) {
	parts := []consumer.TopicPartition{tp("orders", 0)}
	handle := func(context.Context, consumer.Record) error { panic("called") }
	calls := map[string]func(context.Context, *consumer.Consumer) error{
		"Poll": func(ctx context.Context, c *consumer.Consumer) error { _, err := c.Poll(ctx, 1); return err },
		"Records": func(ctx context.Context, c *consumer.Consumer) (err error) {
			for _, err = range c.Records(ctx) {
			}
			return err
		},
		"Batches": func(ctx context.Context, c *consumer.Consumer) (err error) {
			for _, err = range c.Batches(ctx) {
			}
			return err
		},
		"Typed.Records": func(ctx context.Context, c *consumer.Consumer) error {
			var err error
			for _, err = range consumer.NewTyped(c, consumer.String, consumer.String).Records(ctx) {
			}
			return err
		},
		"Run": func(ctx context.Context, c *consumer.Consumer) error {
			return c.Run(ctx, handle, consumer.DeadLetter("dead"))
		},
		"Serve": func(ctx context.Context, c *consumer.Consumer) error {
			return c.Serve(ctx, func(context.Context, *consumer.Claim) error { panic("called") })
		},
		"Commit": func(ctx context.Context, c *consumer.Consumer) error { return c.Commit(ctx) },
		"CommitOffsets": func(ctx context.Context, c *consumer.Consumer) error {
			return c.CommitOffsets(ctx, map[consumer.TopicPartition]consumer.Offset{parts[0]: {}})
		},
		"CommitRecords": func(ctx context.Context, c *consumer.Consumer) error {
			return c.CommitRecords(ctx, consumer.Record{Topic: "orders"})
		},
		"Committed": func(ctx context.Context, c *consumer.Consumer) error {
			_, err := c.Committed(ctx, parts...)
			return err
		},
		"BeginningOffsets": func(ctx context.Context, c *consumer.Consumer) error {
			_, err := c.BeginningOffsets(ctx, parts...)
			return err
		},
		"EndOffsets": func(ctx context.Context, c *consumer.Consumer) error {
			_, err := c.EndOffsets(ctx, parts...)
			return err
		},
		"OffsetsForTimes": func(ctx context.Context, c *consumer.Consumer) error {
			_, err := c.OffsetsForTimes(ctx, map[consumer.TopicPartition]time.Time{parts[0]: time.Now()})
			return err
		},
		"Lag": func(ctx context.Context, c *consumer.Consumer) error { _, err := c.Lag(ctx); return err },
	}
	why := errors.New("nobody wants it any more")
	ctx, cancel := context.WithCancelCause(context.Background())
	cancel(why)
	for name, call := range calls {
		for _, role := range []string{"member", "alone"} {
			t.Run(name+" "+role, func(t *testing.T) {
				onBroker(t, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
					opts := []consumer.Option{consumer.Group("g"), consumer.Topics("orders")}
					if role == "alone" {
						opts = []consumer.Option{afterDelay}
					}
					c, err := consumer.New(cl, opts...)
					require.NoError(t, err)
					require.ErrorIs(t, call(ctx, c), why)
					time.Sleep(time.Minute)
					require.Zero(t, k.Connections())
					require.EqualValues(t, -1, c.Generation().ID)
					require.NoError(t, c.Shutdown(context.Background()))
				}, fakebroker.Topic("orders", 1))
			})
		}
	}
}

// A read or a commit whose ctx has ended leaves the delivered records in progress, and the earlier ones done.
func TestContextThatHasEndedFinishesNothing(t *testing.T) {
	for name, call := range map[string]func(context.Context, *consumer.Consumer) error{
		"Poll":    func(ctx context.Context, c *consumer.Consumer) error { _, err := c.Poll(ctx, 1); return err },
		"Commit":  func(ctx context.Context, c *consumer.Consumer) error { return c.Commit(ctx) },
		"Confirm": func(ctx context.Context, c *consumer.Consumer) error { return c.Confirm(ctx) },
		"Records": func(ctx context.Context, c *consumer.Consumer) error { return loop(ctx, c.Records(ctx), nop) },
		"Run":     func(ctx context.Context, c *consumer.Consumer) error { return c.Run(ctx, nop) },
		"Serve":   func(ctx context.Context, c *consumer.Consumer) error { return waysToRead["Serve"](ctx, c, nop) },
	} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 10)
			c := fl.member(consumer.AutoCommit(time.Hour))
			require.Equal(t, []int64{0, 1, 2}, fl.poll(c, 3))
			require.Equal(t, []int64{3, 4}, fl.poll(c, 2))
			ctx, cancel := context.WithCancel(context.Background())
			cancel()
			require.ErrorIs(t, call(ctx, c), context.Canceled, name)
			require.NoError(t, c.Shutdown(context.Background()))
			require.Equal(t, map[int32]int64{0: 3}, fl.committed(0), name)
		})
	}
}

// The same for what belongs to a consumer that reads.
func TestContextThatHasEndedInsideHandlersAndTransactions(t *testing.T) {
	why := errors.New("nobody wants it any more")
	over, cancel := context.WithCancelCause(context.Background())
	cancel(why)
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 10)
		c := fl.member(consumer.AutoCommit(time.Hour))
		ctx, stop := context.WithCancel(context.Background())
		require.ErrorIs(t, c.Serve(ctx, func(ctx context.Context, claim *consumer.Claim) error {
			for range claim.Records(over) {
				t.Error("a record")
			}
			for r, err := range claim.Records(ctx) {
				require.NoError(t, err)
				if r.Offset == 4 {
					require.ErrorIs(t, claim.Commit(over), why)
					stop()
				}
			}
			return nil
		}), context.Canceled)
		require.NoError(t, c.Shutdown(context.Background()))
		require.Equal(t, map[int32]int64{0: 4}, fl.committed(0))
	})
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 10)
		c, in := fl.intake()
		require.Equal(t, []int64{0, 1, 2}, fl.poll(c, 3))
		require.ErrorIs(t, in.Rewind(over), why)
		require.True(t, in.Pending(), "all is in progress as before")
		reading, handling, stop := in.Watch(over)
		require.ErrorIs(t, context.Cause(reading), why)
		require.ErrorIs(t, context.Cause(handling), why)
		stop()
		require.NoError(t, in.Rewind(within(t, time.Minute)))
		require.Equal(t, []int64{0, 1, 2}, fl.poll(c, 3))
		in.Release()
	})
}

func TestAPollWhoseContextEndsLosesNoRecord(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 300)
		a := fl.member()
		var l tally
		for i := 0; l.len() < 300; i++ {
			ctx, cancel := context.WithTimeout(context.Background(), time.Duration(i%7)*time.Millisecond)
			rs, err := a.Poll(ctx, 1+i%5)
			if err != nil {
				require.ErrorIs(t, err, context.DeadlineExceeded)
			}
			for _, r := range rs {
				l.add(r)
			}
			cancel()
		}
		l.once(t, 300)
	})
}

func TestEveryCallEndsWithItsContext(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		// The coordinator cannot be found, so nothing ever succeeds.
		fl.k.Inject(fault.On(wire.KeyFindCoordinator).Error(errcode.CoordinatorNotAvailable))
		calls := map[string]func(context.Context, *consumer.Consumer) error{
			"Poll": func(ctx context.Context, c *consumer.Consumer) error { _, err := c.Poll(ctx, 1); return err },
			"Records": func(ctx context.Context, c *consumer.Consumer) (err error) {
				for _, err = range c.Records(ctx) {
				}
				return err
			},
			"Batches": func(ctx context.Context, c *consumer.Consumer) (err error) {
				for _, err = range c.Batches(ctx) {
				}
				return err
			},
			"Run": func(ctx context.Context, c *consumer.Consumer) error {
				return c.Run(ctx, func(context.Context, consumer.Record) error { return nil })
			},
			"Serve": func(ctx context.Context, c *consumer.Consumer) error {
				return c.Serve(ctx, func(context.Context, *consumer.Claim) error { return nil })
			},
			"Committed": func(ctx context.Context, c *consumer.Consumer) error {
				_, err := c.Committed(ctx, tp("orders", 0))
				return err
			},
		}
		for name, call := range calls {
			a := fl.member()
			begin := time.Now()
			ctx, cancel := context.WithTimeout(context.Background(), 1500*time.Millisecond)
			err := call(ctx, a)
			cancel()
			require.ErrorIs(t, err, context.DeadlineExceeded, name)
			require.Equal(t, 1500*time.Millisecond, time.Since(begin), name)
			require.NoError(t, a.Shutdown(context.Background()), name)
		}
	})
}
