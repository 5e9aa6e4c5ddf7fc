package consumer_test

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	clientseam "github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
)

// In these tests, orders-0 has 1,000 records. Each tenth, from offset 3 on, has a key whose endpoint is down.
const allRecords, downRecords, goodRecords = 1000, 100, 900

func isDown(i int) bool { return i%10 == 3 }

func oneKeyIsDown(i int) string {
	if isDown(i) {
		return "down"
	}
	return fmt.Sprint(i % 97)
}

func ownKeys(i int) string { return fmt.Sprint(i) }

// endpoint is a handler that fails for those records until it is back.
type endpoint struct {
	tally
	t       *testing.T
	back    atomic.Bool
	attempt atomic.Int64 // of the last call for offset 3
	newest  sync.Map     // offset of each key's last success
}

func (e *endpoint) handle(ctx context.Context, r consumer.Record) error {
	if r.Offset == 3 {
		e.attempt.Store(int64(consumer.Attempt(ctx)))
	}
	if i, _ := strconv.Atoi(string(r.Value)); isDown(i) && !e.back.Load() {
		return errWrite
	}
	e.add(r)
	return nil
}

func (e *endpoint) inOrder(ctx context.Context, r consumer.Record) error {
	err := e.handle(ctx, r)
	if err == nil {
		if before, known := e.newest.Swap(string(r.Key), r.Offset); known {
			assert.Less(e.t, before, r.Offset, "key %s", r.Key)
		}
	}
	return err
}

func asideOptions(more ...consumer.RunOption) []consumer.RunOption {
	return append([]consumer.RunOption{consumer.SetAside(1 << 20), consumer.Buffer(50), consumer.Attempts(10_000)}, more...)
}

// withKeyDown runs f after a member has finished the good records, and has closed.
func withKeyDown(t *testing.T, f func(t *testing.T, fl *fleet, e *endpoint), opts ...fakebroker.Option) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		e := &endpoint{t: t}
		fl.writeKeys(allRecords, oneKeyIsDown)
		c := fl.member(quiet)
		running(t, c, e.handle, asideOptions()...)
		time.Sleep(10 * time.Second)
		require.NoError(t, c.Close())
		e.once(t, goodRecords)
		require.EqualValues(t, 3, fl.offset())
		f(t, fl, e)
	}, opts...)
}

// metadata returns what is stored beside the offset of orders-0.
func (fl *fleet) metadata() string {
	offsets, err := fl.admin().ListGroupOffsets(fl.t.Context(), "g", tp("orders", 0))
	require.NoError(fl.t, err)
	return offsets[0].Metadata
}

func (fl *fleet) awaitOrders() {
	fl.t.Helper()
	require.NoError(fl.t, fl.k.AwaitCommitted(within(fl.t, time.Minute), "g", "orders"))
}

func TestAWaitingKeyHoldsUpNoOtherThroughDeploys(t *testing.T) {
	ways := map[string]func(*testing.T, *consumer.Consumer, *endpoint) func() error{
		"Run": func(t *testing.T, c *consumer.Consumer, e *endpoint) func() error {
			return running(t, c, e.inOrder, asideOptions()...)
		},
		"RunBatches": func(t *testing.T, c *consumer.Consumer, e *endpoint) func() error {
			return batching(t, c, func(ctx context.Context, batch []consumer.Record) error {
				failed := consumer.BatchErrors{}
				for i, r := range batch {
					if err := e.inOrder(ctx, r); err != nil {
						failed[i] = err
					}
				}
				return failed
			}, asideOptions(consumer.BatchRecords(20))...)
		},
	}
	keyings := map[string]func(int) string{"one key": oneKeyIsDown, "many keys": ownKeys}
	for way, keys := range pairs(t, namesOf(ways), namesOf(keyings)) {
		run, key := ways[way], keyings[keys]
		t.Run(way+"/"+keys, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				e := &endpoint{t: t}
				fl.writeKeys(allRecords, key)
				for _, kill := range []bool{false, true, false} {
					c := fl.member()
					stop := run(t, c, e)
					time.Sleep(20 * time.Second)
					e.once(t, goodRecords)
					require.ErrorIs(t, stop(), context.Canceled)
					run(t, c, e)
					time.Sleep(10 * time.Second)
					if kill {
						c.Abandon()
					}
					require.NoError(t, c.Close())
				}

				e.back.Store(true)
				run(t, fl.member(), e)
				fl.awaitOrders()
				e.once(t, allRecords)
				require.Empty(t, fl.metadata())
			})
		})
	}
}

