package consumer_test

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const firstOffsetHeader = "__share.first.offset"

func unavailable(context.Context, consumer.Record) error { return consumer.Unavailable(errWrite) }

// waysToStop read a queue without finishing a job. The caller then closes the client.
var waysToStop = map[string]func(t *testing.T, c *consumer.Consumer){
	"Run, Unavailable": func(t *testing.T, c *consumer.Consumer) {
		_ = c.Run(within(t, 10*time.Second), unavailable, tenAMinute)
	},
	"Run, Busy": func(t *testing.T, c *consumer.Consumer) {
		_ = c.Run(within(t, 20*time.Second), func(context.Context, consumer.Record) error { return consumer.Busy(errWrite) }, tenAMinute)
	},
	"Run, closed in a call": func(t *testing.T, c *consumer.Consumer) {
		running(t, c, func(ctx context.Context, _ consumer.Record) error {
			<-ctx.Done()
			return ctx.Err()
		}, consumer.GracePeriod(time.Second), tenAMinute)
		time.Sleep(10 * time.Second)
	},
	"Run, closed much later": func(t *testing.T, c *consumer.Consumer) {
		_ = c.Run(within(t, 10*time.Second), unavailable, tenAMinute)
		time.Sleep(2 * time.Minute)
	},
	"Records": func(t *testing.T, c *consumer.Consumer) {
		for range c.Records(within(t, 10*time.Second)) {
			break
		}
	},
	"Deliveries": func(t *testing.T, c *consumer.Consumer) {
		for range c.Deliveries(within(t, 10*time.Second)) {
		}
	},
	"Deliveries, released at the stop": func(t *testing.T, c *consumer.Consumer) { // as the manual's pool does
		ctx := within(t, 10*time.Second)
		var workers sync.WaitGroup
		for d, err := range c.Deliveries(ctx) {
			if err == nil {
				workers.Go(func() {
					defer d.Release()
					<-ctx.Done()
				})
			}
		}
		workers.Wait()
		time.Sleep(time.Minute) // the program has other things to stop first
	},
	"PollDeliveries": func(t *testing.T, c *consumer.Consumer) { _, _ = c.PollDeliveries(within(t, 10*time.Second), 5) },
}

func TestDeploysDropNoJob(t *testing.T) {
	wiretest.LongTest(t)
	for name, read := range waysToStop {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 2, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 30)
				for range 12 {
					cl, log := logging(t, fl.k, slog.LevelWarn)
					read(t, sharer(t, cl))
					_ = cl.Close() // it reports a handler that it has canceled
					require.Zero(t, cl.Metrics().DeadLetters, log.String())
				}
				var l tally
				running(t, sharer(t, fl.cl), l.handle, tenAMinute)
				time.Sleep(time.Minute)
				l.once(t, 30)
				require.Greater(t, len(fl.all("orders")), 30, "some were written back")
			})
		})
	}
}

// The ctx of each call has ended when the record is released, but the program does not stop.
func TestAJobThatEachPollReleasesIsGivenUp(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 1)
		c, deliveries := sharer(t, fl.cl), 0
		for range 60 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			list, _ := c.PollDeliveries(ctx, 1)
			cancel()
			for _, d := range list {
				deliveries++
				d.Release()
			}
		}
		require.EqualValues(t, 1, fl.cl.Metrics().DeadLetters)
		require.NoError(t, c.Close())
		require.Equal(t, 5, deliveries)
		require.Len(t, fl.all("orders"), 1, "nothing is written back")
	})
}

func TestRollingDeploysInAnOutageDropNoJob(t *testing.T) {
	for _, mark := range []func(error) error{consumer.Unavailable, consumer.Busy} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 30)
			var l tally
			up := time.Now().Add(200 * time.Second)
			var pods sync.WaitGroup
			for range 20 { // three run at a time
				c := sharer(t, fl.cl)
				pods.Go(func() {
					_ = c.Run(within(t, 30*time.Second), func(ctx context.Context, r consumer.Record) error {
						if time.Now().Before(up) {
							return mark(errWrite)
						}
						return l.handle(ctx, r)
					}, tenAMinute)
					_ = c.Close()
				})
				time.Sleep(10 * time.Second)
			}
			running(t, sharer(t, fl.cl), l.handle, tenAMinute)
			pods.Wait()
			time.Sleep(time.Minute)
			l.once(t, 30)
		})
	}
}

// stopTwice uses up both deliveries of each job of a group whose limit is two.
func stopTwice(t *testing.T, cl *client.Client, opts ...consumer.Option) {
	for range 2 {
		c := sharer(t, cl, opts...)
		_ = c.Run(within(t, 10*time.Second), func(ctx context.Context, r consumer.Record) error {
			clear(r.Headers)
			return unavailable(ctx, r)
		}, tenAMinute)
		require.NoError(t, c.Close())
	}
}

