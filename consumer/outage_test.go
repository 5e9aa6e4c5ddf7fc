package consumer_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// status is an error as another package would write it, which cannot import consumer.
type status int

func (s status) Error() string     { return "status " + strconv.Itoa(int(s)) }
func (s status) Unavailable() bool { return s == 503 }

// api is a system that is down until some time.
type api struct {
	up      time.Time
	refused atomic.Int64
}

func downFor(d time.Duration) *api { return &api{up: time.Now().Add(d)} }

func (a *api) call() error {
	if time.Now().Before(a.up) {
		a.refused.Add(1)
		return fmt.Errorf("GET /schemas: %w", status(503))
	}
	return nil
}

// decode needs the system from the tenth record on.
func (a *api) decode(_ string, _ consumer.Headers, b []byte) (int, error) {
	n, err := strconv.Atoi(string(b))
	if n >= 10 {
		err = a.call()
	}
	return n, err
}

func TestIsUnavailableLooksAtTheWholeChain(t *testing.T) {
	down := consumer.Unavailable(errWrite)
	for err, want := range map[error]bool{
		nil: false, errWrite: false, status(404): false, status(503): true, down: true, consumer.Permanent(down): true,
		errors.Join(status(404), fmt.Errorf("x: %w", status(503))): true, &consumer.DecodeError{Err: status(503)}: true,
	} {
		require.Equal(t, want, consumer.IsUnavailable(err), "%v", err)
	}
	var marked interface{ Unavailable() bool }
	require.True(t, errors.As(down, &marked) && marked.Unavailable() && errors.Is(down, errWrite))
	require.NoError(t, errors.Join(consumer.Unavailable(nil), consumer.RetryAfter(nil, time.Second)))
}

func TestAnOutageOfTwoMinutesMakesNoDeadLetter(t *testing.T) {
	for _, way := range []string{"Run", "RunBatches", "queue"} {
		t.Run(way, func(t *testing.T) {
			withFleet(t, 3, func(t *testing.T, fl *fleet) {
				write(t, fl.cl, "orders", 0, 5000)
				cl, log := logging(t, fl.k, slog.LevelInfo)
				defer cl.Close()
				opts, dead := []consumer.Option{consumer.Group("g"), consumer.From(consumer.Earliest), quiet}, consumer.DeadLetter("dead")
				if way == "queue" {
					opts = []consumer.Option{consumer.ShareGroup("q")}
				}
				c, err := consumer.New(cl, append(opts, consumer.Topics("orders"))...)
				require.NoError(t, err)
				a := downFor(2 * time.Minute)
				var l tally
				handle := func(ctx context.Context, batch []consumer.Record) error {
					time.Sleep(time.Millisecond)
					assert.Equal(t, 1, consumer.Attempt(ctx))
					if err := a.call(); err != nil {
						return consumer.Unavailable(errWrite)
					}
					for _, r := range batch {
						l.add(r)
					}
					return nil
				}
				if way == "RunBatches" {
					batching(t, c, handle, dead)
				} else {
					running(t, c, func(ctx context.Context, r consumer.Record) error { return handle(ctx, []consumer.Record{r}) }, dead)
				}
				time.Sleep(2*time.Minute + 15*time.Second)
				l.once(t, 5000)
				require.Empty(t, fl.all("dead"))
				t.Logf("%d calls to the system that was down", a.refused.Load())
				require.Less(t, a.refused.Load(), int64(50))
				time.Sleep(5 * time.Second)
				require.Len(t, log.Lines("WARN", "another system is down", "the write failed"), 2)
				require.Len(t, log.Lines("the wait is over", "cause=outage"), 1)
			}, fakebroker.Topic("dead", 1), fakebroker.GroupConfig("q", "share.auto.offset.reset", "earliest"))
		})
	}
}

func TestAnOutageDelaysNeitherARebalanceNorClose(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 500)
		a, first, second := downFor(30*time.Second), fl.member(), fl.member()
		var l tally
		handle := func(_ context.Context, r consumer.Record) error {
			err := a.call()
			if err == nil {
				l.add(r)
			}
			return err
		}
		running(t, first, handle)
		time.Sleep(10 * time.Second)
		running(t, second, handle)
		time.Sleep(2 * time.Second)
		require.Len(t, second.Partitions(), 1)
		require.NoError(t, first.Shutdown(within(t, time.Second)))
		require.NoError(t, fl.k.AwaitCommitted(within(t, time.Minute), "g", "orders"))
		l.once(t, 500)
	})
}

func TestRetryAfterSetsTheNextProbe(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 2)
		var x tries
		require.NoError(t, fl.member(consumer.UntilEnd(), quiet).Run(within(t, time.Hour), func(ctx context.Context, r consumer.Record) error {
			if x.add(ctx, r) == 1 {
				return consumer.RetryAfter(consumer.Unavailable(errWrite), 45*time.Second)
			}
			return nil
		}, consumer.Concurrency(1)))
		x.waited(t, 45*time.Second, 0)
		require.Equal(t, []string{"0", "0", "1"}, valuesOf(x.records))
	})
}

