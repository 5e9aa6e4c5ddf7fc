package backoff_test

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
)

func TestBackoffDoublesWithinJitterAndEndsAtMost(t *testing.T) {
	b := backoff.Exponential{First: 100 * time.Millisecond, Most: time.Second}
	r := backoff.NewRand(7)
	for failures, exact := range []time.Duration{0, 100, 200, 400, 800, 1000, 1000} {
		exact *= time.Millisecond
		if failures > 0 {
			require.Equal(t, exact, b.Exact(failures))
		}
		for range 100 {
			d := b.After(failures, &r)
			require.GreaterOrEqual(t, d, exact*8/10)
			require.LessOrEqual(t, d, min(exact*12/10, time.Second))
		}
	}
	require.Zero(t, backoff.Exponential{}.After(5, &r))
}

func TestBackoffWithoutALimitDoesNotOverflow(t *testing.T) {
	b := backoff.Exponential{First: 100 * time.Millisecond, Most: math.MaxInt64}
	r := backoff.NewRand(7)
	for failures := 2; failures < 200; failures++ {
		require.GreaterOrEqual(t, b.Exact(failures), b.Exact(failures-1), "failure %d", failures)
		require.GreaterOrEqual(t, b.After(failures, &r), b.Exact(failures)/4*3, "failure %d", failures)
	}
	require.Equal(t, b.Most, b.Exact(math.MaxInt))
}

func TestBackoffWithOddSettings(t *testing.T) {
	for b, want := range map[backoff.Exponential]time.Duration{
		{}:                                       0,
		{Most: time.Second}:                      0,
		{First: -time.Second, Most: time.Second}: 0,
		{First: time.Second}:                     time.Second,
		{First: time.Second, Most: -time.Second}: time.Second,
	} {
		for _, failures := range []int{math.MinInt, 0, 1, 2, 64, 65, math.MaxInt} {
			require.Equal(t, want, b.Exact(failures), "%+v after %d failures", b, failures)
		}
	}
}

func TestRandRepeatsFromItsSeed(t *testing.T) {
	a := backoff.NewRand(42)
	b := a
	for range 100 {
		require.Equal(t, a.Uint64(), b.Uint64())
		n := a.Intn(10)
		require.Equal(t, n, b.Intn(10))
		require.Less(t, n, 10)
	}
}
