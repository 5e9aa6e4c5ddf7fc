package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// requireProblem checks that consumer and client are not OK, and say why.
func requireProblem(t *testing.T, c *consumer.Consumer, text string) {
	t.Helper()
	own, client := c.Health(), c.Client().Health(t.Context())
	require.Contains(t, fmt.Sprint(own.Problems), text)
	require.Equal(t, own.Problems, client.Problems)
	require.False(t, own.OK || client.OK)
}

func nop(context.Context, consumer.Record) error { return nil }

func TestHealthNamesATopicThatDoesNotExist(t *testing.T) {
	for name, group := range map[string][]consumer.Option{
		"no group": nil,
		"classic":  {consumer.Group("g"), consumer.GroupProtocol("classic")},
		"consumer": {consumer.Group("g"), consumer.GroupProtocol("consumer")},
		"queue":    {consumer.ShareGroup("g")},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				c, err := consumer.New(fl.cl, append(group, consumer.Topics("orders", "later"))...)
				require.NoError(t, err)
				idle(t, c)
				time.Sleep(20 * time.Second)
				requireProblem(t, c, "topic later does not exist")
				require.NoError(t, fl.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "later", Partitions: 1}))
				time.Sleep(20 * time.Second)
				require.Equal(t, consumer.Health{OK: true, Joined: true, Reading: true}, c.Health())
			}, fakebroker.Config("auto.create.topics.enable", "false"))
		})
	}
}

func TestHealthKnowsThatRunHasFailed(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		c := fl.member()
		require.Equal(t, consumer.Health{OK: true}, c.Health())
		fl.writeTo("orders", 0, 1)
		require.Error(t, c.Run(t.Context(), func(context.Context, consumer.Record) error { return consumer.Permanent(errors.New("sold out")) }))
		requireProblem(t, c, "sold out")
		require.False(t, c.Health().Reading)
		stop := running(t, c, nop)
		time.Sleep(time.Minute)
		require.ErrorIs(t, stop(), context.Canceled)
		require.Equal(t, consumer.Health{OK: true, Joined: true}, c.Health())
	})
}

func TestHealthKnowsOfFailingAndHaltedPartitions(t *testing.T) {
	withoutAutoCreation(t, 1, func(t *testing.T, fl *fleet) {
		c, err := consumer.New(fl.cl, consumer.Assign("orders", 0), stopAtReplaced)
		require.NoError(t, err)
		failing := fl.k.Inject(fault.Fetch().Error(errcode.KafkaStorageError))
		time.Sleep(30 * time.Second)
		require.True(t, c.Health().OK, "it may still pass")
		time.Sleep(time.Minute)
		requireProblem(t, c, "orders-0 could not be fetched for 1m30s")
		failing.Remove()
		fl.recreate(0, 1)
		time.Sleep(10 * time.Second)
		requireProblem(t, c, "orders-0 is halted")
		require.Equal(t, []consumer.TopicPartition{tp("orders", 0)}, c.Health().Halted)
		require.NoError(t, c.Close())
		require.True(t, fl.cl.Health(t.Context()).OK)
	})
}

func TestHandlersThatHangShowInHealthAndLag(t *testing.T) {
	withFleet(t, 6, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 5900)
		c, wake := fl.member(consumer.StallPolicy(consumer.StallWarn)), make(chan struct{})
		running(t, c, func(context.Context, consumer.Record) error { <-wake; return nil }, consumer.Buffer(100))
		time.Sleep(time.Minute)
		write(t, fl.cl, "orders", 5900, 20000)
		time.Sleep(time.Minute)
		lag, h := c.Client().Metrics().Lag[0], c.Health()
		total := c.Client().Health(t.Context()).TotalLag
		time.Sleep(4 * time.Minute)
		late := c.Health()
		close(wake)
		require.EqualValues(t, 25900, total)
		require.Equal(t, "g", lag.Group)
		require.InDelta(t, 120, lag.Age.Seconds(), 5)
		require.InDelta(t, 120, h.Stuck.Seconds(), 5)
		require.True(t, h.OK, "a record may take MaxPollInterval")
		require.Contains(t, fmt.Sprint(late.Problems), "none was done for 5m")
		time.Sleep(20 * time.Second)
		require.Equal(t, consumer.Health{OK: true, Joined: true, Reading: true}, c.Health())
		require.Zero(t, c.Client().Metrics().Lag[0].Age)
	})
}

func TestAMemberWithoutPartitionsNoticesADeletedTopic(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		a, b := fl.member(), fl.member()
		idle(t, a)
		idle(t, b)
		time.Sleep(20 * time.Second)
		_, err := fl.admin().DeleteTopics(t.Context(), "orders")
		require.NoError(t, err)
		time.Sleep(20 * time.Second)
		requireProblem(t, a, "topic orders does not exist")
		requireProblem(t, b, "topic orders does not exist")
	}, fakebroker.Config("auto.create.topics.enable", "false"))
}

func TestHealthKnowsOfPartitionsThatCannotStart(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		c, err := consumer.New(fl.cl, consumer.Group("g"), consumer.Assign("later", 0), consumer.From(consumer.Latest),
			func(c *consumer.Config) { c.APITimeout = 5 * time.Second })
		require.NoError(t, err)
		idle(t, c)
		time.Sleep(10 * time.Second)
		requireProblem(t, c, "later-0 cannot start")
		require.NoError(t, fl.k.CreateTopic(t.Context(), fakebroker.TopicSpec{Name: "later", Partitions: 1}))
		time.Sleep(10 * time.Second)
		require.True(t, c.Health().OK)
	}, fakebroker.Config("auto.create.topics.enable", "false"))
}

