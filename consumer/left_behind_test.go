package consumer_test

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// These tests are about a worker without SetAside and Buffer. Each record has its number as its key.

func keyNumber(r consumer.Record) int {
	n, _ := strconv.Atoi(string(r.Key))
	return n
}

func oneIn(n int) func(int) bool { return func(i int) bool { return i%n == 3 } }

// picky is a handler that fails for its bad records.
type picky struct {
	isBad func(number int) bool

	mu          sync.Mutex
	done        map[int]int
	calls, good int // good counts each record once
}

func (w *picky) handle(ctx context.Context, r consumer.Record) error {
	return w.handleBatch(ctx, []consumer.Record{r})
}

func (w *picky) handleBatch(_ context.Context, batch []consumer.Record) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.calls++
	if slices.ContainsFunc(batch, func(r consumer.Record) bool { return w.isBad(keyNumber(r)) }) {
		return errWrite
	}
	if w.done == nil {
		w.done = map[int]int{}
	}
	for _, r := range batch {
		w.done[keyNumber(r)]++
		w.good++
	}
	return nil
}

// nameBad is handleBatch with BatchErrors.
func (w *picky) nameBad(ctx context.Context, batch []consumer.Record) error {
	failed := consumer.BatchErrors{}
	for i, r := range batch {
		if err := w.handle(ctx, r); err != nil {
			failed[i] = err
		}
	}
	return failed
}

// state returns how many of the first n records are good and not done, and how many calls were repeats of a success.
func (w *picky) state(n int) (waiting, repeats int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for i := range n {
		if w.done[i] == 0 && !w.isBad(i) {
			waiting++
		}
	}
	return waiting, w.good - len(w.done)
}

// steadyLoad writes numbered records at a steady rate.
type steadyLoad struct {
	fl         *fleet
	p          *producer.Producer
	rate, size int
	sent       int
}

func (fl *fleet) steadyLoad(rate, size int) *steadyLoad {
	p, err := producer.New(fl.cl)
	require.NoError(fl.t, err)
	fl.t.Cleanup(func() { require.NoError(fl.t, p.Close()) })
	return &steadyLoad{fl: fl, p: p, rate: rate, size: size}
}

// flow writes for a time, and calls check, unless it is nil, after each second.
func (tr *steadyLoad) flow(d time.Duration, check func()) {
	value := make([]byte, tr.size)
	for range d / time.Second {
		for range tr.rate {
			submit(tr.fl.t, tr.p, producer.Record{Topic: "orders", Key: fmt.Append(nil, tr.sent), Value: value})
			tr.sent++
		}
		time.Sleep(time.Second)
		if check != nil {
			check()
		}
	}
}

var (
	withDeadTopic = fakebroker.Topic("dead", 1)
	toDeadTopic   = consumer.DeadLetter("dead")
)

// The amount is the seconds of traffic.
func TestBadRecordsDoNotMakeAWorkerFallBehind(t *testing.T) {
	wiretest.LongTest(t)
	each := func(t *testing.T, c *consumer.Consumer, w *picky) { running(t, c, w.handle, toDeadTopic) }
	for name, of := range map[string]struct {
		bad, size int
		budget    int64
		run       func(*testing.T, *consumer.Consumer, *picky)
	}{
		"one in 10,000":      {bad: 10_000, run: each},
		"2 kB":               {bad: 10_000, size: 2000, run: each},
		"one in 100":         {bad: 100, run: each},
		"one in 100 of 2 kB": {bad: 100, size: 2000, budget: 33 << 20, run: each}, // as from a GOMEMLIMIT of 100 MiB
		"concurrent batches": {bad: 10_000, run: func(t *testing.T, c *consumer.Consumer, w *picky) {
			batching(t, c, w.handleBatch, toDeadTopic, consumer.Concurrency(2))
		}},
		"one batch at a time, with BatchErrors": {bad: 100, run: func(t *testing.T, c *consumer.Consumer, w *picky) {
			batching(t, c, w.nameBad, toDeadTopic)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				cl, err := client.New(client.Cluster(fl.k), client.MemoryBudget(of.budget))
				require.NoError(t, err)
				t.Cleanup(func() { require.NoError(t, cl.Close()) })
				c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("orders"))
				require.NoError(t, err)
				t.Cleanup(func() { end(t, c) })
				w, tr := &picky{isBad: oneIn(of.bad)}, fl.steadyLoad(1000, of.size)
				of.run(t, c, w)
				awaitClaims(t, c, 1)

				most := 0
				tr.flow(time.Duration(wiretest.Amount(t, 50))*time.Second, func() {
					waiting, _ := w.state(tr.sent)
					most = max(most, waiting)
				})
				t.Logf("at most %d of %d good records have waited", most, tr.sent)
				require.LessOrEqual(t, most, 2*tr.rate)

				time.Sleep(3 * time.Minute)
				require.EqualValues(t, tr.sent, fl.offset())
				require.Empty(t, fl.metadata())
				require.Len(t, fl.all("dead"), tr.sent/of.bad)
				waiting, repeats := w.state(tr.sent)
				require.Zero(t, waiting+repeats)
			}, withDeadTopic)
		})
	}
}

