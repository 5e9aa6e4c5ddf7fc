package fakebroker_test

import (
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// Close may be called several times, from several goroutines, and before any client has connected. The bubble fails if a
// goroutine is left.
func TestAnyNumberOfClosesIsRight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k, err := fakebroker.New(fakebroker.Topic("orders", 1), nil)
		require.NoError(t, err)
		var wg sync.WaitGroup
		for range 4 {
			wg.Go(func() { require.NoError(t, k.Close()) })
		}
		wg.Wait()
		require.NoError(t, k.Close())
		require.NoError(t, k.Shutdown(t.Context()))
	})
}

func TestClustersLogNothingUnlessAsked(t *testing.T) {
	var log wiretest.Log
	before := slog.Default()
	slog.SetDefault(log.Logger(slog.LevelDebug))
	defer slog.SetDefault(before)
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
	connect(t, k)
	require.NoError(t, k.Kill(t.Context()))
	require.NoError(t, k.Restart(t.Context()))
	require.NoError(t, k.Close())
	require.Empty(t, log.String())
}
