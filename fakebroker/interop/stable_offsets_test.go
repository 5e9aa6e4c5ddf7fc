package interop

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// thirdOffsetFetch calls a function when three OffsetFetch requests have got a response.
type thirdOffsetFetch struct {
	client.NopObserver
	responses atomic.Int32
	then      func()
}

func (o *thirdOffsetFetch) Requested(e client.RequestEvent) {
	if e.Key == wire.KeyOffsetFetch && e.Err == nil && o.responses.Add(1) == 3 {
		o.then()
	}
}

// TestListedOffsetsAreStable lists offsets that an open transaction is about to commit, at Apache Kafka and at this broker.
func TestListedOffsetsAreStable(t *testing.T) {
	t.Parallel()
	onBothBrokers(t, func(t *testing.T, addr string) {
		ctx, cl := t.Context(), newClient(t, addr)
		a := admin.New(cl)
		createTopic(t, cl, admin.NewTopic{Name: "stable", Partitions: 1, Replicas: 1})
		tp := admin.TopicPartition{Topic: "stable"}
		_, err := a.AlterGroupOffsets(ctx, "stable", map[admin.TopicPartition]admin.NewOffset{tp: {Offset: 3}})
		require.NoError(t, err)
		s, err := txn.New(ctx, cl, "stable")
		require.NoError(t, err)
		defer s.Close()
		tx, err := s.Begin(ctx)
		require.NoError(t, err)
		require.NoError(t, tx.SendOffsets(ctx, "stable", groupmember.Generation{}, map[groupmember.TopicPartition]groupmember.Offset{{Topic: "stable"}: {At: 7}}))

		rows, err := a.ListGroupOffsetsNow(ctx, "stable")
		require.NoError(t, err)
		require.EqualValues(t, 3, rows[0].Offset)
		for _, some := range [][]admin.TopicPartition{{tp}, nil} {
			waiting, cancel := context.WithTimeout(ctx, testTimeout)
			impatient := admin.New(newClient(t, addr, client.Observe(&thirdOffsetFetch{then: cancel})))
			_, err = impatient.ListGroupOffsets(waiting, "stable", some...)
			cancel()
			require.ErrorIs(t, err, context.Canceled)
			require.ErrorIs(t, err, errcode.UnstableOffsetCommit)
		}
		require.NoError(t, tx.Commit(ctx))
		rows, err = a.ListGroupOffsets(ctx, "stable")
		require.NoError(t, err)
		require.EqualValues(t, 7, rows[0].Offset)
	})
}
