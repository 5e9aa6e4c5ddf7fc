package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// quiet makes long waits cheap to simulate.
var quiet = func(c *consumer.Config) {
	c.MaxWait, c.Group.HeartbeatInterval = 10*time.Second, 3*time.Second
}

// tries notes the calls of a handler.
type tries struct {
	mu       sync.Mutex
	at       []time.Time
	attempts []int
	records  []consumer.Record
}

func (x *tries) add(ctx context.Context, r consumer.Record) int {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.at, x.attempts, x.records = append(x.at, time.Now()), append(x.attempts, consumer.Attempt(ctx)), append(x.records, r)
	return len(x.at)
}

// waited checks the times between the calls: never less than wanted, and at most a second more.
func (x *tries) waited(t *testing.T, want ...time.Duration) {
	t.Helper()
	x.mu.Lock()
	defer x.mu.Unlock()
	require.Len(t, x.at, len(want)+1)
	for i, d := range want {
		require.WithinRange(t, x.at[i+1], x.at[i].Add(d), x.at[i].Add(d+time.Second), "wait %d", i+1)
	}
}

func TestARetryAfterTenMinutesHoldsNothingBack(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 5000)
		var l tally
		var first tries
		handle := func(ctx context.Context, r consumer.Record) error {
			if string(r.Value) == "0" && first.add(ctx, r) == 1 {
				return errWrite
			}
			l.add(r)
			return nil
		}
		retry := consumer.RetryTopic("retry", 10*time.Minute)
		a := fl.member(quiet)
		stop := running(t, a, handle, retry)
		// A partition that starts after the first fetch was sent waits for its end, which takes MaxWait.
		require.NoError(t, fl.k.AwaitCommitted(within(t, 20*time.Second), "g", "orders"))
		l.once(t, 4999)

		time.Sleep(6 * time.Minute) // longer than max.poll.interval.ms
		require.Empty(t, a.Client().Health(t.Context()).Problems)
		b := fl.member(quiet)
		running(t, b, handle, retry)
		time.Sleep(5 * time.Second)
		require.Len(t, b.Partitions(), 1)
		for _, id := range []string{"g", "g-retry"} {
			g, err := fl.k.Group(t.Context(), id)
			require.NoError(t, err)
			require.Equal(t, "Stable", fmt.Sprint(g.State))
			require.Len(t, g.Members, 2)
		}
		began := time.Now()
		require.NoError(t, a.Close())
		require.Less(t, time.Since(began), time.Second)
		require.ErrorIs(t, stop(), consumer.ErrClosed)

		require.NoError(t, fl.k.AwaitCommitted(within(t, 5*time.Minute), "g-retry", "retry"))
		l.once(t, 5000)
		first.waited(t, 10*time.Minute)
	}, fakebroker.Topic("retry", 2))
}

func TestARecordGoesThroughEachRetryTopicAndStaysItself(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		p, err := producer.New(fl.cl)
		require.NoError(t, err)
		own := consumer.Headers{{Key: consumer.HeaderDeadTopic, Value: []byte("upstream")}, {Key: "trace", Value: []byte("7")}}
		_, err = p.Send(t.Context(), producer.Record{Topic: "orders", Key: []byte("k"), Headers: own, Timestamp: time.Now().Add(-time.Hour)}.To(1))
		require.NoError(t, err)
		var x tries
		running(t, fl.member(quiet), func(ctx context.Context, r consumer.Record) error { return fmt.Errorf("call %d", x.add(ctx, r)) },
			consumer.Attempts(2), consumer.RetryBackoff(0), consumer.RetryTopic("short", 10*time.Second), consumer.RetryTopic("short", 10*time.Second),
			consumer.RetryTopic("long", time.Minute), consumer.DeadLetter("dead"))
		require.NoError(t, fl.k.AwaitRecords(within(t, time.Hour), "dead", 0, 1))
		x.waited(t, 0, 10*time.Second, 10*time.Second, time.Minute)
		require.Equal(t, []int{1, 2, 3, 4, 5}, x.attempts)
		describe := func(r consumer.Record) string {
			return fmt.Sprint(r.TopicPartition(), r.Offset, r.Timestamp, r.Key, r.Value == nil, r.Headers)
		}
		for _, r := range x.records {
			require.Equal(t, describe(x.records[0]), describe(r))
		}
		headers := func(r consumer.Record) (text string) {
			for _, h := range r.Headers[len(own):] {
				text += fmt.Sprintf("%s=%s ", h.Key[len("__dlq.errors."):], h.Value)
			}
			return text
		}
		from, then := "topic=orders partition=1 offset=0 group=g ", x.records[0].Timestamp.UnixMilli()
		require.Equal(t, from+fmt.Sprintf("delivery.count=5 message=call 5 timestamp=%d ", then), headers(fl.all("dead")[0]))
		require.Equal(t, from+fmt.Sprintf("delivery.count=4 message=call 4 timestamp=%d retry.at=%d retry.count=3 ",
			then, x.at[4].UnixMilli()), headers(fl.all("long")[0]))
	}, fakebroker.Topic("short", 1), fakebroker.Topic("long", 1), fakebroker.Topic("dead", 1))
}

