package wait_test

import (
	"context"
	"errors"
	"math"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/client/seam/wait"
)

var errEnded = errors.New("ended by the test")

func TestJitterShortensAWaitByAtMostAFifth(t *testing.T) {
	for _, b := range []backoff.Exponential{
		{First: 100 * time.Millisecond, Most: time.Second},
		{First: time.Nanosecond, Most: math.MaxInt64},
		{First: time.Second, Most: -time.Second},
		{First: -time.Second, Most: time.Second},
		{},
	} {
		for _, failures := range []int{math.MinInt, 0, 1, 2, 5, 63, 64, 65, 1000, math.MaxInt} {
			exact := b.Exact(failures)
			for seed := range uint64(20) {
				d := wait.Backoff(b, failures, seed)
				require.LessOrEqual(t, d, exact, "%+v after %d failures", b, failures)
				require.GreaterOrEqual(t, d, exact-exact/5, "%+v after %d failures", b, failures)
			}
		}
	}
}

func TestOnlyASeedRepeatsTheJitter(t *testing.T) {
	waits := func(seed uint64) (all []time.Duration) {
		for failures := range 8 {
			all = append(all, wait.Backoff(backoff.Exponential{First: time.Hour}, failures, seed))
		}
		return all
	}
	require.Equal(t, waits(1), waits(1))
	require.NotEqual(t, waits(1)[0], waits(1)[1])
	require.NotEqual(t, waits(0), waits(0))
	for _, d := range waits(1) {
		require.NotContains(t, waits(2), d)
	}
}

func TestSleepEndsWithItsTimeOrItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Minute, errEnded)
		defer cancel()
		for _, d := range []time.Duration{-time.Second, 0, time.Second} {
			require.NoError(t, wait.Sleep(ctx, d))
		}
		require.Equal(t, time.Second, time.Since(began))
		require.ErrorIs(t, wait.Sleep(ctx, math.MaxInt64), errEnded)
		require.Equal(t, time.Minute, time.Since(began))
		for range 50 { // a select alone would choose at random
			require.ErrorIs(t, wait.Sleep(ctx, 0), errEnded)
		}
	})
}

func TestNotifyWakesThoseThatWaitAndNoLaterOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s wait.Signal
		var mu sync.Mutex
		var waiters sync.WaitGroup
		s.Notify()
		woken := 0
		for range 3 {
			waiters.Go(func() {
				mu.Lock()
				defer mu.Unlock()
				assert.NoError(t, s.Wait(t.Context(), &mu))
				woken++
			})
		}
		synctest.Wait()
		require.Zero(t, woken)
		early := s.Next()
		s.Notify()
		waiters.Wait()
		<-early
		require.Equal(t, 3, woken)

		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Minute, errEnded)
		defer cancel()
		mu.Lock()
		require.ErrorIs(t, s.Wait(ctx, &mu), errEnded)
		require.False(t, mu.TryLock(), "Wait returns with the lock")
	})
}

func TestEveryIsDueAtOnceAndThenAfterEachPeriod(t *testing.T) {
	var e wait.Every
	var due []int
	for _, second := range []int{0, 0, 59, 60, 119, 500, 559, 560} {
		if e.Due(time.Unix(int64(second), 0), time.Minute) {
			due = append(due, second)
		}
	}
	require.Equal(t, []int{0, 60, 500, 560}, due)
	require.True(t, e.Due(time.Unix(560, 0), 0))
	require.True(t, e.Due(time.Unix(560, 0), -time.Second))
}

func TestInboxMakesEachAcceptedCallInOrder(t *testing.T) {
	var b wait.Inbox
	var made []int
	post := func(n int) bool { return b.Post(func() { made = append(made, n) }) }
	post(1)
	b.Post(func() {
		post(3)
		b.Close()
	})
	post(2)
	require.True(t, b.Drain(), "a call is left")
	require.Equal(t, []int{1, 2}, made)
	require.False(t, post(4))
	require.False(t, b.Drain())
	require.Equal(t, []int{1, 2, 3}, made)
}

func TestInboxEndsTheWaitOfItsOwner(t *testing.T) {
	for name, wake := range map[string]func(*wait.Inbox){
		"Post":  func(b *wait.Inbox) { b.Post(func() {}) },
		"Close": (*wait.Inbox).Close,
	} {
		var b wait.Inbox
		before, cancel := b.Waiting(t.Context())
		require.NoError(t, before.Err(), name)
		wake(&b)
		require.Error(t, before.Err(), name)
		cancel()
		after, cancel := b.Waiting(t.Context())
		require.Error(t, after.Err(), name)
		cancel()
	}
}