func TestAMemberWithoutTheOptionHonoursTheListAndPassesItOn(t *testing.T) {
	withKeyDown(t, func(t *testing.T, fl *fleet, e *endpoint) {
		c := fl.member()
		running(t, c, e.handle, consumer.Buffer(10), consumer.Attempts(1000))
		time.Sleep(20 * time.Second)
		require.NoError(t, c.Close())

		e.back.Store(true)
		running(t, fl.member(), e.handle)
		fl.awaitOrders()
		e.once(t, allRecords)
	})
}

func TestAHandoverWhileReadingAgainCarriesTheUnreadEntriesOn(t *testing.T) {
	withKeyDown(t, func(t *testing.T, fl *fleet, e *endpoint) {
		e.back.Store(true)
		for range 3 {
			c := fl.member()
			running(t, c, func(ctx context.Context, r consumer.Record) error {
				time.Sleep(time.Second)
				return e.inOrder(ctx, r)
			}, asideOptions(consumer.Buffer(4), consumer.SetAside(2<<10))...)
			time.Sleep(12 * time.Second)
			began := time.Now()
			require.NoError(t, c.Close())
			require.Less(t, time.Since(began), 2*time.Second, "only the running call is waited for")
		}
		require.Less(t, e.len(), allRecords)
		running(t, fl.member(), e.inOrder)
		fl.awaitOrders()
		e.once(t, allRecords)
	})
}

func TestDeploysNeitherResetAttemptsNorUseThemUp(t *testing.T) {
	withKeyDown(t, func(t *testing.T, fl *fleet, e *endpoint) {
		last := e.attempt.Load()
		require.Greater(t, last, int64(5))
		for range 3 {
			e.attempt.Store(0)
			c := fl.member()
			running(t, c, e.handle, asideOptions()...)
			time.Sleep(2 * time.Second)
			require.NoError(t, c.Close())
			require.Equal(t, last, e.attempt.Load())
		}
	})
}

func TestInterceptorsSeeNoFinishedRecordAndMayChangeKeys(t *testing.T) {
	withKeyDown(t, func(t *testing.T, fl *fleet, e *endpoint) {
		var seen atomic.Int64
		c := fl.member(consumer.Intercept(func(r *consumer.Record) {
			seen.Add(1)
			r.Key = []byte("another")
		}))
		running(t, c, e.handle, asideOptions()...)
		time.Sleep(20 * time.Second)
		require.NoError(t, c.Close())
		require.EqualValues(t, downRecords, seen.Load())

		e.back.Store(true)
		running(t, fl.member(), e.handle)
		fl.awaitOrders()
		e.once(t, allRecords)
	})
}

func TestRecordsThatAreSetAsideAreUnfinished(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		e := &endpoint{t: t}
		fl.writeKeys(allRecords, oneKeyIsDown)
		c, ended := fl.member(consumer.UntilEnd()), make(chan error, 1)
		go func() {
			ended <- c.Run(t.Context(), func(ctx context.Context, r consumer.Record) error {
				if r.Offset%100 == 99 {
					assert.NoError(t, c.CommitRecords(ctx, r))
				}
				return e.handle(ctx, r)
			}, asideOptions()...)
		}()

		require.ErrorIs(t, c.CaughtUp(within(t, 20*time.Second)), context.DeadlineExceeded)
		require.Empty(t, ended)
		require.EqualValues(t, 3, fl.offset())
		e.back.Store(true)
		require.NoError(t, <-ended)
		e.once(t, allRecords)
	})
}