// The bad records wait for ten minutes. One list has no room for all of them, so a single partition pauses until then.
func TestAWorkerKeepsUpWhileAFifthIsBad(t *testing.T) {
	wiretest.LongTest(t)
	for partitions, checkedFrom := range map[int]int{1: 12 * 60, 3: 0} { // in seconds
		withFleet(t, partitions, func(t *testing.T, fl *fleet) {
			tr := fl.steadyLoad(30, 0)
			w := &picky{isBad: func(i int) bool { return i < 600*tr.rate && i%5 == 3 }}
			c := fl.member()
			running(t, c, w.handle, toDeadTopic)
			awaitClaims(t, c, partitions)
			tr.flow(20*time.Minute, func() {
				if tr.sent%(10*tr.rate) == 0 && tr.sent >= checkedFrom*tr.rate {
					waiting, _ := w.state(tr.sent)
					require.Less(t, waiting, 2*tr.rate, "after %d records", tr.sent)
				}
			})
			require.Len(t, fl.all("dead"), 600*tr.rate/5)
		}, withDeadTopic)
	}
}

func TestManyBadRecordsWaitOnlyTenMinutes(t *testing.T) {
	wiretest.LongTest(t)
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		w, tr := &picky{isBad: func(i int) bool { return i < 3000 && i%5 < 3 }}, fl.steadyLoad(10, 0)
		running(t, fl.member(), w.handle, toDeadTopic)
		tr.flow(10*time.Minute, nil)
		require.Less(t, len(fl.all("dead")), 200, "so far, it could be an outage")

		tr.flow(4*time.Minute, nil)
		waiting, _ := w.state(tr.sent)
		require.Zero(t, waiting)
	}, withDeadTopic)
}

func TestATotalOutageIsNoReasonToReadOn(t *testing.T) {
	wiretest.LongTest(t)
	outage := func(opts ...consumer.RunOption) (calls, dead int) {
		withFleet(t, 1, func(t *testing.T, fl *fleet) {
			w := &picky{isBad: func(i int) bool { return i >= 100 }}
			c := fl.member()
			running(t, c, w.handle, append(opts, toDeadTopic)...)
			fl.steadyLoad(10, 0).flow(15*time.Minute, nil)
			require.NoError(t, c.Close())
			calls, dead = w.calls, len(fl.all("dead"))
		}, withDeadTopic)
		return calls, dead
	}
	hardCalls, hardDead := outage(consumer.Buffer(1000))
	calls, dead := outage()
	require.Equal(t, hardDead, dead)
	require.InEpsilon(t, hardCalls, calls, 0.1)
}

func TestADeployBesideBadRecordsRepeatsNothing(t *testing.T) {
	for name, records := range map[string]int{"set aside": 5000, "still in the buffer": 500} {
		for _, closes := range []bool{true, false} {
			t.Run(fmt.Sprint(name, "/Close ", closes), func(t *testing.T) {
				withFleet(t, 1, func(t *testing.T, fl *fleet) {
					w := &picky{isBad: oneIn(100)}
					fl.writeKeys(records, ownKeys)
					for range 3 {
						c, log := fl.logged(quiet)
						stop := running(t, c, w.handle, toDeadTopic)
						time.Sleep(10 * time.Second)
						if !closes {
							require.ErrorIs(t, stop(), context.Canceled)
						}
						require.NoError(t, c.Close())
						require.Empty(t, log.Lines("processed again"))
					}

					waiting, repeats := w.state(records)
					require.Zero(t, waiting+repeats)
					require.EqualValues(t, 3, fl.offset())
					require.Empty(t, fl.all("dead"), "each member begins the attempts again")
				}, withDeadTopic)
			})
		}
	}
}

// The batches of batches.md have 2,000 records, which all wait with a bad one. So three of them wait at a time.
func TestLargeBatchesKeepUpAndADeployRepeatsNone(t *testing.T) {
	wiretest.LongTest(t)
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		w, tr := &picky{isBad: oneIn(10_000)}, fl.steadyLoad(1000, 0)
		for range 2 {
			c, log := fl.logged()
			batching(t, c, w.handleBatch, toDeadTopic, consumer.Concurrency(2), consumer.BatchRecords(2000))
			tr.flow(45*time.Second, nil)
			require.NoError(t, c.Close())
			require.Empty(t, log.Lines("shortened"))

			waiting, repeats := w.state(tr.sent)
			require.LessOrEqual(t, waiting, 4*2000)
			require.Zero(t, repeats)
		}
	}, withDeadTopic)
}