type numbers = consumer.Typed[string, int]

// typedWays give each record that is decoded to a function. They go on after errors of decoding, as a careless program does.
var typedWays = map[string]func(context.Context, *numbers, func(consumer.Record)) error{
	"Run": func(ctx context.Context, c *numbers, f func(consumer.Record)) error {
		return c.Run(ctx, func(_ context.Context, r consumer.TypedRecord[string, int]) error { f(r.Raw); return nil }, consumer.DeadLetter("dead"))
	},
	"RunBatches": func(ctx context.Context, c *numbers, f func(consumer.Record)) error {
		return c.RunBatches(ctx, func(_ context.Context, batch []consumer.TypedRecord[string, int]) error {
			for _, r := range batch {
				f(r.Raw)
			}
			return nil
		}, consumer.DeadLetter("dead"))
	},
	"Records": func(ctx context.Context, c *numbers, f func(consumer.Record)) error {
		for r, err := range c.Records(ctx) {
			if err != nil {
				return err
			}
			f(r.Raw)
		}
		return nil
	},
	"Poll": func(ctx context.Context, c *numbers, f func(consumer.Record)) error {
		for {
			list, err := c.Poll(ctx, 0)
			if err != nil {
				return err
			}
			for _, r := range list {
				if _, err := c.Decode(r); err == nil {
					f(r)
				}
			}
		}
	},
	"Serve": func(ctx context.Context, c *numbers, f func(consumer.Record)) error {
		return c.Serve(ctx, func(ctx context.Context, claim *consumer.Claim) error {
			return loop(ctx, claim.Records(ctx), func(_ context.Context, r consumer.Record) error {
				if _, err := c.Decode(r); err == nil {
					f(r)
				}
				return nil
			})
		})
	},
}

func TestARegistryThatIsDownCostsNoRecord(t *testing.T) {
	type way struct{ read, in string }
	ways := []way{{"Records", "none"}, {"Poll", "none"}, {"Records", "queue"}}
	for read := range typedWays {
		ways = append(ways, way{read, "group"})
	}
	outages := wiretest.Effort(t, []time.Duration{40 * time.Second}, []time.Duration{2 * time.Second, 40 * time.Second})
	for _, w := range ways {
		for _, d := range outages {
			t.Run(fmt.Sprint(w.read, ", ", w.in, ", ", d), func(t *testing.T) {
				withFleet(t, 2, func(t *testing.T, fl *fleet) {
					write(t, fl.cl, "orders", 0, 1000)
					c, err := consumer.New(fl.cl, map[string][]consumer.Option{
						"none":  {consumer.Topics("orders"), consumer.From(consumer.Earliest)},
						"group": {consumer.Topics("orders"), consumer.From(consumer.Earliest), consumer.Group("g"), consumer.MaxPollInterval(30 * time.Second)},
						"queue": {consumer.Topics("orders"), consumer.ShareGroup("q")},
					}[w.in]...)
					require.NoError(t, err)
					a := downFor(d)
					var l tally
					ctx, cancel := context.WithCancel(within(t, d+20*time.Second))
					defer cancel()
					err = typedWays[w.read](ctx, consumer.NewTyped(c, consumer.String, a.decode), func(r consumer.Record) {
						if l.add(r) == 1000 {
							cancel()
						}
					})
					require.ErrorIs(t, err, context.Canceled)
					l.once(t, 1000)
					require.Empty(t, fl.all("dead"))
					require.Less(t, a.refused.Load(), int64(100))
				}, fakebroker.Topic("dead", 1), fakebroker.GroupConfig("q", "share.auto.offset.reset", "earliest"))
			})
		}
	}
}

func TestARecordThatWaitsForItsDecoderIsNotCommitted(t *testing.T) {
	for way, read := range typedWays {
		for _, ending := range []string{"ctx ends", "Close"} {
			t.Run(way+", "+ending, func(t *testing.T) {
				withFleet(t, 1, func(t *testing.T, fl *fleet) {
					write(t, fl.cl, "orders", 0, 50)
					c := fl.member(quiet)
					ctx := within(t, 20*time.Second)
					if ending == "Close" {
						time.AfterFunc(3*time.Second, func() { assert.NoError(t, c.Shutdown(within(t, 5*time.Second))) })
					}
					require.Error(t, read(ctx, consumer.NewTyped(c, consumer.String, downFor(time.Hour).decode), func(consumer.Record) {}))
					if ending != "Close" {
						require.NoError(t, c.Commit(t.Context()))
					}
					require.NoError(t, c.Close())
					require.LessOrEqual(t, fl.committed(0)[0], int64(10))
				}, fakebroker.Topic("dead", 1))
			})
		}
	}
}
