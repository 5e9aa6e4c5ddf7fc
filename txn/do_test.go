package txn_test

import (
	"context"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// writing returns a function for Do that takes some time, and writes one record.
func writing(value string, takes time.Duration) func(context.Context, *txn.Tx) error {
	return func(ctx context.Context, tx *txn.Tx) error {
		time.Sleep(takes)
		return tx.Submit(ctx, text("audit", value), nil)
	}
}

func within(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}

// Together they take longer than a third of the timeout.
func TestConcurrentCallsOfDoTakeTurns(t *testing.T) {
	inBubbles(t, func(t *testing.T, level int16) {
		_, cl := cluster(t, level)
		s := open(t, cl, "billing")
		var calls sync.WaitGroup
		var want []string
		for i := range 8 {
			want = append(want, strconv.Itoa(i))
			calls.Go(func() { assert.NoError(t, s.Do(t.Context(), writing(strconv.Itoa(i), 5*time.Second))) })
			synctest.Wait()
		}
		calls.Wait()
		require.Equal(t, want, committed(t, cl, "audit"))
	})
}

func TestDoWaitsForACallWhoseCommitFails(t *testing.T) {
	inBubbles(t, func(t *testing.T, level int16) {
		k, cl := cluster(t, level)
		s := open(t, cl, "billing")
		k.Inject(fault.Produce().Error(errcode.InvalidRecord).Times(1))
		go func() { assert.Error(t, s.Do(t.Context(), writing("refused", time.Second))) }()
		synctest.Wait()
		require.NoError(t, s.Do(t.Context(), writing("next", 0)))
		require.Equal(t, []string{"next"}, committed(t, cl, "audit"))
	})
}

func TestADoThatGivesUpLeavesTheOtherAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, cl := cluster(t, 2)
		s := open(t, cl, "billing")
		var calls sync.WaitGroup
		calls.Go(func() { assert.NoError(t, s.Do(t.Context(), writing("first", 5*time.Second))) })
		synctest.Wait()
		for _, limit := range []time.Duration{2 * time.Second, time.Second} { // the second waits behind the first
			calls.Go(func() {
				began := time.Now()
				err := s.Do(within(t, limit), writing("late", 0))
				assert.ErrorIs(t, err, context.DeadlineExceeded)
				assert.Equal(t, txn.Abortable, txn.Class(err))
				assert.Equal(t, limit, time.Since(began))
			})
			synctest.Wait()
		}
		calls.Wait()
		require.Equal(t, []string{"first"}, committed(t, cl, "audit"))
	})
}

func TestANestedDoDoesNotHang(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, cl := cluster(t, 2)
		s := open(t, cl, "billing", txn.TransactionTimeout(30*time.Second))
		requireOpenAfter := func(ctx context.Context, d time.Duration) {
			began := time.Now()
			require.ErrorIs(t, s.Do(ctx, writing("inner", 0)), txn.ErrOpen)
			require.Equal(t, d, time.Since(began))
		}
		require.NoError(t, s.Do(t.Context(), func(ctx context.Context, tx *txn.Tx) error {
			requireOpenAfter(ctx, 0)
			requireOpenAfter(t.Context(), 10*time.Second)
			require.NoError(t, writing("outer", 0)(ctx, tx))
			require.NoError(t, tx.Commit(ctx))
			return s.Do(context.WithoutCancel(ctx), writing("after", 0))
		}))

		tx, err := s.Begin(t.Context())
		require.NoError(t, err)
		requireOpenAfter(t.Context(), 0)
		require.NoError(t, tx.Abort(t.Context()))
		require.Equal(t, []string{"outer", "after"}, committed(t, cl, "audit"))
	})
}

func TestCloseEndsTheCallsOfDoThatWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, cl := cluster(t, 2)
		s := open(t, cl, "billing")
		var calls sync.WaitGroup
		for range 3 {
			calls.Go(func() { assert.Error(t, s.Do(t.Context(), writing("v", time.Second))) })
		}
		synctest.Wait()
		began := time.Now()
		require.NoError(t, s.Close())
		calls.Wait()
		require.Equal(t, time.Second, time.Since(began))
	})
}

func TestADoThatGivesUpHasTheBrokersRefusal(t *testing.T) {
	inBubbles(t, func(t *testing.T, level int16) {
		k, cl := cluster(t, level)
		s := open(t, cl, "billing")
		require.NoError(t, s.Do(t.Context(), writing("v", 0)))
		k.Inject(fault.Produce().Error(errcode.NotEnoughReplicas))
		for _, limit := range []time.Duration{500 * time.Millisecond, 5 * time.Second} {
			err := s.Do(within(t, limit), writing("v", 0))
			require.ErrorIs(t, err, context.DeadlineExceeded)
			require.ErrorIs(t, err, errcode.NotEnoughReplicas)
		}
	})
}

