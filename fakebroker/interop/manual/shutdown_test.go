package manual

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/stream"
)

// runGracefully is the shutdown of production.md. The end of ctx stands for the signal.
func runGracefully(ctx context.Context, cl *client.Client, c *consumer.Consumer, handle consumer.Handler) error {
	err := c.Run(ctx, handle, consumer.GracePeriod(20*time.Second))
	return errors.Join(err, cl.Close())
}

// runAsCopied is the shutdown that released programs have copied from the manual of v0.4.0.
func runAsCopied(ctx context.Context, cl *client.Client, c *consumer.Consumer, handle consumer.Handler) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	closed := make(chan error, 1)
	context.AfterFunc(ctx, func() {
		deadline, cancel := context.WithTimeout(context.Background(), 25*time.Second)
		defer cancel()
		closed <- errors.Join(c.Shutdown(deadline), cl.Shutdown(deadline))
	})
	err := c.Run(context.WithoutCancel(ctx), handle)
	stop() // also shuts down after an error
	if errors.Is(err, consumer.ErrClosed) {
		err = nil
	}
	return errors.Join(err, <-closed)
}

// A shutdown gives a running handler its grace, and ends within its limit.
type shutdown struct {
	run          func(context.Context, *client.Client, *consumer.Consumer, consumer.Handler) error
	grace, limit time.Duration
}

// worker is a client with the CloseTimeout of the page, its consumer and its producer.
type worker struct {
	shutdown
	cl *client.Client
	c  *consumer.Consumer
	p  *producer.Producer
}

func withEachShutdown(t *testing.T, test func(context.Context, *fixture, worker, consumer.Handler) error) {
	for _, s := range []shutdown{
		{runGracefully, 19900 * time.Millisecond, 29 * time.Second},
		{runAsCopied, 22 * time.Second, 25 * time.Second},
	} {
		inVirtualTime(t, func(ctx context.Context, f *fixture, _ *client.Client, handle consumer.Handler) error {
			f.send("orders", 1, producer.Record{})
			cl, err := client.New(client.Cluster(f.k), client.CloseTimeout(4*time.Second), client.Logger(nil))
			require.NoError(f.t, err)
			p, err := producer.New(cl)
			require.NoError(f.t, err)
			require.NoError(f.t, p.Warm(ctx, "replies"))
			c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"))
			require.NoError(f.t, err)
			return test(ctx, f, worker{s, cl, c, p}, handle)
		})
	}
}

func TestTheShutdownIsThatOfThePage(t *testing.T) {
	flat := func(code string) string { return strings.Join(strings.Fields(code), " ") }
	_, recipe, _ := strings.Cut(blockWith(t, "client/docs/production.md", "defer stop()"), "defer stop()")
	require.Contains(t, flat(readFile(t, "fakebroker/interop/manual/shutdown_test.go")), flat(recipe))
}

func TestTheShutdownFinishesTheRunningHandlers(t *testing.T) {
	withEachShutdown(t, func(ctx context.Context, f *fixture, w worker, handle consumer.Handler) error {
		running, signal := context.WithCancel(ctx)
		defer signal()
		require.NoError(f.t, w.run(running, w.cl, w.c, func(ctx context.Context, r consumer.Record) error {
			signal()
			time.Sleep(w.grace)
			_, err := w.p.Send(ctx, r.Forward("replies"))
			return errors.Join(err, handle(ctx, r))
		}))
		f.expect(0, 1)
		return f.k.AwaitCommitted(ctx, "billing", "orders")
	})
}

// Kubernetes kills a process 30 s after the signal, so it must have reported its losses by then.
func TestTheShutdownKeepsItsDeadlineWhileKafkaIsDown(t *testing.T) {
	withEachShutdown(t, func(ctx context.Context, f *fixture, w worker, _ consumer.Handler) error {
		running, signal := context.WithCancel(ctx)
		defer signal()
		var signalled time.Time
		err := w.run(running, w.cl, w.c, func(ctx context.Context, r consumer.Record) error {
			f.k.Net().Split(fakebroker.Clients)
			if err := w.p.Submit(ctx, r.Forward("replies"), nil); err != nil {
				return err
			}
			signalled = time.Now()
			signal()
			_, err := w.p.Send(ctx, r.Forward("replies"))
			return err
		})
		_ = w.c.Close() // the examples defer it
		require.LessOrEqual(f.t, time.Since(signalled), w.limit)
		require.ErrorAs(f.t, err, new(*producer.LostError))
		return nil
	})
}

func TestTheShutdownReturnsTheErrorOfRun(t *testing.T) {
	withEachShutdown(t, func(ctx context.Context, f *fixture, w worker, _ consumer.Handler) error {
		bad := errors.New("a bad record")
		err := w.run(ctx, w.cl, w.c, func(context.Context, consumer.Record) error { return consumer.Permanent(bad) })
		require.ErrorIs(f.t, err, bad)
		require.NoError(f.t, ctx.Err(), "it has not waited for a signal")
		return nil
	})
}

// exactlyOnce has the programs that take the signal's context. They call seen for each record.
var exactlyOnce = map[string]func(ctx context.Context, cl *client.Client, seen func()) error{
	"Pipe": func(ctx context.Context, cl *client.Client, seen func()) error {
		c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"))
		if err != nil {
			return err
		}
		defer c.Close()
		s, err := txn.New(ctx, cl, "billing-1")
		if err != nil {
			return err
		}
		defer s.Close()
		return s.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
			seen()
			return tx.Submit(ctx, r.Forward("replies"), nil)
		})
	},
	"stream": func(ctx context.Context, cl *client.Client, seen func()) error {
		app := stream.New("billing")
		stream.From[string, string](app, "orders").Filter(func(string) bool {
			seen()
			return true
		}).To("replies")
		return app.Run(ctx, cl)
	},
}

// The examples exit with 0 only for the bare cause of the signal.
func TestPipesAndStreamsStopInTimeAndReportALostCommit(t *testing.T) {
	for name, program := range exactlyOnce {
		for _, down := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, down=%t", name, down), func(t *testing.T) {
				inVirtualTime(t, func(ctx context.Context, f *fixture, _ *client.Client, _ consumer.Handler) error {
					f.send("orders", 1, producer.Record{Value: []byte("book")})
					cl, err := client.New(client.Cluster(f.k), client.CloseTimeout(4*time.Second), client.Logger(nil))
					require.NoError(f.t, err)
					running, signal := context.WithCancelCause(ctx)
					defer signal(nil)

					var signalled time.Time
					err = program(running, cl, func() {
						if down {
							f.k.Net().Split(fakebroker.Clients)
						}
						signalled = time.Now()
						signal(errors.New("terminated"))
					})
					_ = cl.Close() // only its time counts here

					require.Equal(f.t, down, err != context.Cause(running), "%v", err)
					require.Less(f.t, time.Since(signalled), 30*time.Second)
					return nil
				})
			})
		}
	}
}