func TestAWaitingKeyShowsAndFailsNoProbe(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		e := &endpoint{t: t}
		fl.writeKeys(allRecords, oneKeyIsDown)
		c, log := fl.logged(quiet)
		running(t, c, e.handle, asideOptions(consumer.RetryBackoffMax(time.Minute))...)
		for range 12 {
			time.Sleep(35 * time.Second)
			require.True(t, c.Health().OK)
			require.Less(t, c.Health().Stuck, 15*time.Second)
			waits := c.Client().Metrics().Waits
			require.Len(t, waits, 1)
			require.Equal(t, "key", waits[0].Cause)
		}
		require.NotEmpty(t, log.Lines("cause=key", "offset 3 ", "waits for attempt", errWrite.Error()))

		lag := c.Client().Metrics().Lag[0]
		require.EqualValues(t, downRecords, lag.Lag)
		require.InDelta(t, downRecords, lag.SetAside, 5, "the others are in the buffer")
		require.Greater(t, lag.SetAsideAge, 6*time.Minute)
		asked, err := c.Lag(t.Context())
		require.NoError(t, err)
		require.EqualValues(t, downRecords, asked[tp("orders", 0)])

		_, err = fl.admin().DeleteRecords(t.Context(), map[admin.TopicPartition]int64{tp("orders", 0): 5})
		require.NoError(t, err)
		time.Sleep(30 * time.Second)
		require.Len(t, log.Lines("retention has deleted records that are still unfinished", "offset=3"), 1)
		require.NoError(t, c.Close())
		require.Empty(t, log.Lines("processed again"))
	})
}

func TestAFullRoomStopsOnlyItsPartition(t *testing.T) {
	withFleet(t, 2, func(t *testing.T, fl *fleet) {
		e := &endpoint{t: t}
		fl.writeKeys(4000, oneKeyIsDown)
		var others atomic.Int64
		c, log := fl.logged(quiet)
		running(t, c, func(ctx context.Context, r consumer.Record) error {
			if r.Partition == 0 {
				return e.inOrder(ctx, r)
			}
			if r.Offset == 0 && !e.back.Load() {
				return errWrite
			}
			others.Add(1)
			return nil
		}, asideOptions(consumer.SetAside(100<<10))...)
		time.Sleep(40 * time.Second)
		require.Less(t, e.len(), 3000)
		require.NotEmpty(t, log.Lines("cause=handler", "the memory of SetAside is used up"))
		require.True(t, c.Health().OK)

		fl.writeTo("orders", 1, 300)
		time.Sleep(5 * time.Second)
		require.EqualValues(t, 299, others.Load())
		e.back.Store(true)
		fl.awaitOrders()
		e.once(t, 4000)
	})
}

func TestRetriesThatTimeOutLeaveWorkersForOtherKeys(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.slowJobs("orders", 100)
		var good longestWait
		handle := func(ctx context.Context, r consumer.Record) error {
			if string(r.Value) == "slow" {
				time.Sleep(3 * aboutASecond(r))
				return errWrite
			}
			return good.failsOnce(ctx, r)
		}
		c := fl.member()
		running(t, c, handle, asideOptions()...)
		time.Sleep(3 * time.Minute)
		good.isBelow(t, 4*time.Second, fl.writeQuickRecords(50))

		require.NoError(t, c.Close())
		good = longestWait{}
		running(t, fl.member(), handle, asideOptions()...) // its first calls for the listed records are retries too
		time.Sleep(4 * time.Second)
		good.isBelow(t, 4*time.Second, fl.writeQuickRecords(50))
	})
}

