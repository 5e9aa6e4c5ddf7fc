package consumer_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// sendSteadily writes so many numbered records to a topic in each second. Each has a key of its own.
func sendSteadily(t *testing.T, cl *client.Client, topic string, perSecond, seconds int) {
	p, err := producer.New(cl)
	require.NoError(t, err)
	for i := range perSecond * seconds {
		value := fmt.Append(nil, i)
		require.NoError(t, p.Submit(t.Context(), producer.Record{Topic: topic, Key: value, Value: value}, nil))
		if i%perSecond == perSecond-1 {
			time.Sleep(time.Second)
		}
	}
	require.NoError(t, p.Close())
}

func oneInTwelve(r consumer.Record) bool {
	n, _ := strconv.Atoi(string(r.Value))
	return n%12 == 3
}

// failing returns a handler that fails for some records, and counts the others.
func (l *tally) failing(fails func(consumer.Record) bool) consumer.Handler {
	return func(ctx context.Context, r consumer.Record) error {
		if fails(r) {
			return errWrite
		}
		return l.handle(ctx, r)
	}
}

// inBatches runs a handler for each record of a batch, and names the records that fail.
func inBatches(handle consumer.Handler) func(context.Context, []consumer.Record) error {
	return func(ctx context.Context, batch []consumer.Record) error {
		errs := consumer.BatchErrors{}
		for i, r := range batch {
			if err := handle(ctx, r); err != nil {
				errs[i] = err
			}
		}
		return errs
	}
}

func TestAnOutageOfFiveMinutesMakesFewDeadLetters(t *testing.T) {
	for name, c := range map[string]struct {
		opt     consumer.RunOption
		batches bool
		healthy bool // a second topic succeeds meanwhile
	}{
		"Run":             {},
		"RunBatches":      {batches: true},
		"RetryTopic":      {opt: consumer.RetryTopic("retry", 30*time.Second)},
		"SetAside":        {opt: consumer.SetAside(1 << 20)},
		"a healthy topic": {healthy: true},
	} {
		t.Run(name, func(t *testing.T) {
			if name != "Run" {
				wiretest.LongTest(t)
			}
			withFleet(t, 3, func(t *testing.T, fl *fleet) {
				var l tally
				down := time.Now().Add(10 * time.Second)
				handle := func(ctx context.Context, r consumer.Record) error {
					if r.Topic != "orders" {
						return nil
					}
					if since := time.Since(down); since >= 0 && since < 5*time.Minute {
						return errWrite
					}
					return l.handle(ctx, r)
				}
				member := fl.member(quiet, consumer.Topics("orders", "refunds"))
				if c.batches {
					batching(t, member, inBatches(handle), consumer.DeadLetter("dead"))
				} else {
					running(t, member, handle, consumer.DeadLetter("dead"), c.opt)
				}
				var second sync.WaitGroup
				if c.healthy {
					second.Go(func() { sendSteadily(t, fl.cl, "refunds", 30, 310) })
				}
				sendSteadily(t, fl.cl, "orders", 30, 310)
				second.Wait()
				time.Sleep(2 * time.Minute)

				dead := len(fl.all("dead"))
				require.InDelta(t, 45, dead, 5)
				l.once(t, 9300-dead)
			}, fakebroker.Topic("dead", 1), fakebroker.Topic("refunds", 1), fakebroker.Topic("retry", 1))
		})
	}
}

func TestTheSuccessesBeforeAnOutageDoNotKeepTheBreakerClosed(t *testing.T) {
	for _, batches := range []bool{false, true} {
		withFleet(t, 3, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 9000)
			var l tally
			handle := l.failing(func(r consumer.Record) bool { return string(r.Value) == "0" || l.len() >= 2250 })
			if batches {
				batching(t, fl.member(quiet), inBatches(handle), consumer.DeadLetter("dead"), consumer.Concurrency(4))
			} else {
				running(t, fl.member(quiet), handle, consumer.DeadLetter("dead"))
			}
			time.Sleep(80 * time.Second)
			require.InDelta(t, 10, len(fl.all("dead")), 1, "batches: %v", batches)
		}, fakebroker.Topic("dead", 1))
	}
}

// asAWhole returns a handler that fails a batch if one of its records fails, and does not say which.
func (l *tally) asAWhole(fails func(consumer.Record) bool) func(context.Context, []consumer.Record) error {
	return func(ctx context.Context, batch []consumer.Record) error {
		if slices.ContainsFunc(batch, fails) {
			return errWrite
		}
		for _, r := range batch {
			l.add(r)
		}
		return nil
	}
}

