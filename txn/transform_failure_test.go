package txn_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

func TestRejectedOutputFailsItsCall(t *testing.T) {
	bad := []producer.Record{{}, {Topic: "no name"}, {Topic: "out", Value: make([]byte, 2<<20)},
		producer.Record{Topic: "out"}.To(2), producer.Record{Topic: "small"}.To(1), producer.Record{Topic: "out"}.To(-2)}
	inTransformPlant(t, 1, func(t *testing.T, p *plant) {
		p.write(8)
		w := p.pod("a").transform(func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
			if n := numberOf(r); n < len(bad) {
				return append(copyOf(r), bad[n]), nil
			}
			return copyOf(r), nil
		}, consumer.DeadLetter("dead"))
		p.idle()
		require.Equal(t, numbers(6, 8), p.outcome())
		require.Equal(t, numbers(0, 6), committed(t, p.cl, "dead"))
		require.EqualValues(t, 8, w.calls.Load())
	})
}

func TestTransformFollowsALimitAndDropsTheOutputOfRefusedCalls(t *testing.T) {
	inTransformPlant(t, 1, func(t *testing.T, p *plant) {
		p.write(2000)
		slots := make(chan struct{}, 8)
		began := sync.OnceValue(time.Now)
		w := p.pod("a").transform(func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
			began()
			select {
			case slots <- struct{}{}:
				time.Sleep(80 * time.Millisecond)
				<-slots
				return copyOf(r), nil
			default:
				return copyOf(r), consumer.Busy(errCall)
			}
		}, consumer.Concurrency(128), consumer.Attempts(1))
		p.idle()
		require.Less(t, time.Since(began()), 22*time.Second)
		require.Equal(t, numbers(0, 2000), p.outcome())
		require.Greater(t, w.calls.Load(), int64(2000))
		require.Less(t, w.calls.Load(), int64(4000))
	})
}

func TestRetriesAndDeadLettersAreOutputOfTransform(t *testing.T) {
	inTransformPlant(t, 1, func(t *testing.T, p *plant) {
		w := p.pod("a").transform(func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
			if r.Offset == 1 || (r.Offset == 2 && consumer.Attempt(ctx) == 1) {
				return copyOf(r), errCall
			}
			return copyOf(r), nil
		}, consumer.RetryTopic("retry", time.Second), consumer.DeadLetter("dead"))
		time.Sleep(5 * time.Second)
		aborts := p.k.Inject(fault.On(wire.KeyTxnOffsetCommit).Error(errcode.IllegalGeneration))
		p.write(4)
		time.Sleep(10 * time.Second)
		aborted, err := p.k.Offsets("retry", 0)
		require.NoError(t, err)
		require.Greater(t, aborted.LastStable, int64(4))
		require.Zero(t, w.cl.Metrics().RecordRetries)

		aborts.Remove()
		time.Sleep(10 * time.Second)
		require.Equal(t, []string{"0", "3", "2"}, p.outcome())
		require.Equal(t, []string{"1"}, committed(t, p.cl, "dead"))
		require.EqualValues(t, 6, w.calls.Load())
		require.EqualValues(t, 2, w.cl.Metrics().RecordRetries)
		require.EqualValues(t, 1, w.cl.Metrics().DeadLetters)
	})
}

