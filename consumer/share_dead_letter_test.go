package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"sync"
	"sync/atomic"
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
	// tenAMinute lets Run start without a dead-letter topic.
	tenAMinute = consumer.DeadLettersPerMinute(10)
)

// losingDeadLetterTopic starts a member with the group's dead-letter topic, and waits until it knows that this is gone.
func losingDeadLetterTopic(t *testing.T, cl *client.Client, start func()) {
	giveDeadLetterTopic(t, cl)
	start()
	time.Sleep(10 * time.Second)
	configure(t, cl, "errors.deadletterqueue.topic.name", "")
	time.Sleep(5 * time.Minute)
}

func TestAQueueDropsNoJobOfATenantThatIsDown(t *testing.T) {
	for name, hasTopic := range map[string]bool{"the group's topic is gone": false, "with DeadLetter": true} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				var l tally
				var down atomic.Bool
				handle := l.failing(func(r consumer.Record) bool {
					n, _ := strconv.Atoi(string(r.Value))
					return n%20 == 7 && down.Load()
				})
				if hasTopic {
					running(t, sharer(t, fl.cl), handle, toDeadJobs)
				} else {
					losingDeadLetterTopic(t, fl.cl, func() { running(t, sharer(t, fl.cl), handle) })
				}
				time.AfterFunc(10*time.Second, func() { down.Store(true) })
				time.AfterFunc(30*time.Second, func() { down.Store(false) })
				sendSteadily(t, fl.cl, "orders", 50, 40)
				time.Sleep(20 * time.Second)
				dead := len(fl.all("dead"))
				l.once(t, 2000-dead)
				require.EqualValues(t, dead, fl.cl.Metrics().DeadLetters)
				require.Equal(t, hasTopic, dead > 0)
			}, deadJobs)
		})
	}
}

func TestAnOutageDropsNoJobOnceTheGroupsDeadLetterTopicIsGone(t *testing.T) {
	wiretest.LongTest(t)
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		var l tally
		var up atomic.Bool
		losingDeadLetterTopic(t, fl.cl, func() {
			running(t, sharer(t, fl.cl), l.failing(func(consumer.Record) bool { return !up.Load() }))
		})
		write(t, fl.cl, "orders", 0, 300)
		time.Sleep(5 * time.Minute)
		up.Store(true)
		time.Sleep(time.Minute)
		l.once(t, 300)
		require.Zero(t, fl.cl.Metrics().DeadLetters)
	})
}

func TestAWrongGoTypeDropsNoJobOnceTheGroupsDeadLetterTopicIsGone(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		own, log := logging(t, fl.k, slog.LevelWarn)
		defer own.Close()
		c := sharer(t, own)
		typed := consumer.NewTyped(c, consumer.String, consumer.JSON[[]string])
		var run sync.WaitGroup
		losingDeadLetterTopic(t, fl.cl, func() {
			run.Go(func() {
				_ = typed.Run(t.Context(), func(context.Context, consumer.TypedRecord[string, []string]) error { return nil })
			})
		})
		write(t, fl.cl, "orders", 0, 100)
		time.Sleep(30 * time.Second)
		require.NotEmpty(t, log.Lines("keep failing", "cannot unmarshal", "return Permanent", "dead-letter topic"))
		require.Contains(t, problemsOf(c), "cannot unmarshal")
		require.NoError(t, c.Close())
		run.Wait()
		require.Len(t, drained(t, sharer(t, fl.cl)), 100)
	})
}

func TestABadJobStaysAndIsReportedOnceTheGroupsDeadLetterTopicIsGone(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		own, log := logging(t, fl.k, slog.LevelWarn)
		defer own.Close()
		var l tally
		losingDeadLetterTopic(t, fl.cl, func() {
			running(t, sharer(t, own), l.failing(func(r consumer.Record) bool { return r.Offset == 0 }))
		})
		write(t, fl.cl, "orders", 0, 1)
		time.Sleep(30 * time.Second)
		require.NotEmpty(t, log.Lines("keep failing", errWrite.Error(), "return Permanent", "dead-letter topic"))
		require.NotEmpty(t, own.Metrics().Waits)

		write(t, fl.cl, "orders", 1, 100)
		time.Sleep(5 * time.Minute)
		l.once(t, 100)
		require.Zero(t, own.Metrics().DeadLetters, "the success of other jobs drops none")
		require.Contains(t, fmt.Sprint(own.Metrics().Waits), "offset 0 ")
		require.Contains(t, fmt.Sprint(own.Metrics().Waits), "there is no dead-letter topic")
	})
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
					require.Contains(t, string(r.Headers.Get(consumer.HeaderDeadMessage)), "last delivery")
				}
				require.Len(t, drained(t, sharer(t, fl.cl)), c.copies)
			}, deadJobs)
		})
	}
}