func TestRetryAfterSetsTheDelay(t *testing.T) {
	for name, opts := range map[string][]consumer.RunOption{
		"in place":        nil,
		"in retry topics": {consumer.Attempts(3), consumer.RetryTopic("retry", time.Minute), consumer.RetryTopic("retry", time.Minute)},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 1)
				delays := []time.Duration{3 * time.Second, 20 * time.Second, 150 * time.Second}
				var x tries
				running(t, fl.member(quiet), func(ctx context.Context, r consumer.Record) error {
					if n := x.add(ctx, r); n <= len(delays) {
						return fmt.Errorf("charging: %w", consumer.RetryAfter(errWrite, delays[n-1]))
					}
					return nil
				}, opts...)
				time.Sleep(180 * time.Second)
				if opts != nil { // once for 20 s, and three times for 150 s
					require.Len(t, fl.all("retry"), 4)
				}
				x.waited(t, delays...)
				require.Equal(t, []int{1, 2, 3, 4}, x.attempts)
			}, fakebroker.Topic("retry", 1))
		})
	}
}

func TestALongRetryAfterHoldsNoOtherRetryBack(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 2)
		var second tries
		running(t, fl.member(quiet), func(ctx context.Context, r consumer.Record) error {
			if r.Offset == 0 {
				assert.Equal(t, 1, consumer.Attempt(ctx))
				return consumer.RetryAfter(errWrite, 24*time.Hour)
			}
			if second.add(ctx, r) == 1 {
				return errWrite
			}
			return nil
		}, consumer.Concurrency(1), consumer.RetryTopic("retry", 20*time.Second))
		time.Sleep(time.Minute)
		second.waited(t, 20*time.Second)
	}, fakebroker.Topic("retry", 1))
}

func TestRetriesCountTowardsConcurrency(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 100)
		var l tally
		var under atomic.Int64
		running(t, fl.member(), func(ctx context.Context, r consumer.Record) error {
			assert.LessOrEqual(t, under.Add(1), int64(2))
			defer under.Add(-1)
			if time.Sleep(100 * time.Millisecond); consumer.Attempt(ctx) == 1 {
				return errWrite
			}
			l.add(r)
			return nil
		}, consumer.Concurrency(2), consumer.RetryTopic("retry", time.Second))
		time.Sleep(15 * time.Second)
		l.once(t, 100)
	}, fakebroker.Topic("retry", 1))
}

func TestUntilEndTakesTheRetriesThatAreDue(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 1)
		c := fl.member(consumer.UntilEnd(), quiet)
		var x tries
		for _, calls := range []int{1, 1, 2, 2} {
			require.NoError(t, c.Run(within(t, 10*time.Second), func(ctx context.Context, r consumer.Record) error {
				if x.add(ctx, r) == 1 {
					return errWrite
				}
				return nil
			}, consumer.RetryTopic("retry", time.Minute)))
			require.Len(t, x.at, calls)
			time.Sleep(40 * time.Second)
		}
	}, fakebroker.Topic("retry", 1))
}

func TestRunEndsWhenRetriesCannotGoOnAndLosesNothing(t *testing.T) {
	for name, of := range map[string]struct {
		fault fault.Rule
		want  string
	}{
		"the last attempt fails":         {fault.Produce().Topic("other").Hang(), "orders-0 offset 0 failed in 2 attempts"},
		"the topic cannot be written to": {fault.Produce().Topic("retry").Error(errcode.TopicAuthorizationFailed), "writing it to retry"},
		"the second group is refused":    {fault.On(wire.KeyJoinGroup).Group("g-retry").Error(errcode.GroupAuthorizationFailed), "g-retry"},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 1)
				c, retry := fl.member(), consumer.RetryTopic("retry", time.Second)
				injected := fl.k.Inject(of.fault)
				err := c.Run(within(t, time.Minute), func(context.Context, consumer.Record) error { return errWrite }, retry)
				require.ErrorContains(t, err, of.want)
				require.NotContains(t, err.Error(), "\n", "it is said once")
				require.False(t, c.Health().OK)
				injected.Remove()
				var l tally
				running(t, c, func(_ context.Context, r consumer.Record) error { l.add(r); return nil }, retry)
				time.Sleep(10 * time.Second)
				require.Equal(t, 1, l.len())
			}, fakebroker.Topic("retry", 1))
		})
	}
}

func TestRetriesOfAnotherGroupAreSkippedWithAWarning(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 1)
		retry := consumer.RetryTopic("retry", time.Second)
		cl, log := logging(t, fl.k, slog.LevelWarn)
		defer cl.Close()
		other, err := consumer.New(cl, consumer.Group("other"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
		require.NoError(t, err)
		var l tally
		running(t, other, func(_ context.Context, r consumer.Record) error { l.add(r); return nil }, retry)
		running(t, fl.member(), func(context.Context, consumer.Record) error { return errWrite }, retry, consumer.DeadLetter("dead"))
		time.Sleep(20 * time.Second)
		l.once(t, 1)
		require.Len(t, log.Lines("records of another group"), 1)
	}, fakebroker.Topic("retry", 1), fakebroker.Topic("dead", 1))
}