func TestAJobIsWrittenBackAsItWasWithItsFirstOffset(t *testing.T) {
	withFleet(t, 3, func(t *testing.T, fl *fleet) {
		configure(t, fl.cl, "share.delivery.count.limit", "2")
		configure(t, fl.cl, "share.auto.offset.reset", "earliest")
		job := producer.Record{Topic: "orders", Key: []byte("k"), Value: []byte("v"), Timestamp: time.Now().Add(-time.Hour),
			Headers: producer.Headers{{Key: "trace", Value: []byte("t")}}}
		fl.put(job.To(2))
		decrypt := func(c *consumer.Config) {
			c.Interceptors = append(c.Interceptors, func(r *consumer.Record) { r.Value = []byte("secret") })
		}
		stopTwice(t, fl.cl, decrypt)
		stopTwice(t, fl.cl, decrypt)

		all := fl.all("orders")
		require.Greater(t, len(all), 2, "a copy was written back too")
		for _, r := range all[1:] {
			require.EqualValues(t, 2, r.Partition)
			require.Equal(t, []string{"k", "v"}, []string{string(r.Key), string(r.Value)})
			require.True(t, job.Timestamp.Equal(r.Timestamp))
			require.Equal(t, append(job.Headers, producer.Header{Key: firstOffsetHeader, Value: []byte("0")}), r.Headers)
		}
		require.Zero(t, fl.cl.Metrics().DeadLetters)
	})
}

func TestWhichJobsAreNotWrittenBack(t *testing.T) {
	jobs := []producer.Record{row("a", "1"), row("b", "2"), row("c", "3")}
	for name, c := range map[string]struct {
		prepare func(*testing.T, *fleet)
		reason  string // of each drop; empty if none is dropped
	}{
		"a dead-letter topic": {prepare: func(t *testing.T, fl *fleet) {
			giveDeadLetterTopic(t, fl.cl)
			fl.put(jobs...)
		}},
		"a compacted topic": {func(t *testing.T, fl *fleet) {
			_, err := fl.admin().AlterConfigs(t.Context(),
				admin.ConfigChange{Resource: admin.TopicConfigs("orders"), Name: "cleanup.policy", Value: "compact,delete"})
			require.NoError(t, err)
			fl.put(jobs...)
		}, "the topic is compacted"},
		"a transaction that may be aborted": {func(t *testing.T, fl *fleet) {
			configure(t, fl.cl, "share.isolation.level", "read_uncommitted")
			require.NoError(t, fl.begin("shop", jobs...).Commit(t.Context()))
		}, "its transaction"},
		"no right to write": {func(_ *testing.T, fl *fleet) {
			fl.put(jobs...)
			fl.k.Inject(fault.Produce().Topic("orders").Error(errcode.TopicAuthorizationFailed))
		}, "TOPIC_AUTHORIZATION_FAILED"},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				configure(t, fl.cl, "share.delivery.count.limit", "2")
				c.prepare(t, fl)
				cl, log := logging(t, fl.k, slog.LevelWarn)
				defer cl.Close()
				stopTwice(t, cl)
				require.Len(t, fl.all("orders"), len(jobs))
				require.EqualValues(t, len(jobs), cl.Metrics().DeadLetters)
				if c.reason == "" {
					require.Empty(t, log.Lines("drops a record"))
					require.Len(t, fl.all("dlq.orders"), len(jobs))
					return
				}
				for _, offset := range []string{"offset=0", "offset=1", "offset=2"} {
					require.Len(t, log.Lines("drops a record", offset, c.reason), 1)
				}
			})
		})
	}
}

func TestDeploysDropNoCommittedJobOfATransaction(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		configure(t, fl.cl, "share.delivery.count.limit", "2")
		require.NoError(t, fl.begin("shop", row("a", "aborted")).Abort(t.Context()))
		require.NoError(t, fl.begin("shop", row("b", "1"), row("c", "2")).Commit(t.Context()))
		stopTwice(t, fl.cl)
		require.Zero(t, fl.cl.Metrics().DeadLetters)
		require.ElementsMatch(t, []string{"1", "2"}, drained(t, sharer(t, fl.cl)))
	})
}

// A copy is not transactional, so it would turn an aborted job into a committed one.
func TestAnAbortedJobIsNotWrittenBackAfterAChangeOfTheIsolation(t *testing.T) {
	for _, levels := range [][2]string{{"read_uncommitted", "read_committed"}, {"read_committed", "read_uncommitted"}} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			configure(t, fl.cl, "share.delivery.count.limit", "2")
			configure(t, fl.cl, "share.isolation.level", levels[0])
			c := sharer(t, fl.cl)
			ctx, deliveries := within(t, time.Minute), 0
			_, _ = c.PollDeliveries(within(t, 10*time.Second), 1)
			if levels[0] == "read_committed" {
				configure(t, fl.cl, "share.isolation.level", levels[1])
			}
			require.NoError(t, fl.begin("shop", row("a", "aborted")).Abort(t.Context()))
			for d, err := range c.Deliveries(ctx) {
				require.NoError(t, err)
				deliveries++
				if d.Count == 2 {
					break
				}
				d.Release()
			}
			configure(t, fl.cl, "share.isolation.level", levels[1])
			require.NoError(t, c.Close())
			require.Equal(t, 2, deliveries)
			require.Empty(t, drained(t, fl.member(quiet)), levels)
		})
	}
}
