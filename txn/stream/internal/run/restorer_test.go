package run

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// A worker that has lost a task may ask for its state later than the new owner.
func TestALateClaimOfAFormerOwnerDoesNotStallTheOwner(t *testing.T) {
	for _, givesUp := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			i := &instance{log: slog.New(slog.DiscardHandler), layout: &machine.Layout{Plan: &machine.Plan{}, Tasks: 1}}
			r := &restorer{instance: i, copies: make([]standby, 1)}
			granted := make(chan error, 1)
			owner, stop := context.WithTimeout(t.Context(), time.Minute)
			defer stop()
			go func() {
				_, err := r.acquire(owner, 0, nil, func(int64) {})
				granted <- err
			}()
			synctest.Wait()
			former, lose := context.WithCancel(t.Context())
			defer lose()
			go func() { _, _ = r.acquire(former, 0, nil, func(int64) {}) }()
			if synctest.Wait(); givesUp {
				lose()
			}
			synctest.Wait()
			r.inbox.Drain()
			for r.serve(0) != nil {
			}
			require.NoError(t, <-granted)
		})
	}
}

func TestTheTimeoutLeavesRoomForALongTransaction(t *testing.T) {
	require.Equal(t, 10*time.Second, Config{CommitEvery: 100 * time.Millisecond}.timeout())
	require.Equal(t, time.Minute, Config{CommitEvery: 30 * time.Second}.timeout())
}
