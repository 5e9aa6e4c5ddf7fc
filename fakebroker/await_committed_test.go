package fakebroker_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// Markers and aborted records have offsets, but no consumer commits them.
func TestCommittedRecordsAreAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 2))
		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		commit := func(offset int64) {
			_, err := admin.New(cl).AlterGroupOffsets(t.Context(), "billing", map[admin.TopicPartition]admin.NewOffset{{Topic: "orders"}: {Offset: offset}})
			require.NoError(t, err)
		}
		wait := func() error {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			return k.AwaitCommitted(ctx, "billing", "orders")
		}
		require.ErrorContains(t, wait(), "the group has neither members nor offsets")
		commit(0)
		require.NoError(t, wait(), "there are no records")

		s, err := txn.New(t.Context(), cl, "shop")
		require.NoError(t, err)
		defer s.Close()
		write := func(end func(*txn.Tx, context.Context) error) {
			tx, err := s.Begin(t.Context())
			require.NoError(t, err)
			_, err = tx.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte("book")}.To(0))
			require.NoError(t, err)
			require.NoError(t, end(tx, t.Context()))
		}
		write((*txn.Tx).Commit) // offset 0, marker 1
		require.ErrorContains(t, wait(), "orders-0 has a record at offset 0 that the group has not committed")
		commit(1)
		require.NoError(t, wait())
		write((*txn.Tx).Abort) // offset 2, marker 3
		require.NoError(t, wait())
		tx, err := s.Begin(t.Context())
		require.NoError(t, err)
		_, err = tx.Send(t.Context(), producer.Record{Topic: "orders", Value: []byte("book")}.To(0)) // offset 4, marker 5
		require.NoError(t, err)
		require.ErrorContains(t, wait(), "orders-0 has an open transaction at offset 4")
		require.NoError(t, tx.Commit(t.Context()))
		require.ErrorContains(t, wait(), "orders-0 has a record at offset 4")
		time.AfterFunc(500*time.Millisecond, func() { commit(5) })
		require.NoError(t, wait())
		require.ErrorContains(t, k.AwaitCommitted(timedOut(t), "billing", "missing"), "missing-0 does not exist")
	})
}

func timedOut(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	t.Cleanup(cancel)
	return ctx
}
