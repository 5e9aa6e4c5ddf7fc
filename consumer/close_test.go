package consumer_test

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// endings are the ways in which a program ends its consumer.
var endings = map[string]func(cl *client.Client, c *consumer.Consumer) error{
	"Close": func(_ *client.Client, c *consumer.Consumer) error { return c.Close() },
	"Close twice": func(_ *client.Client, c *consumer.Consumer) error {
		if err := c.Close(); err != nil {
			return err
		}
		return c.Close()
	},
	"Close from two goroutines": func(_ *client.Client, c *consumer.Consumer) error {
		other := make(chan error)
		go func() { other <- c.Close() }()
		if err := c.Close(); err != nil {
			return err
		}
		return <-other
	},
	"the client's Close": func(cl *client.Client, _ *consumer.Consumer) error { return cl.Close() },
	"the client's Close, then Close": func(cl *client.Client, c *consumer.Consumer) error {
		if err := cl.Close(); err != nil {
			return err
		}
		return c.Close()
	},
}

// uses are the ways in which a program reads until its context ends. Each has processed n records then.
var uses = map[string]func(ctx context.Context, c *consumer.Consumer, enough func()) (n int){
	"Run": func(ctx context.Context, c *consumer.Consumer, enough func()) (n int) {
		var mu sync.Mutex
		_ = c.Run(ctx, func(context.Context, consumer.Record) error {
			time.Sleep(time.Millisecond)
			mu.Lock()
			defer mu.Unlock()
			if n++; n == 20 {
				enough()
			}
			return nil
		})
		return n
	},
	"Records": func(ctx context.Context, c *consumer.Consumer, enough func()) (n int) {
		defer c.Commit(context.WithoutCancel(ctx)) // it finishes its last record despite the cancellation
		for _, err := range c.Records(ctx) {
			if err != nil {
				return n
			}
			if n++; n == 20 {
				enough()
			}
		}
		return n
	},
	"Records, broken off": func(ctx context.Context, c *consumer.Consumer, enough func()) (n int) {
		for range c.Records(ctx) {
			if n == 20 {
				enough()
				break
			}
			n++
		}
		return n
	},
	"Poll": func(ctx context.Context, c *consumer.Consumer, enough func()) (n int) {
		defer c.Commit(context.WithoutCancel(ctx))
		for {
			rs, err := c.Poll(ctx, 4)
			if err != nil {
				return n
			}
			if n += len(rs); n == 20 {
				enough()
			}
		}
	},
}

// TestNextMemberGoesOnAtOnce ends the context of a program, as a signal does, and its consumer after that. The next process reads
// what comes after the records that were processed, within a second.
func TestNextMemberGoesOnAtOnce(t *testing.T) {
	for end, closes := range wiretest.QuickCases(t, endings, "Close", "the client's Close") {
		for use, protocol := range pairs(t, namesOf(uses), groupProtocols) {
			reads := uses[use]
			t.Run(end+", "+use+", "+protocol, func(t *testing.T) {
				onBroker(t, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
					write(t, cl, "orders", 0, 100)
					start := func() (*client.Client, *consumer.Consumer) {
						own, err := client.New(client.Cluster(k))
						require.NoError(t, err)
						c, err := consumer.New(own, consumer.Group("g"), consumer.Topics("orders"), consumer.GroupProtocol(protocol), consumer.From(consumer.Earliest))
						require.NoError(t, err)
						return own, c
					}
					own, c := start()
					ctx, cancel := context.WithCancel(t.Context())
					done := reads(ctx, c, cancel)
					require.Less(t, done, 100)
					began := time.Now()
					require.NoError(t, closes(own, c))
					require.NoError(t, own.Close())
					own, next := start()
					rs, err := next.Poll(within(t, time.Minute), 1)
					require.NoError(t, err)
					require.EqualValues(t, done, rs[0].Offset)
					require.LessOrEqual(t, time.Since(began), time.Second)
					require.NoError(t, next.Close())
					require.NoError(t, own.Close())
				}, fakebroker.Topic("orders", 1))
			})
		}
	}
}

