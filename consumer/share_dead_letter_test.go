package consumer_test

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/seam"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var (
	deadJobs   = fakebroker.Topic("dead", 1)
	toDeadJobs = consumer.DeadLetter("dead")
)

func TestAQueueDropsNoJobOfATenantThatIsDown(t *testing.T) {
	for name, opts := range map[string][]consumer.RunOption{"by default": nil, "with DeadLetter": {toDeadJobs}} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				var l tally
				down := time.Now().Add(10 * time.Second)
				running(t, sharer(t, fl.cl), l.failing(func(r consumer.Record) bool {
					n, _ := strconv.Atoi(string(r.Value))
					return n%20 == 7 && time.Since(down) >= 0 && time.Since(down) < 20*time.Second
				}), opts...)
				sendSteadily(t, fl.cl, "orders", 50, 40)
				time.Sleep(20 * time.Second)
				dead := len(fl.all("dead"))
				l.once(t, 2000-dead)
				require.EqualValues(t, dead, fl.cl.Metrics().DeadLetters)
				require.Equal(t, opts != nil, dead > 0)
			}, deadJobs)
		})
	}
}

func TestTheDeadLettersOfAShareGroup(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		giveDeadLetterTopic(t, fl.cl)
		traced := func(value string) producer.Record {
			return producer.Record{Topic: "orders", Value: []byte(value), Headers: producer.Headers{{Key: "trace", Value: []byte("t")}}}
		}
		fl.put(traced("1"), traced("2"), traced("garbage"), traced("3"))
		cl, log := logging(t, fl.k, slog.LevelWarn)
		defer cl.Close()
		typed := consumer.NewTyped(sharer(t, cl, seam.Count(func(string, int32, int) {})), consumer.String, consumer.JSON[int])
		_ = typed.Run(within(t, 20*time.Second), func(_ context.Context, r consumer.TypedRecord[string, int]) error {
			clear(r.Raw.Headers)
			return map[int]error{1: errWrite, 2: consumer.Permanent(errWrite)}[r.Value]
		}, toDeadJobs)
		require.NoError(t, typed.Close())

		attempts := map[string]string{}
		for _, r := range fl.all("dead") {
			attempts[string(r.Value)] = string(r.Headers.Get(consumer.HeaderDeadCount))
			require.Equal(t, "billing", string(r.Headers.Get(consumer.HeaderDeadGroup)))
			require.Equal(t, "t", string(r.Headers.Get("trace")))
		}
		require.Equal(t, map[string]string{"1": "5", "2": "1", "garbage": "1"}, attempts)
		require.EqualValues(t, 3, cl.Metrics().DeadLetters)
		require.NotEmpty(t, log.Lines("is in the dead-letter topic", "group=billing"))
		require.Empty(t, log.Lines("it is dropped"))
		require.Empty(t, fl.all("dlq.orders"), "the brokers write no second dead letter")
		require.Empty(t, drained(t, sharer(t, fl.cl)))

		_, err := consumer.Redrive(t.Context(), fl.cl, "dead")
		require.NoError(t, err)
		require.ElementsMatch(t, []string{"1", "2", "garbage"}, drained(t, sharer(t, fl.cl)))
	}, deadJobs)
}

func TestTheDeadLetterOfAJobHasNoChangeOfAnInterceptor(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.put(row("k", "encrypted"))
		decrypt := consumer.Intercept(func(r *consumer.Record) { r.Value = []byte("secret") })
		running(t, sharer(t, fl.cl, decrypt), failAll, toDeadJobs)
		time.Sleep(20 * time.Second)
		dead := fl.all("dead")
		require.Len(t, dead, 1)
		require.Equal(t, "encrypted", string(dead[0].Value))
	}, deadJobs)
}

func TestAnOutageMakesFewDeadLettersInAShareGroup(t *testing.T) {
	for name, c := range map[string]struct {
		deliveries string
		limit      consumer.RunOption
		dead       int
	}{
		"by default":           {"5", nil, 20},
		"two deliveries":       {"2", nil, 20},
		"DeadLettersPerMinute": {"5", consumer.DeadLettersPerMinute(3), 6},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				configure(t, fl.cl, "share.delivery.count.limit", c.deliveries)
				write(t, fl.cl, "orders", 0, 100)
				running(t, sharer(t, fl.cl), failAll, toDeadJobs, c.limit)
				time.Sleep(100 * time.Second)
				require.Len(t, fl.all("dead"), c.dead)
			}, deadJobs)
		})
	}
}

func TestADeadLetterOfAShareGroupIsNoSuccess(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 60)
		c := sharer(t, fl.cl)
		running(t, c, func(context.Context, consumer.Record) error { return consumer.Permanent(errWrite) }, toDeadJobs)
		time.Sleep(20 * time.Second)
		require.Contains(t, problemsOf(c), "60 records in a row")
	}, deadJobs)
}

func TestLostSessionsInAnOutageDropNoJobWithDeadLetter(t *testing.T) {
	wiretest.LongTest(t)
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 100)
		var l tally
		up := time.Now().Add(3 * time.Minute)
		running(t, sharer(t, fl.cl), l.failing(func(consumer.Record) bool { return time.Now().Before(up) }), toDeadJobs)
		for range 6 {
			time.Sleep(20 * time.Second)
			fl.k.Inject(fault.On(wire.KeyShareFetch).Times(1).LoseResponse())
		}
		time.Sleep(3 * time.Minute)
		dead := map[string]bool{}
		for _, r := range fl.all("dead") {
			dead[string(r.Value)] = true
		}
		require.Greater(t, len(dead), 40, "more than the limit: they were in their last delivery")
		l.once(t, 100-len(dead))
	}, deadJobs)
}

