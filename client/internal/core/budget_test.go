package core

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

func TestFetchingLeavesAQuarterToOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := NewBudget(100)
		fetching := b.ForFetching()
		require.True(t, fetching.TryAcquire(75))
		granted := make(chan error)
		go func() { granted <- fetching.Acquire(t.Context(), 1) }()
		synctest.Wait()
		fetching.Charge(50) // a batch was larger than asked for
		require.True(t, b.TryAcquire(25), "although a fetch waits and the budget is overdrawn")
		require.False(t, b.TryAcquire(1))
		fetching.Release(125)
		require.NoError(t, <-granted)
		require.True(t, b.TryAcquire(74), "others may take what fetching does not")
	})
}

func TestADerivedBudgetIgnoresStuckBytesUntilTheyAreReleased(t *testing.T) {
	b := NewDerivedBudget(100).ForFetching()
	require.True(t, b.TryAcquire(75))
	require.False(t, b.TryAcquire(25))
	b.ExcludeHeld()
	require.True(t, b.TryAcquire(75))
	require.False(t, b.TryAcquire(1))

	b.Release(150)
	require.True(t, b.TryAcquire(75))
	require.False(t, b.TryAcquire(1), "the budget has its first size again")
	b.Grow(1000)
	require.True(t, b.TryAcquire(1000), "fetching gets all that was added")

	chosen := NewBudget(100).ForFetching()
	require.True(t, chosen.TryAcquire(75))
	chosen.ExcludeHeld()
	require.False(t, chosen.TryAcquire(1))
}