func TestTheRetriesOfARenamedGroupBecomeDeadLetters(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 10)
		opts := []consumer.RunOption{consumer.RetryTopic("retry", time.Minute), consumer.DeadLetter("dead")}
		old := fl.member()
		running(t, old, failAll, opts...)
		time.Sleep(10 * time.Second)
		require.NoError(t, old.Close())

		running(t, fl.member(consumer.Group("new"), consumer.From(consumer.Latest)), nop, opts...)
		time.Sleep(20 * time.Second)
		dead := fl.all("dead")
		require.Len(t, dead, 10)
		require.Equal(t, "g", string(dead[0].Headers.Get(consumer.HeaderDeadGroup)))
	}, fakebroker.Topic("retry", 1), fakebroker.Topic("dead", 1))
}

// OTTLA_EFFORT=1000000 lets that many retries wait.
func TestWaitingRetriesTakeNoMemory(t *testing.T) {
	heap := func() int64 {
		runtime.GC()
		runtime.GC() // for pools
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	// held is what ending Run frees. The broker's log is in the same heap, and stays.
	held := func(n int) (bytes int64) {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, n)
			var calls atomic.Int64
			fail := func(ctx context.Context, batch []consumer.Record) error {
				calls.Add(int64(len(batch)))
				return consumer.RetryAfter(errWrite, time.Hour)
			}
			retry := consumer.RetryTopic("retry", time.Hour)
			require.NoError(t, fl.member(consumer.UntilEnd()).RunBatches(within(t, 50*time.Minute), fail, retry, consumer.BatchWait(0)))
			require.EqualValues(t, n, calls.Load())
			c := fl.member(quiet)
			stop := batching(t, c, fail, retry)
			time.Sleep(time.Minute)
			bytes = heap()
			require.ErrorIs(t, stop(), context.Canceled)
			bytes -= heap()
			require.EqualValues(t, n, calls.Load(), "none is early")
		}, fakebroker.Topic("retry", 1))
		return bytes
	}
	waiting := wiretest.Amount(t, 8000)
	few, many := held(1000), held(waiting)
	t.Logf("1000 waiting retries hold %d KiB, %d hold %d KiB", few>>10, waiting, many>>10)
	require.Less(t, many, few+512<<10)
}

func TestOneRecordThatHoldsAPartitionBackIsAWarning(t *testing.T) {
	for want, first := range map[string]func(context.Context) error{
		"it waits for attempt 2":       func(context.Context) error { return errors.New("no such customer") },
		"its handler has not returned": func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
	} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 300)
			cl, log := logging(t, fl.k, slog.LevelWarn)
			defer cl.Close()
			c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("orders"), consumer.From(consumer.Earliest), quiet)
			require.NoError(t, err)
			stop := running(t, c, func(ctx context.Context, r consumer.Record) error {
				if r.Offset == 0 {
					return first(ctx)
				}
				return nil
			}, consumer.RetryBackoff(10*time.Minute), consumer.Buffer(100))
			time.Sleep(2 * time.Minute)
			require.Len(t, log.Lines("one record holds a partition back", "offset 0", "the buffer is full", want), 2)
			require.Len(t, log.Lines("WARN"), 2, "one a minute")
			require.ErrorIs(t, stop(), context.Canceled)
		})
	}
}

func TestAHungHandlerOnAQuietPartitionIsAWarning(t *testing.T) {
	ways := map[string]func(context.Context, *consumer.Consumer, consumer.Handler) error{
		"Run": waysToRead["Run"], "Serve": waysToRead["Serve"], "RunBatches": runInBatches,
	}
	for name, way := range ways {
		withFleet(t, 2, func(t *testing.T, fl *fleet) {
			cl, log := logging(t, fl.k, slog.LevelWarn)
			defer cl.Close()
			c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("orders"), consumer.From(consumer.Earliest), quiet)
			require.NoError(t, err)
			ctx, cancel := context.WithCancel(t.Context())
			done := make(chan error)
			go func() {
				done <- way(ctx, c, func(ctx context.Context, r consumer.Record) error {
					if r.Partition == 1 || r.Offset > 0 {
						time.Sleep(50 * time.Second)
					}
					return nil
				})
			}()
			fl.writeTo("orders", 0, 2)
			time.Sleep(time.Minute)
			require.Len(t, log.Lines("one record holds a partition back", "its handler has not returned"), 1, name)
			fl.writeTo("orders", 1, 1)
			time.Sleep(time.Minute)
			require.Len(t, log.Lines("work waits"), 1, "%s: this handler is known to be slow", name)
			cancel()
			require.ErrorIs(t, <-done, context.Canceled)
		})
	}
}

func TestADistantRetryInPlaceDelaysNoRebalance(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 20)
		running(t, fl.member(), func(context.Context, consumer.Record) error { return consumer.RetryAfter(errWrite, 3*time.Minute) })
		time.Sleep(5 * time.Second)
		b := fl.member()
		running(t, b, nop)
		time.Sleep(5 * time.Second)
		require.Len(t, b.Partitions(), 1)
	})
}
