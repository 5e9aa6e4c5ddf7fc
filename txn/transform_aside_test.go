package txn_test

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

var (
	patient   = []consumer.RunOption{consumer.Concurrency(64), consumer.Attempts(1000), consumer.GracePeriod(time.Second)}
	withAside = append([]consumer.RunOption{consumer.SetAside(16 << 20)}, patient...)
)

func TestWithSetAsideNoKeyDelaysTheOutputOfOthers(t *testing.T) {
	wiretest.LongTest(t)
	tenant := func(n int) string { return strconv.Itoa(n % 100) }
	ofTenant := func(n int) bool { return n%100 == 7 }
	fails := func(context.Context) error { return errCall }
	dawdles := func(ctx context.Context) error { return wait.Sleep(ctx, 30*time.Second) }
	cases := map[string]struct {
		key      func(int) string
		troubled func(int) bool
		trouble  func(context.Context) error
	}{
		"a tenant is down, and is the key":        {tenant, ofTenant, fails},
		"a tenant is down, and orders are keys":   {strconv.Itoa, ofTenant, fails},
		"one call in a thousand takes 30 seconds": {strconv.Itoa, func(n int) bool { return n%1000 == 7 }, dawdles},
	}
	quick := []string{"a tenant is down, and is the key", "one call in a thousand takes 30 seconds"}
	for name, c := range wiretest.QuickCases(t, cases, quick...) {
		t.Run(name, func(t *testing.T) {
			seconds := wiretest.Effort(t, 20, 600)
			inFlow(t, 2, wiretest.Effort[int32](t, 3, 12), c.key, func(t *testing.T, x *flow) {
				x.pod("a").transform(func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
					if c.troubled(numberOf(r)) {
						if err := c.trouble(ctx); err != nil {
							return nil, err
						}
					}
					return writeFlowOutput(ctx, r)
				}, withAside...)
				time.Sleep(time.Duration(seconds+6) * time.Second)
				late, p99 := x.waits(0, 100*seconds, func(n int) bool { return !c.troubled(n) })
				t.Logf("%.1f %% of the other records wait over 5 s; P99 is %s", 100*late, p99)
				require.Zero(t, late)
				require.Less(t, p99, time.Second)
			})
		})
	}
}

// The amount is the seconds of traffic.
func TestByDefaultOutputIsOnlyAsLateAsTheRetriesBeforeIt(t *testing.T) {
	wiretest.LongTest(t)
	seconds, isBad := wiretest.Amount(t, 60), func(n int) bool { return n%500 == 7 }
	inFlow(t, 2, 1, strconv.Itoa, func(t *testing.T, x *flow) {
		x.pod("a").transform(func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
			if isBad(numberOf(r)) {
				return nil, errCall
			}
			out, err := writeFlowOutput(ctx, r)
			out[0].Key = []byte("all") // so the flow checks the order of the whole partition
			return out, err
		}, consumer.DeadLetter("dead"))
		for range seconds/5 + 8 {
			time.Sleep(5 * time.Second)
			require.Empty(t, (&keyOutage{plant: x.plant}).metadata())
		}

		x.mu.Lock()
		defer x.mu.Unlock()
		for n := range 100 * seconds {
			delay, arrived := x.delays[n]
			require.Equal(t, !isBad(n), arrived, "number %d", n)
			require.Less(t, delay, 40*time.Second, "number %d", n)
		}
	})
}

func TestByDefaultARestartBesideAFailingKeyRepeatsNoOutput(t *testing.T) {
	inKeyOutage(t, 100, func(key int) bool { return key == 7 }, func(t *testing.T, o *keyOutage) {
		o.write(3000)
		var calls atomic.Int64
		w := o.pod("a").transform(func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
			calls.Add(1)
			return o.handle(ctx, r)
		}, patient...)
		time.Sleep(5 * time.Second)
		require.Greater(t, calls.Load(), int64(3500), "the other keys have gone on")
		require.Len(t, o.outcome(), 7, "their output has waited")
		require.NoError(t, w.stop())
		require.Empty(t, o.metadata())

		o.pod("a").transform(o.handle, patient...)
		o.requireExact()
	})
}

