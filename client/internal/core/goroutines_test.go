package core

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestGoroutinesStartNoneOnceTheOwnerWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var g Goroutines
		require.True(t, g.Go(func() { time.Sleep(time.Minute) }))
		soon, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.ErrorIs(t, g.Wait(soon), context.DeadlineExceeded)

		require.False(t, g.Go(func() { t.Error("it was started") }))
		require.False(t, g.Close(), "Wait has closed it")
		require.NoError(t, g.Wait(t.Context()))
		require.NoError(t, g.Wait(soon), "an ended ctx does not matter when all are gone")
	})
}