// TestCloseWithoutABroker closes consumers that have never reached one, while they read and before.
func TestCloseWithoutABroker(t *testing.T) {
	none := client.Dialer(func(ctx context.Context, _, _ string) (net.Conn, error) {
		<-ctx.Done() // a host that does not respond
		return nil, ctx.Err()
	})
	for end, closes := range endings {
		for name, opts := range map[string][]consumer.Option{"member": {consumer.Group("g"), consumer.Topics("orders")}, "all partitions": {consumer.Topics("orders")},
			"by hand": {consumer.Assign("orders", 0)}, "offsets in a group": {consumer.Group("g"), consumer.Assign("orders", 0)}} {
			for _, reads := range []bool{false, true} {
				t.Run(end+", "+name, func(t *testing.T) {
					synctest.Test(t, func(t *testing.T) {
						cl, err := client.New(client.Seeds("10.0.0.1:9092"), none, client.Logger(nil))
						require.NoError(t, err)
						c, err := consumer.New(cl, opts...)
						require.NoError(t, err)
						var work sync.WaitGroup
						if reads {
							work.Go(func() {
								_, err := c.Poll(context.Background(), 0)
								assert.ErrorIs(t, err, consumer.ErrClosed)
							})
							time.Sleep(3 * time.Second)
						}
						began := time.Now()
						require.NoError(t, closes(cl, c))
						require.Less(t, time.Since(began), 2*time.Second)
						work.Wait()
						require.NoError(t, cl.Close())
					})
				})
			}
		}
	}
}

// TestCloseCommitsWhatIsDoneBesideAHandlerThatHangs: one record does not return, the offsets of other partitions are committed
// all the same, and Close returns in time.
func TestCloseCommitsWhatIsDoneBesideAHandlerThatHangs(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 100)
		c := fl.member(consumer.AutoCommit(time.Hour))
		free := make(chan struct{})
		var work sync.WaitGroup
		work.Go(func() {
			assert.ErrorIs(t, c.Run(context.Background(), func(_ context.Context, r consumer.Record) error {
				if r.Partition == 1 {
					<-free
				}
				return nil
			}), consumer.ErrClosed)
		})
		time.Sleep(time.Minute)
		began := time.Now()
		require.ErrorContains(t, c.Close(), "handler")
		require.LessOrEqual(t, time.Since(began), 30*time.Second)
		got := fl.committed(0, 1)
		require.Positive(t, got[0])
		require.Zero(t, got[1])
		close(free)
		work.Wait()
	})
}

// TestAbandonedMemberIsMissed: its partitions are free when its session ends, and what it did is done again.
func TestAbandonedMemberIsMissed(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 100)
		c := fl.member()
		require.Len(t, take(t, c, 20), 20)
		began := time.Now()
		c.Abandon()
		require.Zero(t, time.Since(began))
		require.NoError(t, c.Close())
		rs, err := fl.member().Poll(within(t, time.Minute), 1)
		require.NoError(t, err)
		require.Zero(t, rs[0].Offset)
		require.Greater(t, time.Since(began), 5*time.Second)
	})
}

// The bubble fails if a goroutine is left.
func TestRolesOnAClosedClientAreClosed(t *testing.T) {
	onBroker(t, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		require.NoError(t, cl.Close())
		p, err := producer.New(cl)
		require.NoError(t, err)
		c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("orders"))
		require.NoError(t, err)
		synctest.Wait()
		_, err = p.Send(t.Context(), producer.Record{Topic: "orders"})
		require.ErrorIs(t, err, producer.ErrClosed)
		_, err = c.Poll(t.Context(), 1)
		require.ErrorIs(t, err, consumer.ErrClosed)
	})
}

func TestCloseAfterAHastyShutdownDoesNotWaitForAssignedPartitions(t *testing.T) {
	onBroker(t, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		c, err := consumer.New(cl, consumer.Group("billing"), consumer.Assign("orders", 0))
		require.NoError(t, err)
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		first := c.Shutdown(ended)
		began := time.Now()
		require.Equal(t, first, c.Close())
		require.Zero(t, time.Since(began))
	}, fakebroker.Topic("orders", 1))
}