func TestAStopWritesTheDeadLetterThatRunHasNotFinished(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		useUpDeliveries(t, fl, 1)
		down := fl.k.Inject(fault.Produce().Topic("dead").Error(errcode.NotEnoughReplicas))
		time.AfterFunc(21*time.Second, down.Remove)
		c := sharer(t, fl.cl)
		_ = c.Run(within(t, 20*time.Second), failAll, toDeadJobs)
		require.NoError(t, c.Close())

		var messages string
		for _, r := range fl.all("dead") {
			messages += string(r.Headers.Get(consumer.HeaderDeadMessage))
		}
		require.Contains(t, messages, "the member has stopped")
		require.Len(t, fl.all("orders"), 1)
	}, deadJobs)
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

// crashes restarts a worker until the queue is finished, and returns the jobs that are neither done nor dead letters.
// Each job for which kills returns true crashes its worker.
func crashes(t *testing.T, fl *fleet, jobs int, kills func(consumer.Record) bool) (lost []int) {
	var kept sync.Map
	for restarts, err := 0, consumer.ErrClosed; errors.Is(err, consumer.ErrClosed); restarts++ {
		require.Less(t, restarts, 200)
		cl, log := logging(t, fl.k, slog.LevelWarn)
		c := sharer(t, cl)
		err = c.Run(within(t, 2*time.Minute), func(ctx context.Context, r consumer.Record) error {
			if kills(r) {
				c.Abandon()
			}
			select {
			case <-ctx.Done():
				return ctx.Err()
			case <-time.After(100 * time.Millisecond):
				kept.Store(string(r.Value), true)
				return nil
			}
		}, toDeadJobs)
		require.NoError(t, cl.Close(), log.String())
	}

	for _, r := range fl.all("dead") {
		kept.Store(string(r.Value), true)
		require.Contains(t, string(r.Headers.Get(consumer.HeaderDeadMessage)), "last delivery")
	}
	for job := range jobs {
		if _, ok := kept.Load(strconv.Itoa(job)); !ok {
			lost = append(lost, job)
		}
	}
	return lost
}

func TestJobsThatCrashTheirWorkersLoseNoJob(t *testing.T) {
	for name, c := range map[string]struct {
		partitions, jobs int
		kills            func(consumer.Record) bool
	}{
		"one job":                    {1, 400, func(r consumer.Record) bool { return string(r.Value) == "77" }},
		"one job, three partitions":  {3, 400, func(r consumer.Record) bool { return string(r.Value) == "77" }},
		"each job":                   {1, 60, func(consumer.Record) bool { return true }},
		"each job, three partitions": {3, 60, func(consumer.Record) bool { return true }},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, c.partitions, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, c.jobs)
				fl.k.Inject(fault.Produce().Topic("dead").Delay(20 * time.Millisecond))
				require.Empty(t, crashes(t, fl, c.jobs, c.kills))
			}, deadJobs)
		})
	}
}

// useUpDeliveries leaves each of the first n jobs only its last delivery.
func useUpDeliveries(t *testing.T, fl *fleet, n int) {
	configure(t, fl.cl, "share.delivery.count.limit", "2")
	write(t, fl.cl, "orders", 0, n)
	c := sharer(t, fl.cl)
	for taken := 0; taken < n; {
		list, err := c.PollDeliveries(within(t, time.Minute), n)
		require.NoError(t, err)
		taken += len(list)
	}
	require.NoError(t, c.Close())
}

func TestAJobInItsLastDeliveryPassesEachLimitWithoutACall(t *testing.T) {
	for _, limit := range []consumer.RunOption{nil, consumer.DeadLettersPerMinute(1)} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			useUpDeliveries(t, fl, 30)
			var l tally
			running(t, sharer(t, fl.cl), l.handle, toDeadJobs, limit)
			time.Sleep(20 * time.Second)
			require.Zero(t, l.len())
			require.Len(t, fl.all("dead"), 30)
			require.EqualValues(t, 30, fl.cl.Metrics().DeadLetters)
		}, deadJobs)
	}
}

func TestAJobInItsLastDeliveryIsCalledIfOnlyTheBrokersWriteDeadLetters(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		giveDeadLetterTopic(t, fl.cl)
		useUpDeliveries(t, fl, 30)
		var l tally
		running(t, sharer(t, fl.cl), l.handle)
		time.Sleep(20 * time.Second)
		l.once(t, 30)
	})
}

