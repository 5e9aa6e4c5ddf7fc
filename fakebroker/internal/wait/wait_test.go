package wait_test

import (
	"context"
	"errors"
	"math"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

var errEnded = errors.New("ended by the test")

func TestBackoffDoublesUpToItsLimit(t *testing.T) {
	b := wait.Backoff{First: 10, Most: 50}
	for failures, want := range []time.Duration{10, 10, 20, 40, 50, 50} {
		require.Equal(t, want, b.After(failures), "failure %d", failures)
	}
	b.Most = math.MaxInt64
	for failures := 1; failures < 200; failures++ {
		require.GreaterOrEqual(t, b.After(failures), b.After(failures-1), "failure %d", failures)
	}
	require.Equal(t, b.Most, b.After(math.MaxInt))
}

func TestBackoffWithOddSettings(t *testing.T) {
	for b, want := range map[wait.Backoff]time.Duration{
		{}:                                       0,
		{Most: time.Second}:                      0,
		{First: time.Second}:                     0,
		{First: -time.Second, Most: time.Second}: 0,
		{First: time.Second, Most: -time.Second}: 0,
		{First: time.Minute, Most: time.Second}:  time.Second,
	} {
		for _, failures := range []int{math.MinInt, 0, 1, 2, 64, 65, math.MaxInt} {
			require.Equal(t, want, b.After(failures), "%+v after %d failures", b, failures)
		}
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

func TestPauseReportsWhetherItWasStopped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stop := make(chan struct{})
		time.AfterFunc(time.Minute, func() { close(stop) })
		require.True(t, wait.Pause(stop, time.Second))
		require.False(t, wait.Pause(stop, time.Hour))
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
				<-s.Next()
				mu.Lock()
				defer mu.Unlock()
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
	b := wait.NewInbox(2)
	var made []int
	post := func(n int) error { return b.Post(func() { made = append(made, n) }) }
	require.Empty(t, b.Ready())
	require.NoError(t, post(1))
	require.NoError(t, post(2))
	require.ErrorIs(t, post(3), wait.ErrFull)
	require.Equal(t, 2, b.Len())
	require.Len(t, b.Ready(), 1)
	b.Drain()
	require.NoError(t, post(4))
	b.Close()
	require.ErrorIs(t, post(5), wait.ErrClosed)
	b.Drain()
	require.Equal(t, []int{1, 2, 4}, made)
}
