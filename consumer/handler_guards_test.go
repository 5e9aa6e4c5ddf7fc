package consumer_test

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

func explode(context.Context) error { panic(consumer.Permanent(errors.New("boom"))) }

func TestPanicsAndTimeoutsArePlainErrors(t *testing.T) {
	for text, fail := range map[string]func(context.Context) error{
		"consumer_test.explode: ":           explode,
		"longer than its HandlerTimeout of": callOf(time.Hour),
		"after the HandlerTimeout of 100ms": func(ctx context.Context) error {
			<-ctx.Done()
			return ctx.Err()
		},
	} {
		for _, batches := range []bool{false, true} {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 5)
				c := fl.member(consumer.HandlerTimeout(100*time.Millisecond), consumer.RecoverPanics())
				opts := []consumer.RunOption{consumer.Attempts(2), consumer.DeadLetter("dead"), consumer.DeadLettersPerMinute(2)}
				if batches {
					batching(t, c, func(ctx context.Context, _ []consumer.Record) error { return fail(ctx) }, opts...)
				} else {
					running(t, c, func(ctx context.Context, _ consumer.Record) error { return fail(ctx) }, opts...)
				}

				time.Sleep(50 * time.Second)
				dead := fl.all("dead")
				require.Len(t, dead, 2, "the limit counts them")
				message := dead[0].Headers.Get("__dlq.errors.message")
				require.Contains(t, string(message), text)
			}, fakebroker.Topic("dead", 1))
		}
	}
}

func TestAPanicIsLoggedWithItsStackAndMiddlewareSeesIt(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		var log wiretest.Log
		cl, err := client.New(client.Cluster(fl.k), client.Logger(slog.New(slog.NewTextHandler(&log, nil))))
		require.NoError(t, err)
		defer cl.Close()
		var seen error
		c, err := consumer.New(cl, consumer.Topics("orders"), consumer.RecoverPanics(), consumer.Use(func(next consumer.Handler) consumer.Handler {
			return func(ctx context.Context, r consumer.Record) error {
				seen = next(ctx, r)
				var counts map[string]int
				counts[r.Topic]++ //lint:ignore SA5000 the middleware panics too
				return seen
			}
		}))
		require.NoError(t, err)

		err = c.Wrap(func(ctx context.Context, _ consumer.Record) error { return explode(ctx) })(t.Context(), consumer.Record{Offset: 17})
		require.ErrorContains(t, seen, "boom")
		require.ErrorContains(t, err, "assignment to entry in nil map")
		lines := log.Lines("a handler has panicked")
		require.Len(t, lines, 2, "one for each place")
		require.Regexp(t, `in=\S+consumer_test.explode .*offset=17 .*stack=.*handler_guards_test.go:\d+`, lines[0])
	})
}

func TestHandlerTimeoutKeepsTheHandlersVerdict(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		late := func(result error) error {
			return fl.member(consumer.HandlerTimeout(time.Second)).Wrap(func(ctx context.Context, _ consumer.Record) error {
				<-ctx.Done()
				return result
			})(t.Context(), consumer.Record{})
		}
		require.NoError(t, late(nil))
		require.True(t, consumer.IsUnavailable(late(consumer.Unavailable(errWrite))))
		require.Equal(t, consumer.BatchErrors{}, late(consumer.BatchErrors{}))

		_, err := consumer.New(fl.cl, consumer.Topics("orders"), consumer.HandlerTimeout(-1))
		require.ErrorContains(t, err, "HandlerTimeout")
	})
}

func TestLiveFailsForOneCallThatIgnoresItsTimeout(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeKeys(10, ownKeys)
		c := fl.member(consumer.HandlerTimeout(10 * time.Second))
		released := make(chan struct{})
		running(t, c, func(_ context.Context, r consumer.Record) error {
			if r.Offset == 3 {
				<-released
			}
			return nil
		})
		time.Sleep(69 * time.Second)
		assert.NoError(t, c.Client().Live())
		time.Sleep(5 * time.Second)
		assert.ErrorContains(t, c.Client().Live(), "group g hangs: the call for orders-0 offset 3 has run for")

		close(released)
		time.Sleep(time.Second)
		require.NoError(t, c.Client().Live())
	})
}