// The new owner gets more bad records in a row than its buffer holds, because it skips the good ones between them.
func TestInheritedBadRecordsDoNotFillTheBuffer(t *testing.T) {
	wiretest.LongTest(t)
	for name, run := range map[string]func(*testing.T, *consumer.Consumer, *picky){
		"Run":        func(t *testing.T, c *consumer.Consumer, w *picky) { running(t, c, w.handle, toDeadTopic) },
		"RunBatches": func(t *testing.T, c *consumer.Consumer, w *picky) { batching(t, c, w.nameBad, toDeadTopic) },
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				w, tr := &picky{isBad: func(i int) bool { return i < 6000 && i%4 == 0 }}, fl.steadyLoad(1000, 0)
				for range 2 {
					c := fl.member()
					run(t, c, w)
					tr.flow(6*time.Second, nil)
					time.Sleep(2 * time.Second)
					require.NoError(t, c.Close())
					waiting, repeats := w.state(tr.sent)
					require.Zero(t, waiting+repeats)
				}
			}, withDeadTopic)
		})
	}
}

func TestTheBufferIsAHardLimitIfTheProgramSetsItOrCommitsByHand(t *testing.T) {
	for name, of := range map[string]struct {
		run    consumer.RunOption
		member consumer.Option
		done   int
	}{
		"the default":       {done: 2999},
		"Buffer":            {run: consumer.Buffer(1000), done: 1100},
		"its field":         {run: func(o *consumer.RunOptions) { o.Buffer = 900 }, done: 1100},
		"ManualCommit":      {member: consumer.ManualCommit(), done: 1100},
		"SetAside and more": {run: consumer.SetAside(1 << 20), done: 2999},
	} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				w := &picky{isBad: oneIn(10_000)}
				fl.writeKeys(3000, ownKeys)
				running(t, fl.member(of.member), w.handle, of.run)
				time.Sleep(15 * time.Second)
				waiting, _ := w.state(3000)
				require.InDelta(t, of.done, 2999-waiting, 200)
				require.Equal(t, waiting == 0, fl.metadata() != "")
			})
		})
	}
}

func TestEvenlySpreadKeysLeaveNoRecordBehind(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeKeys(6000, func(i int) string { return fmt.Sprint(i % 10) })
		var handled atomic.Int64
		c := fl.member()
		running(t, c, func(_ context.Context, r consumer.Record) error {
			time.Sleep(time.Duration(40+4*keyNumber(r)) * time.Millisecond) // so the keys drift apart
			handled.Add(1)
			return nil
		})
		for range 5 {
			time.Sleep(6 * time.Second)
			require.Empty(t, fl.metadata())
		}
		require.NoError(t, c.Close())
		require.Equal(t, handled.Load(), fl.offset())
		require.Empty(t, fl.metadata())
	})
}

func TestASlowCallHoldsUpNoOtherKeyAndIsStillReported(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		w, release := &picky{isBad: func(int) bool { return false }}, make(chan struct{})
		c, log := fl.logged(quiet)
		running(t, c, func(ctx context.Context, r consumer.Record) error {
			if r.Offset == 3 {
				<-release
				require.Equal(t, "3", string(r.Key))
			}
			return w.handle(ctx, r)
		})
		tr := fl.steadyLoad(50, 0)
		tr.flow(time.Minute, nil)

		waiting, _ := w.state(tr.sent)
		require.Equal(t, 1, waiting)
		require.EqualValues(t, 3, fl.offset())
		require.NotEmpty(t, log.Lines("cause=processing", "offset 3 ", "its handler has not returned"))
		require.Greater(t, c.Health().Stuck, 45*time.Second, "a restart would help")
		close(release)
		fl.awaitOrders()
	})
}

func TestRecordsThatAreLeftBehindStayWithinAnEighthOfTheBudget(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		const budget, size = 8 << 20, 10_000
		cl, err := client.New(client.Cluster(fl.k), client.MemoryBudget(budget))
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, cl.Close()) })
		var mu sync.Mutex
		tried := map[string]bool{} // the bad records of each group
		for _, group := range []string{"a", "b", "with the option"} {
			c, err := consumer.New(cl, consumer.Group(group), consumer.Topics("orders"))
			require.NoError(t, err)
			t.Cleanup(func() { end(t, c) })
			if len(group) > 1 { // it is not refused, although it takes the whole quarter
				running(t, c, (&picky{isBad: func(int) bool { return false }}).handle, consumer.SetAside(budget/4))
				t.Cleanup(func() { require.Zero(t, c.Partitions()[0].Lag()) })
				continue
			}
			running(t, c, func(_ context.Context, r consumer.Record) error {
				if r.Offset%10 > 0 {
					return nil
				}
				mu.Lock()
				defer mu.Unlock()
				tried[fmt.Sprint(group, r.Offset)] = true
				return errWrite
			}, consumer.Attempts(1000))
		}
		fl.steadyLoad(100, size).flow(20*time.Second, nil)

		const inBuffers = 2 * (1 << 20) / size / 10
		mu.Lock()
		defer mu.Unlock()
		require.LessOrEqual(t, len(tried), budget/8/size+inBuffers)
		require.Greater(t, len(tried), budget/16/size+inBuffers)
	})
}
