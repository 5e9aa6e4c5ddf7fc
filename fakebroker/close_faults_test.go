package fakebroker_test

import (
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker"
)

// A schedule may outlive its cluster. A fault that begins then must not keep any call waiting.
func TestNoFaultBeginsAfterClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t)
		wait := k.Play(within(t, time.Hour), fakebroker.Schedule{{For: time.Second, Broker: 1, Is: fakebroker.Killed}})
		require.NoError(t, k.Close())
		k.InjectDisk(fakebroker.DiskFault{Err: syscall.EIO})
		k.Net().Drop(1, fakebroker.Clients)

		began := time.Now()
		_, err := k.DialContext(within(t, time.Hour), "tcp", k.Addrs()[0])
		require.Error(t, err)
		require.ErrorIs(t, wait(), fakebroker.ErrStopped)
		require.Equal(t, time.Second, time.Since(began))
	})
}

func TestCloseEndsAStartThatWaitsForAController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Brokers(3))
		require.NoError(t, k.Stop(t.Context(), 1))
		require.NoError(t, k.Pause(t.Context(), 2, 3))
		restarted := make(chan error, 1)
		go func() { restarted <- k.Restart(t.Context(), 1) }()
		synctest.Wait()
		require.NoError(t, k.Close())
		require.ErrorIs(t, <-restarted, fakebroker.ErrStopped)
	})
}