func TestLiveTakesItsLimitFromMaxPollInterval(t *testing.T) {
	for _, limit := range []time.Duration{time.Minute, 20 * time.Minute} {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			write(t, fl.cl, "orders", 0, 2)
			c := fl.member(consumer.MaxPollInterval(limit), consumer.HeartbeatInterval(3*time.Second), consumer.MaxWait(10*time.Second))
			for range c.Records(t.Context()) {
				time.Sleep(limit - 10*time.Second)
				require.NoError(t, c.Client().Live())
				time.Sleep(25 * time.Second)
				require.ErrorContains(t, c.Client().Live(), "MaxPollInterval is "+limit.String())
				break
			}
			_ = c.Close() // it has left its group
			require.NoError(t, c.Client().Live())
		})
	}
}

func TestLivePassesForACallWithinItsTimeout(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 2)
		c := fl.member(consumer.MaxPollInterval(time.Minute), consumer.HandlerTimeout(5*time.Minute), consumer.StallPolicy(consumer.StallWarn))
		running(t, c, func(ctx context.Context, _ consumer.Record) error { return callOf(3 * time.Minute)(ctx) })
		time.Sleep(170 * time.Second)
		require.NoError(t, c.Client().Live())
	})
}

func TestLivePassesBetweenTwoPollsWithoutAGroupDuringAnOutage(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		defer fl.k.Net().Heal()
		write(t, fl.cl, "orders", 0, 50)
		c, err := consumer.New(fl.cl, consumer.Topics("orders"), consumer.From(consumer.Earliest))
		require.NoError(t, err)
		defer c.Close()
		fl.poll(c, 1)
		time.Sleep(7 * time.Minute)

		fl.k.Net().Split(fakebroker.Clients)
		time.Sleep(3 * time.Minute)
		require.False(t, c.Health().OK)
		require.NoError(t, fl.cl.Live())
	})
}

func TestLivePassesThroughOutages(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 2)
		c := fl.member(consumer.MaxPollInterval(time.Minute), consumer.HandlerTimeout(10*time.Second))
		var back atomic.Bool
		running(t, c, func(ctx context.Context, _ consumer.Record) error {
			if back.Load() {
				return nil
			}
			return consumer.Unavailable(callOf(time.Hour)(ctx))
		})
		time.Sleep(3 * time.Minute)
		require.NoError(t, c.Client().Live())
		require.NoError(t, c.Client().Ready(t.Context()))

		fl.k.Net().Split(fakebroker.Clients)
		time.Sleep(3 * time.Minute)
		require.NoError(t, c.Client().Live())
		require.ErrorContains(t, c.Client().Ready(within(t, time.Second)), "kafka is not ready: ")

		fl.k.Net().Heal()
		back.Store(true)
		fl.awaitOrders()
	})
}

func TestTheContextOfHandlerTimeoutEndsLikeAnyOtherWheneverItIsFirstUsed(t *testing.T) {
	type key struct{}
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		c := fl.member(consumer.HandlerTimeout(time.Second))
		call := func(parent context.Context, f func(context.Context)) {
			handle := c.Wrap(func(ctx context.Context, _ consumer.Record) error { f(ctx); return nil })
			require.NoError(t, handle(context.WithValue(parent, key{}, 1), consumer.Record{}))
		}

		call(t.Context(), func(ctx context.Context) {
			deadline, _ := ctx.Deadline()
			require.Equal(t, time.Second, time.Until(deadline))
			require.Equal(t, 1, ctx.Value(key{}))
			time.Sleep(300 * time.Millisecond)
			child, cancel := context.WithCancel(ctx)
			defer cancel()
			<-child.Done()
			require.Zero(t, time.Until(deadline))
			require.ErrorContains(t, context.Cause(child), "HandlerTimeout of 1s")
			require.Equal(t, 1, ctx.Value(key{}))
		})
		call(t.Context(), func(ctx context.Context) {
			time.Sleep(time.Minute)
			require.Equal(t, context.DeadlineExceeded, ctx.Err())
		})

		parent, cancel := context.WithTimeoutCause(t.Context(), time.Millisecond, errWrite)
		defer cancel()
		call(parent, func(ctx context.Context) {
			deadline, _ := ctx.Deadline()
			require.Equal(t, time.Millisecond, time.Until(deadline))
			time.Sleep(time.Minute)
			require.Equal(t, errWrite, context.Cause(ctx))
		})

		for _, use := range []func(context.Context){func(context.Context) {}, func(ctx context.Context) { ctx.Done() }} {
			var kept context.Context
			call(t.Context(), func(ctx context.Context) { use(ctx); kept = ctx })
			time.Sleep(time.Minute)
			<-kept.Done()
			require.Equal(t, context.Canceled, context.Cause(kept))
			require.Equal(t, 1, kept.Value(key{}))
		}
	})
}