func TestRecordsThatAreSetAsideKeepOnlyTheirOwnMemory(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		p, err := producer.New(fl.cl)
		require.NoError(t, err)
		for i := range 2000 {
			submit(t, p, producer.Record{Topic: "orders", Key: fmt.Append(nil, i), Value: make([]byte, 10*kB)})
		}
		require.NoError(t, p.Close())
		fl.createOffsetsTopic()

		before, c := liveHeap(), fl.budgeted(16<<20)
		running(t, c, func(_ context.Context, r consumer.Record) error {
			if r.Offset%50 == 0 {
				return errWrite
			}
			return nil
		}, asideOptions()...)
		time.Sleep(10 * time.Second)
		require.EqualValues(t, 40, c.Partitions()[0].Lag())
		require.Less(t, liveHeap()-before, int64(8<<20), "the responses have 20 MB")

		budget := clientseam.BudgetOf(c.Client())
		require.Greater(t, budget.Resident().Load(), int64(390*kB))
		require.NoError(t, c.Close())
		time.Sleep(time.Second) // for the fetch in flight
		used, _ := budget.Used()
		require.Zero(t, used)
		require.Zero(t, budget.Resident().Load())
	})
}

func TestSetAsideIsRefusedWhereItCannotWork(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		sharing, err := consumer.New(fl.cl, consumer.ShareGroup("q"), consumer.Topics("orders"))
		require.NoError(t, err)
		for want, c := range map[string]*consumer.Consumer{
			"leave ManualCommit out":              fl.member(consumer.ManualCommit()),
			"a share group needs no SetAside":     sharing,
			"at most 524288, a quarter of client": fl.remote(client.MemoryBudget(2 << 20)).reader(),
		} {
			require.ErrorContains(t, c.Run(t.Context(), nop, consumer.SetAside(1<<20)), want)
		}
		require.ErrorContains(t, fl.member().Run(t.Context(), nop, consumer.SetAside(64)), "pass 64<<20")
	})
}

func TestTheConsumersOfAClientShareAQuarterOfItsBudgetForSetAside(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		pod := fl.remote(client.MemoryBudget(4 << 20))
		stop := running(t, pod.reader(), nop, consumer.SetAside(1<<20))
		time.Sleep(time.Second)
		second := pod.reader()
		require.ErrorContains(t, second.Run(within(t, time.Second), nop, consumer.SetAside(1<<20)), "its other consumers have 1048576")

		require.ErrorIs(t, stop(), context.Canceled)
		require.ErrorIs(t, second.Run(within(t, time.Second), nop, consumer.SetAside(1<<20)), context.DeadlineExceeded)
	})
}

func TestAnOutageOfAllKeysIsMoreThanAWaitingKey(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeKeys(30, ownKeys)
		c, log := fl.logged()
		running(t, c, func(context.Context, consumer.Record) error { return errWrite }, asideOptions()...)
		time.Sleep(40 * time.Second)
		require.Len(t, log.Lines("cause=handler", "other keys fail too"), 1)
	})
}

func TestAHotKeyThatFillsTheRoomIsLogged(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		fl.writeKeys(2000, everySecondIsHot)
		c, log := fl.logged()
		running(t, c, func(context.Context, consumer.Record) error {
			time.Sleep(700 * time.Millisecond)
			return nil
		}, asideOptions(consumer.SetAside(20<<10))...)
		time.Sleep(time.Minute)
		require.NotEmpty(t, log.Lines("cause=processing", "the memory of SetAside is used up"))
	})
}

// Each key has a success just before its first failure. Afterwards new records only line up behind the failed ones.
func TestAnOutageIsSeenWhenEachKeyWaitsAlready(t *testing.T) {
	for name, tc := range map[string]struct {
		newRecords int
		cause      string
	}{"with traffic": {15, "cause=handler"}, "bad records in an idle topic": {0, "cause=key"}} {
		t.Run(name, func(t *testing.T) {
			withFleet(t, 1, func(t *testing.T, fl *fleet) {
				c, log := fl.logged()
				running(t, c, func(_ context.Context, r consumer.Record) error {
					if r.Offset < 30 && r.Offset%2 == 1 {
						return nil
					}
					return errWrite
				}, asideOptions(consumer.Concurrency(1))...)
				fl.writeKeys(30, ownKeys)
				time.Sleep(time.Second)
				fl.writeKeys(tc.newRecords, func(i int) string { return ownKeys(2 * i) })

				time.Sleep(40 * time.Second)
				require.Len(t, log.Lines("work waits"), 1)
				require.Len(t, log.Lines("work waits", tc.cause), 1, log.String())
			})
		})
	}
}