func TestAJobInItsLastDeliveryHoldsUpNoOtherWhileItsLetterWaits(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		useUpDeliveries(t, fl, 1)
		write(t, fl.cl, "orders", 1, 100)
		down := fl.k.Inject(fault.Produce().Topic("dead").Error(errcode.NotEnoughReplicas))
		var l tally
		running(t, sharer(t, fl.cl), l.handle, toDeadJobs)
		time.Sleep(15 * time.Second)
		l.once(t, 100)

		time.Sleep(10 * time.Minute)
		down.Remove()
		time.Sleep(time.Minute)
		l.once(t, 100)
		require.Len(t, fl.all("dead"), 1)
	}, deadJobs)
}

func TestAFailingJobHasAllItsAttemptsAndItsErrorUnderEachLimit(t *testing.T) {
	for _, limit := range []consumer.RunOption{nil, consumer.DeadLettersPerMinute(0), consumer.DeadLettersPerMinute(1)} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 1)
			var calls atomic.Int64
			running(t, sharer(t, fl.cl), func(context.Context, consumer.Record) error {
				calls.Add(1)
				return errWrite
			}, toDeadJobs, limit)
			time.Sleep(time.Minute)
			require.EqualValues(t, 5, calls.Load())
			dead := fl.all("dead")
			require.Len(t, dead, 1)
			require.Equal(t, errWrite.Error(), string(dead[0].Headers.Get(consumer.HeaderDeadMessage)))
		}, deadJobs)
	}
}

func TestRunInAShareGroupNeedsADeadLetterTopic(t *testing.T) {
	hideConfigs := func(fl *fleet) {
		fl.k.Inject(fault.On(wire.KeyDescribeConfigs).Error(errcode.GroupAuthorizationFailed))
	}
	for name, c := range map[string]struct {
		ofGroup bool
		prepare func(*fleet)
		option  consumer.RunOption
		refusal string
	}{
		"none":                       {refusal: "pass consumer.DeadLetter"},
		"none, with GracePeriod":     {option: consumer.GracePeriod(time.Second), refusal: "pass consumer.DeadLetter"},
		"DeadLetter":                 {option: toDeadJobs},
		"DeadLetter, hidden configs": {option: toDeadJobs, prepare: hideConfigs},
		"a limit":                    {option: consumer.DeadLettersPerMinute(10)},
		"no limit":                   {option: consumer.DeadLettersPerMinute(0)},
		"the group's":                {ofGroup: true},
		"the group's, but hidden":    {ofGroup: true, prepare: hideConfigs, refusal: "DescribeConfigs"},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 3)
				if c.ofGroup {
					giveDeadLetterTopic(t, fl.cl)
				}
				if c.prepare != nil {
					c.prepare(fl)
				}
				var l tally
				member := sharer(t, fl.cl)
				err := member.Run(within(t, time.Minute), l.handle, c.option)
				if c.refusal != "" {
					require.ErrorContains(t, err, c.refusal)
					require.Zero(t, fl.k.Requests(wire.KeyShareGroupHeartbeat), "it has not joined")
					err = member.Run(within(t, time.Minute), l.handle, toDeadJobs)
				}
				require.ErrorIs(t, err, context.DeadlineExceeded)
				l.once(t, 3)
			}, deadJobs)
		})
	}
}

func TestAnOutageOfTheBrokersIsNoMissingDeadLetterTopic(t *testing.T) {
	for name, trouble := range map[string]fault.Rule{
		"no response":    fault.On(wire.KeyDescribeConfigs).Hang(),
		"lost responses": fault.On(wire.KeyDescribeConfigs).LoseResponse(),
		"no coordinator": fault.On(wire.KeyFindCoordinator).Error(errcode.CoordinatorNotAvailable),
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				giveDeadLetterTopic(t, fl.cl)
				write(t, fl.cl, "orders", 0, 3)
				injected := fl.k.Inject(trouble)
				cl, _ := logging(t, fl.k, slog.LevelWarn)
				defer cl.Close()
				var l tally
				c, closed := sharer(t, cl), sharer(t, cl)
				require.Equal(t, context.DeadlineExceeded, c.Run(within(t, 10*time.Second), l.handle))
				time.AfterFunc(10*time.Second, func() { closed.Close() })
				require.Equal(t, consumer.ErrClosed, closed.Run(t.Context(), l.handle))

				stop := running(t, c, l.handle)
				time.Sleep(5 * time.Minute)
				require.False(t, c.Health().OK)
				require.NotEmpty(t, cl.Metrics().Waits)
				injected.Remove()
				time.Sleep(5 * time.Minute)
				l.once(t, 3)
				require.ErrorIs(t, stop(), context.Canceled)
			})
		})
	}
}