func TestAStopWritesJobsInTheirLastDeliveryToTheDeadLetterTopic(t *testing.T) {
	for name, c := range map[string]struct {
		prepare      func(*testing.T, *fleet)
		dead, copies int
	}{
		"by default":           {func(*testing.T, *fleet) {}, 30, 0},
		"the brokers have one": {func(t *testing.T, fl *fleet) { giveDeadLetterTopic(t, fl.cl) }, 30, 0},
		"the topic is refused": {func(_ *testing.T, fl *fleet) {
			fl.k.Inject(fault.Produce().Topic("dead").Error(errcode.TopicAuthorizationFailed))
		}, 0, 30},
		"the topic has no leader": {func(_ *testing.T, fl *fleet) {
			fl.k.Inject(fault.Produce().Topic("dead").Error(errcode.LeaderNotAvailable))
		}, 0, 30},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				configure(t, fl.cl, "share.delivery.count.limit", "2")
				write(t, fl.cl, "orders", 0, 30)
				c.prepare(t, fl)
				for range 2 {
					member := sharer(t, fl.cl)
					_ = member.Run(within(t, 10*time.Second), unavailable, toDeadJobs, consumer.Concurrency(30))
					require.NoError(t, member.Close())
				}
				require.EqualValues(t, c.dead, fl.cl.Metrics().DeadLetters)
				require.Len(t, fl.all("dead"), c.dead)
				for _, r := range fl.all("dead") {
					require.Contains(t, string(r.Headers.Get(consumer.HeaderDeadMessage)), "the member has stopped")
				}
				require.Len(t, drained(t, sharer(t, fl.cl)), c.copies)
			}, deadJobs)
		})
	}
}

func TestAShareGroupKeepsAJobWhoseDeadLetterIsRefused(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 1)
		fl.k.Inject(fault.Produce().Topic("dead").Error(errcode.TopicAuthorizationFailed))
		for range 8 { // more restarts than deliveries
			c := sharer(t, fl.cl)
			err := c.Run(within(t, time.Minute), failAll, toDeadJobs)
			require.True(t, errors.As(err, new(*consumer.RecordError)), err)
			require.ErrorIs(t, err, errcode.TopicAuthorizationFailed)
			require.NoError(t, c.Close())
		}
		require.Len(t, drained(t, sharer(t, fl.cl)), 1)
	}, deadJobs)
}

func TestAShareGroupOutlastsADeadLetterTopicThatTakesNoWrites(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 20)
		down := fl.k.Inject(fault.Produce().Topic("dead").Error(errcode.NotEnoughReplicas))
		var l tally
		stop := running(t, sharer(t, fl.cl), func(ctx context.Context, r consumer.Record) error {
			if r.Offset == 3 {
				return errWrite
			}
			return l.handle(ctx, r)
		}, toDeadJobs)
		time.Sleep(10 * time.Minute)
		down.Remove()
		time.Sleep(time.Minute)

		require.ErrorIs(t, stop(), context.Canceled)
		l.once(t, 19)
		require.Len(t, fl.all("dead"), 1)
	}, deadJobs)
}

func TestAJobThatKeepsFailingIsNamedWithinHalfAMinute(t *testing.T) {
	for name, c := range map[string]struct {
		call time.Duration
		opts []consumer.RunOption
	}{
		"quick calls":    {},
		"slow calls":     {call: 10 * time.Second},
		"a long backoff": {opts: []consumer.RunOption{consumer.RetryBackoff(10 * time.Second)}},
	} {
		t.Run(name, func(t *testing.T) {
			share(t, 50, func(t *testing.T, k *fakebroker.Cluster, _ *client.Client) {
				own, log := logging(t, k, slog.LevelWarn)
				defer own.Close()
				running(t, sharer(t, own), func(_ context.Context, r consumer.Record) error {
					if r.Offset != 7 {
						return nil
					}
					time.Sleep(c.call)
					return errWrite
				}, c.opts...)
				time.Sleep(30 * time.Second)
				require.Len(t, log.Lines("keep failing", "topic=orders", "offset 7 ", errWrite.Error(), "Permanent", "DeadLetter"), 1)
				require.Empty(t, log.Lines("DescribeConfigs"))
			})
		})
	}
}

func TestAMemberThatCannotSeeTheGroupsDeadLetterTopicNamesTheACL(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		giveDeadLetterTopic(t, fl.cl)
		write(t, fl.cl, "orders", 0, 1)
		fl.k.Inject(fault.On(wire.KeyDescribeConfigs).Error(errcode.GroupAuthorizationFailed))
		own, log := logging(t, fl.k, slog.LevelWarn)
		defer own.Close()
		running(t, sharer(t, own), failAll)
		time.Sleep(30 * time.Second)
		require.Len(t, log.Lines("keep failing", "offset 0 ", "DescribeConfigs on the group"), 1)
		require.Zero(t, own.Metrics().DeadLetters)
	})
}