// One record is bad. The others of its batch fail with it, while later records succeed. Then the outage begins.
func TestAnOutageAfterABadRecordOfABatchMakesFewDeadLetters(t *testing.T) {
	for name, c := range map[string]struct {
		opts    []consumer.RunOption
		beginAt int // the outage begins after so many successes
	}{
		"before the split": {[]consumer.RunOption{consumer.Concurrency(2)}, 4000},
		"with RetryTopic": {[]consumer.RunOption{consumer.Concurrency(2), consumer.Attempts(10),
			consumer.RetryTopic("retry", time.Second)}, 4000},
		"during the split": {nil, 1000},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				sendSteadily(t, fl.cl, "orders", 6000, 1)
				var l tally
				handle := l.asAWhole(func(r consumer.Record) bool { return r.Offset == 1500 || l.len() >= c.beginAt })
				batching(t, fl.member(quiet), handle, append(c.opts, consumer.BatchRecords(2000), consumer.DeadLetter("dead"))...)
				time.Sleep(70 * time.Second)
				require.InDelta(t, 15, len(fl.all("dead")), 5)
			}, fakebroker.Topic("dead", 1), fakebroker.Topic("retry", 1))
		})
	}
}

func TestTheGoodPartsOfABatchKeepTheBreakerClosed(t *testing.T) {
	wiretest.LongTest(t)
	for name, opts := range map[string][]consumer.RunOption{
		"in order":     nil,
		"Concurrency":  {consumer.Concurrency(4)},
		"PerPartition": {consumer.PerPartition()},
		"RetryTopic":   {consumer.RetryTopic("retry", time.Second)},
	} {
		for _, partitions := range []int{1, 3} {
			t.Run(fmt.Sprint(name, " ", partitions), func(t *testing.T) {
				withFleet(t, partitions, func(t *testing.T, fl *fleet) {
					sendSteadily(t, fl.cl, "orders", 1800, 1)
					var l tally
					batching(t, fl.member(quiet), l.asAWhole(oneInTwelve),
						append(opts, consumer.BatchRecords(2000), consumer.DeadLetter("dead"))...)
					time.Sleep(100 * time.Second)
					l.once(t, 1650)
					require.Len(t, fl.all("dead"), 150)
				}, fakebroker.Topic("dead", 1), fakebroker.Topic("retry", 1))
			})
		}
	}
}

// The jitter of the backoff lets two runs differ. So the test counts attempts: a bad record that gets no more than its
// ten delays nothing more than it does without a limit.
func TestOneBadRecordInTwelveGetsNoFurtherAttempt(t *testing.T) {
	for name, send := range map[string]func(*testing.T, *fleet){
		"steady":  func(t *testing.T, fl *fleet) { sendSteadily(t, fl.cl, "orders", 30, 120) },
		"backlog": func(t *testing.T, fl *fleet) { sendSteadily(t, fl.cl, "orders", 3600, 1) },
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 2, func(t *testing.T, fl *fleet) {
				var l tally
				running(t, fl.member(quiet), l.failing(oneInTwelve), consumer.DeadLetter("dead"))
				send(t, fl)
				require.NoError(t, fl.k.AwaitCommitted(within(t, 3*time.Minute), "g", "orders"))
				l.once(t, 3300)
				dead := fl.all("dead")
				require.Len(t, dead, 300)
				for _, r := range dead {
					require.Equal(t, "10", string(r.Headers.Get(consumer.HeaderDeadCount)), "record %s", r.Value)
				}
			}, fakebroker.Topic("dead", 1))
		})
	}
}

func TestRetriesThatArriveTogetherDoNotOpenTheBreaker(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 2400)
		var l tally
		running(t, fl.member(quiet), l.failing(func(r consumer.Record) bool {
			time.Sleep(3 * time.Millisecond)
			return oneInTwelve(r)
		}), consumer.DeadLetter("dead"), consumer.RetryTopic("retry", time.Second), consumer.RetryTopic("later", 10*time.Second))
		time.Sleep(20 * time.Second)
		l.once(t, 2200)
		require.Len(t, fl.all("dead"), 200, "although nothing has succeeded since their first retry")
	}, fakebroker.Topic("dead", 1), fakebroker.Topic("retry", 1), fakebroker.Topic("later", 1))
}

func TestTheNextRunOfAJobGivesUpTenOfItsRetriesAMinute(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		job := func(handle consumer.Handler) {
			c := fl.member(quiet, func(c *consumer.Config) { c.UntilEnd = true })
			err := c.Run(within(t, 10*time.Minute), handle, consumer.DeadLetter("dead"), consumer.RetryTopic("retry", time.Minute))
			require.NoError(t, err)
			require.NoError(t, c.Close())
		}
		write(t, fl.cl, "orders", 0, 100)
		job(failAll)
		time.Sleep(time.Hour)

		write(t, fl.cl, "orders", 100, 1200)
		var l tally
		began := time.Now()
		job(l.failing(func(r consumer.Record) bool {
			n, _ := strconv.Atoi(string(r.Value))
			if n < 100 {
				time.Sleep(time.Second) // the new records are done before the first failure
			}
			return n < 100
		}))
		l.once(t, 1200)
		require.Len(t, fl.all("dead"), 100)
		require.InDelta(t, 8, time.Since(began).Minutes(), 1.5, "it cannot tell them from an outage")
	}, fakebroker.Topic("dead", 1), fakebroker.Topic("retry", 1))
}

