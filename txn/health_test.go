package txn_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/txn"
)

// replacedSession returns a session whose commit has just failed, because a new session has taken its id.
func replacedSession(t *testing.T) (*client.Client, *txn.Session) {
	_, cl := cluster(t, 2)
	s := open(t, cl, "billing")
	require.ErrorIs(t, s.Do(t.Context(), func(ctx context.Context, tx *txn.Tx) error {
		_, err := tx.Send(ctx, text("audit", "v"))
		open(t, cl, "billing")
		return err
	}), txn.ErrFenced)
	return cl, s
}

func TestHealthShowsAnEndedSessionWhileCallsFailOnIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl, s := replacedSession(t)
		since := time.Now()
		for range 3 {
			time.Sleep(50 * time.Second)
			h := cl.Health(t.Context())
			require.True(t, h.OK)
			require.Len(t, h.Waits, 1)
			w := h.Waits[0]
			require.Equal(t, []string{"transaction", "billing", "session-ended"}, []string{w.Role, w.Group, w.Cause})
			require.Equal(t, since, w.Since)
			require.ErrorIs(t, w.Err, txn.ErrFenced)
			require.ErrorIs(t, s.Do(t.Context(), writing("v", 0)), txn.ErrFenced)
		}

		require.NoError(t, s.Close())
		require.ErrorIs(t, s.Do(t.Context(), writing("v", 0)), txn.ErrFenced)
		time.Sleep(5 * time.Second)
		require.Empty(t, cl.Health(t.Context()).Waits)
	})
}

func TestHealthForgetsAnEndedSessionThatIsNotUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl, s := replacedSession(t)
		time.Sleep(time.Minute)
		require.Empty(t, cl.Health(t.Context()).Waits, "an alert takes a wait of 90 s")

		require.ErrorIs(t, s.Do(t.Context(), writing("v", 0)), txn.ErrFenced)
		time.Sleep(5 * time.Second)
		waits := cl.Health(t.Context()).Waits
		require.Len(t, waits, 1)
		require.Equal(t, 5*time.Second, time.Since(waits[0].Since), "a later call begins a new wait")
	})
}

func TestProbesFailOnAnEndedSessionUntilItIsReplacedOrClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cl, s := replacedSession(t)
		time.Sleep(5 * time.Second)
		require.NoError(t, cl.Live(), "the program has a newer session")
		require.NoError(t, cl.Ready(t.Context()))

		require.ErrorIs(t, s.Do(t.Context(), writing("v", 0)), txn.ErrFenced)
		require.ErrorIs(t, cl.Ready(t.Context()), txn.ErrFenced)
		time.Sleep(10 * time.Minute)
		require.ErrorIs(t, cl.Live(), txn.ErrFenced)
		require.ErrorContains(t, cl.Live(), "session billing")

		require.NoError(t, s.Close())
		require.NoError(t, cl.Live())
	})
}