// The client would request the topic's metadata for the rest of its life, and might even create the topic.
func TestSubscribeAfterCloseTracksNoTopic(t *testing.T) {
	onBroker(t, func(t *testing.T, _ *fakebroker.Cluster, cl *client.Client) {
		c, err := consumer.New(cl, consumer.Topics("orders"))
		require.NoError(t, err)
		require.NoError(t, c.Close())
		_ = c.Subscribe("later")
		time.Sleep(time.Minute)
		require.Nil(t, cl.Topology().Topic("later"))
	}, fakebroker.Topic("orders", 1), fakebroker.Topic("later", 1))
}

// A consumer that is closing has given up its partitions, which does not mean that it has read them to the end.
func TestAClosingConsumerHasNotReachedTheEnd(t *testing.T) {
	waits := map[string]func(context.Context, *consumer.Consumer) error{
		"CaughtUp": func(ctx context.Context, c *consumer.Consumer) error { return c.CaughtUp(ctx) },
		"Records": func(ctx context.Context, c *consumer.Consumer) error {
			for _, err := range c.Records(ctx) {
				return err
			}
			return nil
		},
	}
	for name, wait := range waits {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cl, err := client.New(client.Cluster(fakebroker.Start(t, fakebroker.Topic("in", 1))))
				require.NoError(t, err)
				defer cl.Close()
				p, err := producer.New(cl)
				require.NoError(t, err)
				_, err = p.Send(t.Context(), producer.Record{Topic: "in"})
				require.NoError(t, err)
				c, err := consumer.New(cl, consumer.Group("g"), consumer.Assign("in", 0), consumer.From(consumer.Earliest),
					consumer.UntilEnd(), consumer.ManualCommit())
				require.NoError(t, err)
				require.NoError(t, c.Pause(consumer.TopicPartition{Topic: "in"}))
				result := make(chan error, 1)
				go func() { result <- wait(t.Context(), c) }()
				time.Sleep(time.Second)

				c.CommitAsync(func(error) { time.Sleep(5 * time.Second) }) // holds up the rest of Close
				require.NoError(t, c.Close())
				require.ErrorIs(t, <-result, consumer.ErrClosed)
			})
		})
	}
}

func TestShutdownReturnsByTheEndOfItsContext(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 10)
		a := fl.member()
		in, release := make(chan struct{}, 10), make(chan struct{})
		go a.Run(context.Background(), func(ctx context.Context, r consumer.Record) error {
			in <- struct{}{}
			<-release // does not look at ctx
			return nil
		})
		<-in
		begin := time.Now()
		ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
		defer cancel()
		err := a.Shutdown(ctx)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.ErrorContains(t, err, "handler")
		require.Equal(t, 3*time.Second, time.Since(begin))
		close(release)
	})
}

func TestShutdownAndCloseReturnTheErrorOfTheLastCommit(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 10)
		a := fl.member(consumer.AutoCommit(time.Hour))
		_, err := a.Poll(within(t, time.Minute), 5)
		require.NoError(t, err)
		_, err = a.Poll(within(t, time.Minute), 1)
		require.NoError(t, err)
		fl.k.Inject(fault.On(wire.KeyOffsetCommit).Error(errcode.GroupAuthorizationFailed))
		err = a.Shutdown(context.Background())
		require.ErrorIs(t, err, errcode.GroupAuthorizationFailed)
		require.ErrorContains(t, err, `group "g"`)
		require.Equal(t, err, a.Close(), "each call returns it")
	})
}

func TestShutdownDuringAJoinLeavesNoGoroutine(t *testing.T) {
	// Every test of a group runs in a bubble, which fails if one is left. This one closes at every moment of a join.
	for step := range 12 {
		withFleet(t, 3, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 100)
			a := fl.member()
			go func() {
				for _, err := range a.Records(context.Background()) {
					if errors.Is(err, consumer.ErrClosed) {
						return
					}
				}
			}()
			time.Sleep(time.Duration(step) * 3 * time.Millisecond)
			begin := time.Now()
			require.NoError(t, a.Shutdown(context.Background()))
			require.Less(t, time.Since(begin), 10*time.Second)
		})
	}
}