func TestTheOutputIsThatOfTheLastCallInAMiddleware(t *testing.T) {
	type next = func(value string) error
	for name, c := range map[string]struct {
		around func(attempt int, call next) error
		want   []string
	}{
		"skipped":         {func(int, next) error { return nil }, nil},
		"twice":           {func(_ int, call next) error { return errors.Join(call("a"), call("b")) }, []string{"b"}},
		"swallowed error": {func(_ int, call next) error { _, _ = call("a"), call("error"); return nil }, nil},
		"swallowed panic": {func(_ int, call next) error { _, _ = call("a"), call("panic"); return nil }, nil},
		"fails afterwards, then skipped": {func(attempt int, call next) error {
			if attempt == 1 {
				return errors.Join(call("a"), errCall)
			}
			return nil
		}, nil},
		"hedged by a call that is still running": {func(_ int, call next) error {
			defer time.Sleep(time.Millisecond)
			err := call("a")
			go call("slow")
			return err
		}, []string{"a"}},
		"abandoned in the first attempt": {func(attempt int, call next) error {
			if attempt == 1 {
				time.AfterFunc(time.Second, func() { _ = call("late") })
				return errCall
			}
			defer time.Sleep(2 * time.Second)
			return call("a")
		}, []string{"a"}},
	} {
		t.Run(name, func(t *testing.T) {
			inTransformPlant(t, 1, func(t *testing.T, p *plant) {
				middleware := consumer.Use(func(inner consumer.Handler) consumer.Handler {
					return func(ctx context.Context, _ consumer.Record) error {
						return c.around(consumer.Attempt(ctx), func(value string) error {
							return inner(ctx, consumer.Record{Value: []byte(value)})
						})
					}
				})
				p.write(1)
				w := p.pod("a", middleware, consumer.RecoverPanics(), consumer.HandlerTimeout(time.Minute))
				w.transform(func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
					switch string(r.Value) {
					case "error":
						return copyOf(r), errCall
					case "slow":
						time.Sleep(10 * time.Millisecond)
					case "panic":
						panic(errCall)
					}
					return copyOf(r), nil
				})
				p.idle()
				require.Equal(t, c.want, p.outcome())
			})
		})
	}
}

func TestAMiddlewareThatDropsItsContextEndsTransform(t *testing.T) {
	inTransformPlant(t, 1, func(t *testing.T, p *plant) {
		p.write(3)
		w := p.pod("a", consumer.Use(func(next consumer.Handler) consumer.Handler {
			return func(_ context.Context, r consumer.Record) error {
				_ = next(context.Background(), r)
				return nil
			}
		}))
		require.ErrorContains(t, w.transform(copyRecord).wait(), "context.WithoutCancel")
		require.NoError(t, w.c.Close())
		require.EqualValues(t, 3, p.lag())
	})
}

// router is an interceptor that gives each record its topic, and counts the outcomes.
type router struct{ sent, acked, dropped atomic.Int64 }

func (i *router) OnSend(ctx context.Context, r *producer.Record) (context.Context, error) {
	i.sent.Add(1)
	r.Topic = "out"
	return ctx, nil
}

func (i *router) OnEnd(_ context.Context, _ *producer.Record, ack producer.Ack, err error) {
	if err != nil {
		i.dropped.Add(1)
	} else if ack.Offset >= 0 && ack.Topic == "out" {
		i.acked.Add(1)
	}
}

func TestInterceptorsSeeEachOutputOfTransformOnce(t *testing.T) {
	inTransformPlant(t, 1, func(t *testing.T, p *plant) {
		p.write(10)
		p.k.Inject(fault.Produce().Error(errcode.TransactionAbortable).Times(1))
		var seen router
		w := p.pod("a", producer.Intercept(&seen))
		w.transform(stuckAt(6, nil, func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
			return []producer.Record{{Value: r.Value}}, nil
		}))
		p.await(6)
		require.ErrorIs(t, w.stop(), context.Canceled)
		require.ElementsMatch(t, numbers(0, 6), p.outcome())
		require.Equal(t, []int64{9, 6, 3}, []int64{seen.sent.Load(), seen.acked.Load(), seen.dropped.Load()})
	})
}

