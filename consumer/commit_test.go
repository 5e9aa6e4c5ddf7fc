package consumer_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
)

func TestNothingIsCommittedBeforeTheHandlerReturnsNil(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 10)
		a := fl.member(consumer.AutoCommit(100 * time.Millisecond))
		release := make(chan struct{})
		stop := running(t, a, func(ctx context.Context, r consumer.Record) error {
			if r.Offset == 6 {
				select {
				case <-release:
				case <-ctx.Done():
					return ctx.Err()
				}
			}
			return nil
		})
		time.Sleep(2 * time.Second)
		require.EqualValues(t, 6, a.Membership().Claims[0].Committed, "7 to 9 are done, but not without a gap")
		require.ErrorIs(t, stop(), context.Canceled)
		require.Equal(t, map[int32]int64{0: 6}, fl.committed(0), "the end of ctx consumes nothing")
		// The next read on the same consumer gets exactly the records that are not done.
		rs, err := a.Poll(within(t, time.Minute), 100)
		require.NoError(t, err)
		require.EqualValues(t, 6, rs[0].Offset)
	})
}

func TestAutoCommitCommitsWhatIsProcessedNotWhatWasPolled(t *testing.T) {
	withFleet(t, 1, func(t *testing.T, fl *fleet) {
		write(t, fl.cl, "orders", 0, 100)
		a := fl.member(consumer.AutoCommit(50 * time.Millisecond))
		_, err := a.Poll(within(t, time.Minute), 100)
		require.NoError(t, err)
		time.Sleep(10 * time.Second)
		require.EqualValues(t, 0, a.Membership().Claims[0].Committed, "all of it is in progress")
		require.NoError(t, a.Commit(within(t, time.Minute)))
		require.EqualValues(t, 100, a.Membership().Claims[0].Committed)
	})
}
