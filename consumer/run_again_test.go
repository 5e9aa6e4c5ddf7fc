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

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/sasl"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// waysToRead give each record to a function, until ctx ends or something fails.
var waysToRead = map[string]func(context.Context, *consumer.Consumer, consumer.Handler) error{
	"Run": func(ctx context.Context, c *consumer.Consumer, f consumer.Handler) error {
		return c.Run(ctx, f, consumer.Buffer(50), tenAMinute)
	},
	"Serve": func(ctx context.Context, c *consumer.Consumer, f consumer.Handler) error {
		return c.Serve(ctx, func(ctx context.Context, claim *consumer.Claim) error { return loop(ctx, claim.Records(ctx), f) })
	},
	"Records": func(ctx context.Context, c *consumer.Consumer, f consumer.Handler) error {
		return loop(ctx, c.Records(ctx), f)
	},
	"Poll": func(ctx context.Context, c *consumer.Consumer, f consumer.Handler) error {
		for {
			list, err := c.Poll(ctx, 1)
			if err == nil {
				err = f(ctx, list[0])
			}
			if err != nil {
				return err
			}
		}
	},
}

func loop(ctx context.Context, records func(func(consumer.Record, error) bool), f consumer.Handler) error {
	for r, err := range records {
		if err == nil {
			err = f(ctx, r)
		}
		if err != nil {
			return err
		}
	}
	return ctx.Err()
}

// readAll reads until the tally has n values, and returns why it ended otherwise.
func readAll(t *testing.T, way string, c *consumer.Consumer, l *tally, n int) error {
	ctx, cancel := context.WithCancel(within(t, 10*time.Minute))
	defer cancel()
	err := waysToRead[way](ctx, c, func(_ context.Context, r consumer.Record) error {
		if l.add(r) == n {
			cancel()
		}
		return nil
	})
	if l.len() == n {
		return nil
	}
	return fmt.Errorf("%d of %d records: %w", l.len(), n, err)
}

func TestEachWayToReadGoesOnWhereHandlersEndedUnderABacklog(t *testing.T) {
	const n = 300
	for _, first := range []string{"Run", "Serve"} {
		for ending, second := range pairs(t, []string{"fails", "is cancelled"}, namesOf(waysToRead)) {
			t.Run(first+" "+ending+", then "+second, func(t *testing.T) {
				withFleet(t, 1, func(t *testing.T, fl *fleet) {
					write(t, fl.cl, "orders", 0, n)
					c, l := fl.member(), &tally{}
					ctx, cancel := context.WithCancel(within(t, time.Hour))
					require.Error(t, waysToRead[first](ctx, c, func(_ context.Context, r consumer.Record) error {
						time.Sleep(100 * time.Millisecond)
						if r.Offset == 100 && ending == "fails" {
							return consumer.Permanent(errors.New("no"))
						} else if r.Offset == 100 {
							cancel()
						}
						l.add(r)
						return nil
					}))
					cancel()
					require.NoError(t, readAll(t, second, c, l, n))
				})
			})
		}
	}
}

func TestSeekLiftsThePauseOfSlowHandlers(t *testing.T) {
	for _, way := range []string{"Run", "Serve"} {
		t.Run(way, func(t *testing.T) {
			const partitions = 24
			withFleet(t, partitions, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 6000)
				c, after := fl.member(consumer.MaxPartitionBytes(1000)), &tally{}
				var sought atomic.Bool
				ctx, cancel := context.WithCancel(t.Context())
				done := make(chan error)
				go func() {
					done <- waysToRead[way](ctx, c, func(_ context.Context, r consumer.Record) error {
						if sought.Load() && r.Key == nil {
							after.add(consumer.Record{Value: fmt.Append(nil, r.Partition)})
						}
						time.Sleep(time.Second)
						return nil
					})
				}()
				time.Sleep(10 * time.Second)
				require.NoError(t, c.SeekToEnd())
				sought.Store(true)
				time.Sleep(5 * time.Second)
				for p := range int32(partitions) {
					fl.writeTo("orders", p, 1)
				}
				time.Sleep(10 * time.Second)
				cancel()
				<-done
				after.once(t, partitions)
			})
		})
	}
}