// A keyOutage lets the numbers of some keys fail until it ends. The key of a number is that modulo keys.
type keyOutage struct {
	*plant
	keys  int
	down  func(key int) bool
	ended atomic.Bool
}

// inKeyOutage calls f with 600 records in in-0.
func inKeyOutage(t *testing.T, keys int, down func(key int) bool, f func(*testing.T, *keyOutage), opts ...fakebroker.Option) {
	inPlant(t, 2, 1, func(t *testing.T, p *plant) {
		o := &keyOutage{plant: p, keys: keys, down: down}
		o.write(600)
		f(t, o)
	}, append(opts, fakebroker.Topic("dead", 1))...)
}

func (o *keyOutage) write(n int) {
	writer, err := producer.New(o.cl)
	require.NoError(o.t, err)
	for range n {
		r := producer.Record{Topic: "in", Key: fmt.Append(nil, o.wrote%o.keys), Value: fmt.Append(nil, o.wrote)}
		require.NoError(o.t, writer.Submit(o.t.Context(), r, nil))
		o.wrote++
	}
	require.NoError(o.t, writer.Close())
}

func (o *keyOutage) handle(_ context.Context, r consumer.Record) ([]producer.Record, error) {
	time.Sleep(time.Millisecond)
	if o.down(numberOf(r)%o.keys) && !o.ended.Load() {
		return nil, errCall
	}
	return copyOf(r), nil
}

// leaveList runs a pod with SetAside until the other keys are done, and stops it.
func (o *keyOutage) leaveList() {
	w := o.pod("a").transform(o.handle, withAside...)
	time.Sleep(5 * time.Second)
	require.NoError(o.t, w.stop())
	require.True(o.t, aside.IsTransactional(o.metadata()), o.metadata())
}

func (o *keyOutage) metadata() string {
	c, err := consumer.New(o.cl, consumer.Assign("in", 0), consumer.Group("g"), consumer.ManualCommit())
	require.NoError(o.t, err)
	defer c.Close()
	offsets, err := c.Committed(o.t.Context(), firstInput)
	require.NoError(o.t, err)
	return offsets[firstInput].Metadata
}

// requireExact ends the outage, and checks that each number has come out once, in the order of its key.
func (o *keyOutage) requireExact() {
	o.t.Helper()
	o.ended.Store(true)
	o.once()
	last := map[int]int{}
	for _, value := range o.outcome() {
		n, _ := strconv.Atoi(value)
		require.GreaterOrEqual(o.t, n, last[n%o.keys])
		last[n%o.keys] = n
	}
	require.Empty(o.t, o.metadata())
}

func (w *pod) pipe(opts ...txn.PipeOption) *pod {
	return w.start(func(ctx context.Context) error { return w.s.Pipe(ctx, w.c, passOn, opts...) })
}