func TestARecordOfATransactionThatTookTooLongSaysSo(t *testing.T) {
	inBubbles(t, func(t *testing.T, level int16) {
		_, cl := cluster(t, level)
		s := open(t, cl, "billing", txn.TransactionTimeout(10*time.Second))
		err := s.Do(t.Context(), func(ctx context.Context, tx *txn.Tx) error {
			_, err := tx.Send(ctx, text("audit", "early"))
			require.NoError(t, err)
			return writing("late", 30*time.Second)(ctx, tx)
		})
		require.ErrorIs(t, err, txn.ErrTimedOut)
	})
}

func TestAnOverloadedSessionKeepsItsRate(t *testing.T) {
	for _, takes := range []time.Duration{100 * time.Millisecond, 600 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			const length, apart = 12 * time.Second, 30 * time.Millisecond
			_, cl := cluster(t, 2)
			s := open(t, cl, "billing")
			var calls sync.WaitGroup
			for range length / apart {
				calls.Go(func() { _ = s.Do(within(t, time.Second), writing("paid", takes)) })
				time.Sleep(apart)
			}
			calls.Wait()
			require.Greater(t, len(committed(t, cl, "audit")), int(length/takes)*8/10)
		})
	}
}

func TestCallsThatHaveSteppedAsideStillGetTheirTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, cl := cluster(t, 2)
		s := open(t, cl, "billing")
		var calls sync.WaitGroup
		for range 8 {
			calls.Go(func() { assert.NoError(t, s.Do(within(t, 9*time.Second), writing("paid", time.Second))) })
		}
		calls.Wait()
	})
}

// idling returns a function for Do that takes some time, and needs no broker.
func idling(takes time.Duration) func(context.Context, *txn.Tx) error {
	return func(context.Context, *txn.Tx) error {
		time.Sleep(takes)
		return nil
	}
}

// Workers keep the session busy. In the order of arrival, a call takes at most 0.43 s, 0.94 s and 0.9 s of its second.
func TestNoCallFailsOnASessionThatHasTimeForAll(t *testing.T) {
	for workers, takes := range map[int]time.Duration{16: 24 * time.Millisecond, 37: 24 * time.Millisecond, 3: 180 * time.Millisecond} {
		for _, ofWorkers := range []time.Duration{time.Second, time.Hour} {
			synctest.Test(t, func(t *testing.T) {
				_, cl := cluster(t, 2)
				s := open(t, cl, "billing")
				busy, stop := context.WithCancel(t.Context())
				var calls sync.WaitGroup
				defer calls.Wait()
				defer stop()
				for range workers {
					calls.Go(func() {
						for busy.Err() == nil {
							assert.NoError(t, s.Do(within(t, ofWorkers), idling(takes)))
						}
					})
				}
				for i := range 36 {
					if i == 18 { // a call that has no chance must not make the others fail
						require.Error(t, s.Do(within(t, time.Millisecond), idling(takes)))
					}
					require.NoError(t, s.Do(within(t, time.Second), idling(takes)), "call %d beside %d workers", i, workers)
				}
			})
		}
	}
}

// Three times as many calls come as the session can commit. One in ten takes 400 ms of its second, and the others 50.
func TestAnOverloadedSessionServesFreshCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, cl := cluster(t, 2)
		s := open(t, cl, "billing")
		random := rand.New(rand.NewPCG(1, 1))
		var calls sync.WaitGroup
		var slow, all, waited atomic.Int64
		for range 2000 {
			takes := 50 * time.Millisecond
			if random.IntN(10) == 0 {
				takes = 400 * time.Millisecond
			}
			calls.Go(func() {
				began := time.Now()
				if s.Do(within(t, time.Second), writing("paid", takes)) != nil {
					return
				}
				all.Add(1)
				waited.Add(int64(time.Since(began) - takes))
				if takes > 50*time.Millisecond {
					slow.Add(1)
				}
			})
			time.Sleep(28 * time.Millisecond)
		}
		calls.Wait()
		wait := time.Duration(waited.Load() / all.Load())
		t.Logf("%d calls commit, %d of them slow ones, after a mean wait of %s", all.Load(), slow.Load(), wait)
		require.Greater(t, slow.Load(), all.Load()/15)
		require.Less(t, wait, 300*time.Millisecond)
	})
}