func TestAWaitThatTheProgramChoseIsHealthy(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		sink := fl.member(quiet)
		hang := func(ctx context.Context, _ []consumer.Record) error { <-ctx.Done(); return nil }
		stop := batching(t, sink, hang, consumer.BatchWait(10*time.Minute))
		poller, err := consumer.New(fl.cl, consumer.Topics("orders"), quiet)
		require.NoError(t, err)
		nothing(t, poller, 10*time.Second)
		fl.writeTo("orders", 0, 1)
		time.Sleep(7 * time.Minute)
		require.Equal(t, consumer.Health{OK: true, Joined: true, Reading: true}, sink.Health())
		require.True(t, fl.cl.Health(t.Context()).OK)
		time.Sleep(6 * time.Minute)
		require.InDelta(t, 180, sink.Health().Stuck.Seconds(), 10, "the write hangs")
		require.ErrorIs(t, stop(), context.Canceled)
	})
}

func TestHealthKnowsOfAHandlerOfServeThatHasReturned(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		c, log := fl.logged()
		time.AfterFunc(30*time.Second, func() { assert.Contains(t, problemsOf(c), "orders-0 is not read") })
		err := c.Serve(within(t, time.Minute), func(context.Context, *consumer.Claim) error { return nil })
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Len(t, log.Lines("handler of Serve has returned nil"), 1)
		require.True(t, c.Health().OK)
	})
}

func TestHealthKnowsOfAPatternThatMatchesNothing(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		c, log := fl.observed(consumer.Pattern("^ord"))
		idle(t, c)
		time.Sleep(time.Minute)
		requireProblem(t, c, `no topic matches the pattern "^ord"`)
		require.Len(t, log.Lines("no topic matches"), 1)
		other := fl.member()
		idle(t, other)
		time.Sleep(time.Minute)
		require.NoError(t, c.SubscribePattern("ord.*"))
		time.Sleep(time.Minute)
		require.True(t, c.Health().OK, "also if another member has the only partition")
	})
}

func TestHealthTellsAnOutageFromAHandlerThatHangs(t *testing.T) {
	for name, run := range map[string]func(context.Context, *consumer.Consumer, consumer.Handler) error{
		"Run":        waysToRead["Run"],
		"RunBatches": runInBatches,
		"Pipe": func(ctx context.Context, c *consumer.Consumer, f consumer.Handler) error {
			s, err := txn.New(ctx, c.Client(), "pipe")
			if err != nil {
				return err
			}
			defer s.Close()
			return s.Pipe(ctx, c, func(ctx context.Context, _ *txn.Tx, r consumer.Record) error { return f(ctx, r) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				fl.writeTo("orders", 0, 3)
				c, up := fl.member(quiet, consumer.Isolation(consumer.ReadCommitted)), time.Now().Add(4*time.Minute)
				time.AfterFunc(3*time.Minute, func() { assert.InDelta(t, 175, c.Health().Outage.Seconds(), 6) })
				time.AfterFunc(5*time.Minute, func() {
					assert.Equal(t, consumer.Health{OK: true, Joined: true, Reading: c.Health().Reading}, c.Health())
				})
				err := run(within(t, 6*time.Minute), c, func(context.Context, consumer.Record) error {
					if time.Now().Before(up) {
						return consumer.Unavailable(errWrite)
					}
					return nil
				})
				require.ErrorIs(t, err, context.DeadlineExceeded)
			})
		})
	}
}

func TestAPollAfterALongPauseIsHealthyWithoutAGroup(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		cl, _ := logging(t, fl.k, slog.LevelWarn)
		defer cl.Close()
		c, err := consumer.New(cl, consumer.Topics("orders"), consumer.From(consumer.Earliest))
		require.NoError(t, err)
		fl.writeTo("orders", 0, 2)
		for range 2 {
			time.Sleep(10*time.Minute + time.Second)
			_, err = c.Poll(t.Context(), 1)
			require.NoError(t, err)
		}
		time.AfterFunc(time.Second, func() { assert.Empty(t, c.Health().Problems) })
		_, err = c.Poll(within(t, 2*time.Second), 1)
		require.ErrorIs(t, err, context.DeadlineExceeded)
	})
}

func TestRecordsAfterTheEndOfALoopAreNotStuck(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		fl.backlog(2, 1, 10)
		c := fl.alone([]int32{0, 1}, consumer.UntilEnd())
		require.NoError(t, c.Pause(tp("orders", 0))) // so the loop does not end
		running(t, c, func(context.Context, consumer.Record) error { return nil })
		time.Sleep(time.Second)
		fl.backlog(2, 1, 10)
		time.Sleep(time.Minute)
		require.Zero(t, c.Health().Stuck)
	})
}

func TestMembershipLagAndMetricsShowTheProgressOfAMember(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 10)
		a := fl.member(consumer.AutoCommit(time.Second))
		require.EqualValues(t, -1, a.Membership().Generation.ID, "not joined before anything is read")
		_, err := a.Poll(within(t, time.Minute), 4)
		require.NoError(t, err)
		_, err = a.Poll(within(t, time.Minute), 4)
		require.NoError(t, err)
		time.Sleep(3 * time.Second)
		m := a.Membership()
		require.Equal(t, "g", m.Group)
		require.Equal(t, "Stable", string(m.State))
		require.EqualValues(t, 1, m.Generation.ID)
		require.Equal(t, []consumer.ClaimInfo{{TopicPartition: tp("orders", 0), State: "reading", Done: 4, Committed: 4}}, m.Claims)
		lag, err := a.Lag(within(t, time.Minute))
		require.NoError(t, err)
		require.Equal(t, map[consumer.TopicPartition]int64{tp("orders", 0): 2}, lag)
		metrics := a.Client().Metrics()
		require.EqualValues(t, 1, metrics.Rebalances)
		require.EqualValues(t, 1, metrics.Commits)
	})
}