func TestTheBadRecordsOfAQuietTopicBecomeDeadLetters(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 25)
		running(t, fl.member(quiet), failAll, consumer.Attempts(1), consumer.DeadLetter("dead"))
		time.Sleep(30 * time.Second)
		require.Len(t, fl.all("dead"), 20)
		time.Sleep(time.Minute)
		require.Len(t, fl.all("dead"), 25)
	}, fakebroker.Topic("dead", 1))
}

// The broker delivers only 2,000 records from the first unfinished one on. When those are done, no other can succeed.
func TestBadJobsDoNotStopAQueueWithADeadLetterTopic(t *testing.T) {
	for name, c := range map[string]struct {
		bad     func(consumer.Record) bool
		timeout time.Duration
		members int
		good    int
	}{
		"one in twelve":                 {oneInTwelve, 0, 1, 5500},
		"one in twelve, five members":   {oneInTwelve, 0, 5, 5500},
		"one that fails after the rest": {func(r consumer.Record) bool { return r.Offset == 3 }, 5 * time.Second, 3, 5999},
	} {
		t.Run(name, func(t *testing.T) {
			share(t, 6000, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
				var l tally
				for range c.members {
					running(t, sharer(t, cl), l.failing(func(r consumer.Record) bool {
						time.Sleep(time.Millisecond)
						if c.bad(r) {
							time.Sleep(c.timeout)
						}
						return c.bad(r)
					}), consumer.DeadLetter("dead"))
				}
				time.Sleep(time.Minute)
				l.once(t, c.good)
			})
		})
	}
}

func TestTheDeadLetterTopicOfAShareGroupGetsTenJobsAMinute(t *testing.T) {
	share(t, 100, func(t *testing.T, k *fakebroker.Cluster, cl *client.Client) {
		giveDeadLetterTopic(t, cl)
		running(t, sharer(t, cl), failAll)
		time.Sleep(100 * time.Second)
		require.EqualValues(t, 20, cl.Metrics().DeadLetters)
	})
}

func giveDeadLetterTopic(t *testing.T, cl *client.Client) {
	t.Helper()
	_, err := admin.New(cl).CreateTopics(t.Context(), admin.NewTopic{Name: "dlq.orders", Partitions: 1,
		Configs: map[string]string{"errors.deadletterqueue.group.enable": "true"}})
	require.NoError(t, err)
	configure(t, cl, "errors.deadletterqueue.topic.name", "dlq.orders")
}

// The owner of the retry topic gets the failures of all members, and sees only its own successes.
func TestTheRetriesOfOtherMembersDoNotOpenTheBreaker(t *testing.T) {
	wiretest.LongTest(t)
	withFleet(t, 6, func(t *testing.T, fl *fleet) {
		w := &picky{isBad: oneIn(17)}
		for range 3 {
			running(t, fl.member(quiet), w.handle, toDeadTopic, consumer.RetryTopic("retry", time.Minute))
		}
		time.Sleep(30 * time.Second)
		tr := fl.steadyLoad(51, 0)
		tr.flow(3*time.Minute, nil)
		time.Sleep(70 * time.Second)
		require.Equal(t, tr.sent/17, len(fl.all("dead")))
	}, withDeadTopic, fakebroker.Topic("retry", 1))
}

// A member has seen both topics fail and succeed. Then it loses one of them, and may keep the retries of that one.
func TestAnOldSuccessDoesNotKeepTheBreakerOfRetriesClosed(t *testing.T) {
	wiretest.LongTest(t)
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		down := time.Now().Add(3 * time.Minute)
		handle := func(ctx context.Context, r consumer.Record) error {
			if time.Now().After(down) || (r.Offset == 0 && consumer.Attempt(ctx) == 1) {
				return errWrite
			}
			return nil
		}
		join := func() {
			running(t, fl.member(quiet, consumer.Topics("orders", "refunds"), consumer.Assignors("cooperative-sticky")), handle,
				toDeadTopic, consumer.RetryTopic("retry", 10*time.Second))
		}
		var senders sync.WaitGroup
		for _, topic := range []string{"orders", "refunds"} {
			senders.Go(func() { sendSteadily(t, fl.cl, topic, 10, 290) })
		}
		join()
		time.Sleep(time.Minute)
		join()
		senders.Wait()
		require.LessOrEqual(t, len(fl.all("dead")), 2*(10+20), "two members have ten to open a breaker, and ten a minute")
	}, withDeadTopic, fakebroker.Topic("retry", 2), fakebroker.Topic("refunds", 1))
}