// Each next owner commits in small steps, and is stopped in the middle of the list.
func TestEachTransactionalReaderHonoursTheListOfTransform(t *testing.T) {
	var end atomic.Int64
	check := func(r consumer.Record) error {
		if r.Offset >= end.Load() {
			return consumer.RetryAfter(errCall, time.Minute)
		}
		return nil
	}
	transform := func(opts ...consumer.RunOption) func(*keyOutage, *pod) {
		return func(o *keyOutage, w *pod) {
			w.transform(func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
				return copyOf(r), check(r)
			}, opts...)
		}
	}
	passAll := func(ctx context.Context, tx *txn.Tx, rs []consumer.Record) error {
		for _, r := range rs {
			if err := cmp.Or(check(r), passOn(ctx, tx, r)); err != nil {
				return err
			}
		}
		return nil
	}
	for name, start := range map[string]func(*keyOutage, *pod){
		"Transform with SetAside": transform(withAside...),
		"Transform without":       transform(patient...),
		"Pipe": func(_ *keyOutage, w *pod) {
			w.start(func(ctx context.Context) error {
				return w.s.Pipe(ctx, w.c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
					return passAll(ctx, tx, []consumer.Record{r})
				}, txn.CommitRecords(7))
			})
		},
		"PipeBatches": func(_ *keyOutage, w *pod) {
			w.start(func(ctx context.Context) error { return w.s.PipeBatches(ctx, w.c, passAll, txn.CommitRecords(7)) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			inKeyOutage(t, 10, among(0, 3), func(t *testing.T, o *keyOutage) {
				o.leaveList()
				require.Len(t, o.outcome(), 480)
				for _, offset := range []int64{0, 200, 400} {
					end.Store(offset)
					w := o.pod("b")
					start(o, w)
					time.Sleep(10 * time.Second)
					_ = w.stop()
					require.NoError(t, w.c.Close())
					require.True(t, aside.IsTransactional(o.metadata()))
					require.NotContains(t, w.log.String(), "is ignored")
				}
				require.Greater(t, len(o.outcome()), 540)

				end.Store(1000)
				o.write(50)
				start(o, o.pod("c"))
				o.requireExact()
			})
		})
	}
}

func TestALoopOverBatchesInATransactionHonoursTheListOfTransform(t *testing.T) {
	inKeyOutage(t, 10, among(0), func(t *testing.T, o *keyOutage) {
		o.leaveList()
		w := o.pod("b")
		stop, err := w.s.Consume(w.c)
		require.NoError(t, err)
		defer stop()
		for batch, err := range w.c.Batches(t.Context()) {
			require.NoError(t, err)
			require.NoError(t, w.s.Do(t.Context(), func(ctx context.Context, tx *txn.Tx) (err error) {
				for r := range batch.Records() {
					err = cmp.Or(err, passOn(ctx, tx, r))
				}
				return err
			}))
			if batch.LastOffset == 599 {
				break
			}
		}
		o.requireExact()
	})
}

func TestRunHonoursTheListOfTransformAndDoesNotMarkItsOwn(t *testing.T) {
	inKeyOutage(t, 10, among(0, 3), func(t *testing.T, o *keyOutage) {
		o.leaveList()
		w := o.pod("b")
		w.start(func(ctx context.Context) error {
			return w.c.Run(ctx, func(_ context.Context, r consumer.Record) error {
				if string(r.Key) == "0" {
					return errCall
				}
				w.calls.Add(1)
				return nil
			}, withAside...)
		})
		time.Sleep(10 * time.Second)
		require.NoError(t, w.stop())
		require.EqualValues(t, 60, w.calls.Load())
		require.True(t, aside.IsList(o.metadata()))
		require.False(t, aside.IsTransactional(o.metadata()))
	})
}

func TestAPlainLoopIgnoresTheListOfTransformWithAWarning(t *testing.T) {
	inKeyOutage(t, 10, among(0), func(t *testing.T, o *keyOutage) {
		o.leaveList()
		w := o.pod("b")
		records, err := w.c.Poll(t.Context(), 2)
		require.NoError(t, err)
		require.Equal(t, "1", string(records[1].Value))
		time.Sleep(time.Second)
		require.Contains(t, w.log.String(), "it is a list of Transform")
	})
}

func TestOutputWaitsIfItsListDoesNotFit(t *testing.T) {
	wiretest.LongTest(t)
	for _, limit := range []string{"4096", "256", "20"} {
		t.Run("offset.metadata.max.bytes="+limit, func(t *testing.T) {
			inKeyOutage(t, 1_000_000, func(key int) bool { return key%2 == 0 }, func(t *testing.T, o *keyOutage) {
				w := o.pod("a").transform(o.handle, withAside...)
				for range wiretest.Effort(t, 4, 8) {
					time.Sleep(time.Second)
					o.write(800)
				}
				time.Sleep(25 * time.Second)
				require.NoError(t, w.stop())
				require.Less(t, len(o.outcome()), o.wrote/2)
				require.Equal(t, limit != "4096", strings.Contains(w.log.String(), "raise offset.metadata.max.bytes"))

				o.ended.Store(true)
				o.pod("b").transform(o.handle, withAside...)
				o.requireExact()
			}, fakebroker.Config("offset.metadata.max.bytes", limit))
		})
	}
}