func TestInterceptorsDoNotChangeTheRetriesAndDeadLettersOfTransform(t *testing.T) {
	inTransformPlant(t, 1, func(t *testing.T, p *plant) {
		p.write(2)
		var seen router
		p.pod("a", producer.Intercept(&seen)).transform(func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
			if r.Offset == 1 || consumer.Attempt(ctx) == 1 {
				return nil, errCall
			}
			return copyOf(r), nil
		}, consumer.RetryTopic("retry", time.Second), consumer.DeadLetter("dead"))
		time.Sleep(10 * time.Second)
		require.Equal(t, []string{"0"}, p.outcome())
		require.Equal(t, []string{"1"}, committed(t, p.cl, "dead"))
		require.EqualValues(t, 1, seen.sent.Load())
	})
}

func copiesOf(batch []consumer.Record) (lists [][]producer.Record) {
	for _, r := range batch {
		lists = append(lists, copyOf(r))
	}
	return lists
}

func TestTransformBatchesGivesEachListToItsRecord(t *testing.T) {
	type batchCall = func(context.Context, []consumer.Record) error
	inHalves := consumer.Option(func(c *consumer.Config) {
		c.BatchMiddleware = append(c.BatchMiddleware, func(next batchCall) batchCall {
			return func(ctx context.Context, batch []consumer.Record) error {
				_ = next(ctx, batch[len(batch)/2:])
				_ = next(ctx, batch[:len(batch)/2])
				return nil
			}
		})
	})
	for name, c := range map[string]struct {
		sorts      bool
		middleware consumer.Option
		dead       []string
	}{
		"in order":                        {dead: []string{"2", "7"}},
		"sorted":                          {sorts: true, dead: []string{"2", "7"}},
		"in halves, and errors swallowed": {middleware: inHalves, dead: []string{"7"}},
	} {
		t.Run(name, func(t *testing.T) {
			inTransformPlant(t, 1, func(t *testing.T, p *plant) {
				handle := func(_ context.Context, batch []consumer.Record) ([][]producer.Record, error) {
					if c.sorts {
						slices.Reverse(batch)
					}
					lists, failed := copiesOf(batch), consumer.BatchErrors{}
					for i, r := range batch {
						switch r.Offset {
						case 2:
							failed[i] = consumer.Permanent(errCall)
						case 7:
							lists[i] = append(lists[i], producer.Record{})
						}
					}
					return lists, failed
				}
				p.write(9)
				w := p.pod("a", c.middleware)
				w.start(func(ctx context.Context) error {
					return w.s.TransformBatches(ctx, w.c, handle, consumer.DeadLetter("dead"))
				})
				p.idle()
				require.Equal(t, []string{"0", "1", "3", "4", "5", "6", "8"}, p.outcome())
				require.Equal(t, c.dead, committed(t, p.cl, "dead"))
			})
		})
	}
}

func TestAWrongNumberOfListsEndsTransformBatches(t *testing.T) {
	for _, failure := range []error{nil, consumer.BatchErrors{0: errCall}} {
		inTransformPlant(t, 1, func(t *testing.T, p *plant) {
			p.write(3)
			w := p.pod("a")
			err := w.s.TransformBatches(t.Context(), w.c, func(_ context.Context, batch []consumer.Record) ([][]producer.Record, error) {
				return copiesOf(batch[1:]), failure
			}, consumer.DeadLetter("dead"), consumer.Attempts(1))
			require.ErrorContains(t, err, "2 lists for 3 records")
			require.Equal(t, txn.Abortable, txn.Class(err))
			require.NoError(t, w.c.Close())
			require.EqualValues(t, 3, p.lag())
		})
	}
}

func TestTheWarningAboutAFailingRecordOfTransformAdvisesSetAside(t *testing.T) {
	inTransformPlant(t, 2, func(t *testing.T, p *plant) {
		p.write(1)
		w := p.pod("a")
		w.transform(func(context.Context, consumer.Record) ([]producer.Record, error) {
			return nil, errCall
		}, consumer.RetryBackoff(10*time.Minute))

		time.Sleep(40 * time.Second)
		require.Contains(t, w.log.String(), "it waits for attempt 2; for long waits use SetAside with more Attempts, or RetryTopic")
	})
}
