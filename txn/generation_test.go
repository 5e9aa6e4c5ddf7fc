package txn_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn"
)

// A consumer loses its partitions and joins again in the background. Neither "no member" nor the new membership may vouch for the
// records of the old one: they are read again.
func TestOffsetsOfRecordsFromALostPartitionAreRefused(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		synctest.Test(t, func(t *testing.T) {
			k, cl := cluster(t, 2)
			s := open(t, cl, "worker")
			require.NoError(t, s.Do(t.Context(), func(_ context.Context, tx *txn.Tx) error { submit(t, tx, "in", "a"); return nil }))
			c, err := consumer.New(cl, consumer.Group("g"), consumer.Topics("in"), consumer.From(consumer.Earliest), consumer.ManualCommit(),
				func(cfg *consumer.Config) { cfg.Group.Protocol = protocol })
			require.NoError(t, err)
			defer c.Close()
			done := func(ctx context.Context, tx *txn.Tx) error { return tx.SendOffsets(ctx, "g", c.Generation(), at(1)) }

			_, err = c.Poll(t.Context(), 1)
			require.NoError(t, err)
			require.NoError(t, k.ExpireSession(t.Context(), "g", c.Generation().MemberID))
			time.Sleep(20 * time.Second)
			require.ErrorIs(t, s.Do(t.Context(), done), consumer.ErrLost, protocol)

			again, err := c.Poll(t.Context(), 1)
			require.NoError(t, err)
			require.Zero(t, again[0].Offset)
			require.NoError(t, s.Do(t.Context(), done))
		})
	}
}