func TestTheCallAfterARefusalAsksTheClusterAgain(t *testing.T) {
	groups := map[string]struct {
		refused wire.Key
		opts    []consumer.Option
	}{
		"classic":          {wire.KeyHeartbeat, []consumer.Option{consumer.Group("g"), consumer.GroupProtocol("classic")}},
		"consumer":         {wire.KeyConsumerGroupHeartbeat, []consumer.Option{consumer.Group("g"), consumer.GroupProtocol("consumer")}},
		"queue, heartbeat": {wire.KeyShareGroupHeartbeat, []consumer.Option{consumer.ShareGroup("g")}},
		"queue, fetch":     {wire.KeyShareFetch, []consumer.Option{consumer.ShareGroup("g")}},
	}
	for name, way := range pairs(t, namesOf(groups), []string{"Run", "Records"}) {
		of := groups[name]
		t.Run(name+", "+way, func(t *testing.T) {
			withFleet(t, 2, func(t *testing.T, fl *fleet) {
				c, err := consumer.New(fl.cl, append(of.opts, consumer.Topics("other"))...)
				require.NoError(t, err)
				defer c.Close()
				require.NoError(t, c.Subscribe("orders"), "the next member must have this")
				l := &tally{}
				var world sync.WaitGroup
				defer world.Wait()
				world.Go(func() {
					time.Sleep(20 * time.Second)
					write(t, fl.cl, "orders", 0, 20)
					time.Sleep(20 * time.Second)
					fl.k.Inject(fault.On(of.refused).Error(errcode.GroupAuthorizationFailed).Times(1))
				})
				require.ErrorIs(t, readAll(t, way, c, l, 200), errcode.GroupAuthorizationFailed)
				require.Equal(t, 20, l.len())
				write(t, fl.cl, "orders", 20, 180)
				require.NoError(t, readAll(t, way, c, l, 200))
			}, fakebroker.Topic("other", 1))
		})
	}
}

func TestRunWorksAgainWhenTheProgramHasLearnedTheNewPassword(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		var stale atomic.Bool
		cl, err := client.New(client.Cluster(fl.k), client.SASL(sasl.SCRAM256(func(context.Context) (sasl.Credentials, error) {
			if stale.Load() {
				return sasl.Credentials{Username: "ann", Password: "old"}, nil
			}
			return sasl.Credentials{Username: "ann", Password: "new"}, nil
		})))
		require.NoError(t, err)
		defer cl.Close()
		c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
		require.NoError(t, err)
		stale.Store(true)
		l := &tally{}
		require.ErrorIs(t, readAll(t, "Run", c, l, 200), client.ErrAuth)
		stale.Store(false)
		time.Sleep(time.Minute)
		write(t, cl, "orders", 0, 200)
		require.NoError(t, readAll(t, "Run", c, l, 200))
	}, fakebroker.User("ann", "new"))
}

func TestAQueueLeavesItsGroupAlthoughABrokerIsFrozen(t *testing.T) {
	withFleet(t, 6, func(t *testing.T, fl *fleet) {
		c, err := consumer.New(fl.cl, consumer.ShareGroup("g"), consumer.Topics("orders"))
		require.NoError(t, err)
		stop := running(t, c, func(context.Context, consumer.Record) error { return nil }, toDeadJobs)
		time.Sleep(20 * time.Second)
		fl.k.Inject(fault.On(wire.KeyShareFetch, wire.KeyShareAcknowledge).Broker(fl.k.Leader("orders", 0)).Hang())
		time.Sleep(time.Second)
		began := time.Now()
		require.NoError(t, c.Shutdown(within(t, 25*time.Second)))
		require.LessOrEqual(t, time.Since(began), 11*time.Second)
		require.ErrorIs(t, stop(), consumer.ErrClosed)
		groups, err := admin.New(fl.cl).DescribeGroups(t.Context(), "g")
		require.NoError(t, err)
		require.Empty(t, groups[0].Members)
	}, fakebroker.Brokers(3))
}

func TestATopicThatWasDeniedForAMomentIsReadAgain(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		cl, w := logging(t, fl.k, slog.LevelWarn)
		defer cl.Close()
		c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("orders"), consumer.GroupProtocol("classic"), consumer.From(consumer.Earliest))
		require.NoError(t, err)
		nothing(t, c, time.Minute)
		require.Len(t, w.Lines("WARN", "topic orders cannot be read: TOPIC_AUTHORIZATION_FAILED"), 1)
		_, err = c.EndOffsets(t.Context(), tp("orders", 0))
		require.ErrorIs(t, err, errcode.TopicAuthorizationFailed)
		_, err = admin.New(fl.cl).CreateACLs(t.Context(), acl.Allow(acl.Everybody, acl.Topic("orders"), acl.Read, acl.Write)...)
		require.NoError(t, err)
		fl.writeTo("orders", 0, 3)
		_, err = c.EndOffsets(t.Context(), tp("orders", 0))
		require.NoError(t, err, "the refusal is not remembered")
		take(t, c, 3)
	}, fakebroker.ACLs(acl.Allow(acl.Everybody, acl.Group("g"), acl.Read), acl.Allow(acl.Everybody, acl.Cluster(), acl.Alter)))
}

func TestUntilEndDoesNotHideWhyNothingIsRead(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeTo("orders", 0, 3)
		c := fl.member(consumer.UntilEnd(), consumer.From(consumer.Fail))
		require.ErrorIs(t, waysToRead["Serve"](within(t, time.Minute), c, nop), consumer.ErrNoPosition)
		require.NoError(t, c.Client().Close())
		_, err := c.Poll(t.Context(), 1)
		require.ErrorIs(t, err, consumer.ErrClosed)
	})
}
