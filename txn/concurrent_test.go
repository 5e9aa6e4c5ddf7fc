package txn_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
)

func inBubbles(t *testing.T, f func(t *testing.T, level int16)) {
	bothKinds(t, func(t *testing.T, level int16) {
		synctest.Test(t, func(t *testing.T) { f(t, level) })
	})
}

// commitInBackground returns when the Commit waits. Its context ends after limit.
func commitInBackground(t *testing.T, tx *txn.Tx, limit time.Duration) <-chan error {
	result := make(chan error, 1)
	go func() {
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		result <- tx.Commit(ctx)
	}()
	synctest.Wait()
	return result
}

func TestAbandonEndsACommitThatHasNoResponse(t *testing.T) {
	inBubbles(t, func(t *testing.T, level int16) {
		k, cl := cluster(t, level)
		s := open(t, cl, "billing")
		tx, err := s.Begin(t.Context())
		require.NoError(t, err)
		submit(t, tx, "audit", "a")
		require.NoError(t, tx.Flush(t.Context()))
		k.Inject(fault.On(wire.KeyEndTxn).Hang())
		result := commitInBackground(t, tx, time.Hour)

		began := time.Now()
		s.Abandon()
		require.Equal(t, txn.OutcomeUnknown, txn.Class(<-result))
		require.Zero(t, time.Since(began))
	})
}

func TestACommitGoesOnWhenAnotherGivesUp(t *testing.T) {
	inBubbles(t, func(t *testing.T, level int16) {
		k, cl := cluster(t, level)
		tx, err := open(t, cl, "billing").Begin(t.Context())
		require.NoError(t, err)
		k.Inject(fault.Produce().Delay(2 * time.Second))
		submit(t, tx, "audit", "a")
		hasty := commitInBackground(t, tx, time.Second)
		patient := commitInBackground(t, tx, 10*time.Second)
		require.Error(t, <-hasty)
		require.NoError(t, <-patient)
		require.Equal(t, []string{"a"}, committed(t, cl, "audit"))
	})
}

func TestAnEndedTransactionCannotSpoilTheNext(t *testing.T) {
	inBubbles(t, func(t *testing.T, level int16) {
		_, cl := cluster(t, level)
		s := open(t, cl, "billing")
		old, err := s.Begin(t.Context())
		require.NoError(t, err)
		require.NoError(t, old.Commit(t.Context()))
		next, err := s.Begin(t.Context())
		require.NoError(t, err)

		ended, cancel := context.WithCancel(t.Context())
		cancel()
		require.Error(t, old.SendOffsets(ended, "group", groupmember.Generation{}, at(1)))
		require.NoError(t, next.Commit(t.Context()))
	})
}