func TestAnInheritedListIsNotCutIfTheBrokerRefusesIt(t *testing.T) {
	inKeyOutage(t, 100, func(key int) bool { return key < 50 }, func(t *testing.T, o *keyOutage) {
		o.leaveList()
		inherited := o.metadata()
		tooLong := func(at fault.Point) bool {
			metadata := at.Request().(*message.TxnOffsetCommitRequest).Topics[0].Partitions[0].CommittedMetadata
			return metadata != nil && len(*metadata) > len(inherited)/3
		}
		o.k.Inject(fault.On(wire.KeyTxnOffsetCommit).When(tooLong).Error(errcode.OffsetMetadataTooLarge))

		o.down = func(key int) bool { return key > 2 && key < 50 }
		w := o.pod("b").transform(o.handle, patient...)
		time.Sleep(time.Minute)
		require.Equal(t, inherited, o.metadata())
		require.Len(t, o.outcome(), 300)
		require.Contains(t, w.log.String(), "raise offset.metadata.max.bytes")
		o.requireExact()
	})
}

func TestASeekPastAWaitingRecordRepeatsNoOutput(t *testing.T) {
	inKeyOutage(t, 1000, among(5, 9), func(t *testing.T, o *keyOutage) {
		w := o.pod("a").transform(o.handle, withAside...)
		time.Sleep(5 * time.Second)
		require.NoError(t, w.c.Seek(firstInput, consumer.AtOffset(6)))
		time.Sleep(5 * time.Second)
		o.ended.Store(true)
		o.idle()
		require.ElementsMatch(t, append(numbers(0, 5), numbers(6, 600)...), o.outcome())
	})
}

func TestARejectionAmongKeysThatAreSetAsideCommitsNoPartOfAPiece(t *testing.T) {
	inKeyOutage(t, 10, among(0), func(t *testing.T, o *keyOutage) {
		bad := among(101, 257, 258)
		w := o.pod("a").transform(func(ctx context.Context, r consumer.Record) ([]producer.Record, error) {
			out, err := o.handle(ctx, r)
			if bad(numberOf(r)) {
				out = append(out, producer.Record{Topic: "small", Value: padding[:2000]})
			}
			return out, err
		}, append(withAside, consumer.DeadLetter("dead"))...)
		time.Sleep(10 * time.Second)
		require.Len(t, o.outcome(), 537)
		require.NoError(t, w.stop())

		o.pod("b").pipe()
		o.requireSplit(bad)
	})
}

func TestAnInterceptorThatChangesKeysEndsTransformWithSetAside(t *testing.T) {
	for name, change := range map[string]consumer.Interceptor{
		"replaces":         func(r *consumer.Record) { r.Key = r.Value },
		"changes in place": func(r *consumer.Record) { r.Key[0]++ },
	} {
		t.Run(name, func(t *testing.T) {
			inKeyOutage(t, 10, among(), func(t *testing.T, o *keyOutage) {
				w := o.pod("a", consumer.Intercept(change)).transform(o.handle, withAside...)
				require.ErrorContains(t, w.wait(), "an interceptor has changed the key of in-0 offset")
				require.NoError(t, w.c.Close())
				require.Empty(t, o.outcome())

				trace := func(r *consumer.Record) { r.Headers = append(r.Headers, producer.Header{Key: "traceparent"}) }
				o.pod("b", consumer.Intercept(trace), consumer.ManualCommit()).transform(o.handle, withAside...)
				o.requireExact()
			})
		})
	}
}
