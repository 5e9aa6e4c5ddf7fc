package fakebroker_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Compaction drops the first records of a group and keeps the later ones, empties batches and leaves gaps: what the coordinators
// load must be the same.
func TestCoordinatorsLoadWhatCompactionLeaves(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := fakebroker.Start(t, fakebroker.Topic("orders", 3), fakebroker.Config("offsets.topic.num.partitions", "1"),
			fakebroker.Config("transaction.state.log.num.partitions", "1"), fakebroker.Config("log.cleaner.delete.retention.ms", "0"))
		ctx := t.Context()
		c := connect(t, k)
		findCoordinator(c, "modern")
		for _, member := range []string{"A", "B"} {
			require.Zero(t, call[*message.ConsumerGroupHeartbeatResponse](c, 1, consumerJoin("modern", member, "orders")).ErrorCode)
		}
		require.Zero(t, call[*message.ConsumerGroupHeartbeatResponse](c, 1, consumerHeartbeat("modern", "B", -1)).ErrorCode, "it leaves")
		require.Zero(t, call[*message.ConsumerGroupHeartbeatResponse](c, 1, consumerHeartbeat("modern", "A", 2)).ErrorCode)
		joinClassic(c, "classic")
		member, _ := joinClassic(c, "gone")
		require.Zero(t, call[*message.LeaveGroupResponse](c, 1, &message.LeaveGroupRequest{GroupId: "gone", MemberId: member}).ErrorCode)
		require.Zero(t, call[*message.DeleteGroupsResponse](c, 1, &message.DeleteGroupsRequest{GroupsNames: []string{"gone"}}).Results[0].ErrorCode)
		for n := range int64(20) {
			require.Equal(t, errcode.None, commitOffset(c, "plain", "", -1, "orders", n))
		}

		cl, err := client.New(client.Cluster(k))
		require.NoError(t, err)
		defer cl.Close()
		for _, id := range []string{"shop", "bank"} {
			s, err := txn.New(ctx, cl, id)
			require.NoError(t, err)
			for n := range 5 {
				tx, err := s.Begin(ctx)
				require.NoError(t, err)
				_, err = tx.Send(ctx, producer.Record{Topic: "orders", Value: []byte(fmt.Sprint(id, n))})
				require.NoError(t, err)
				require.NoError(t, tx.SendOffsets(ctx, id, groupmember.Generation{}, map[groupmember.TopicPartition]groupmember.Offset{{Topic: "orders"}: {At: int64(n)}}))
				if n == 4 {
					require.NoError(t, tx.Abort(ctx))
				} else {
					require.NoError(t, tx.Commit(ctx))
				}
			}
			require.NoError(t, s.Close())
		}

		told := func() (all []string) {
			groups, err := k.Groups(ctx)
			require.NoError(t, err)
			require.Equal(t, []string{"bank", "classic", "modern", "plain", "shop"}, groups)
			for _, id := range groups {
				g, err := k.Group(ctx, id)
				require.NoError(t, err)
				g.History = nil
				all = append(all, fmt.Sprintf("%+v", g))
			}
			for _, id := range []string{"shop", "bank"} {
				x, err := k.AwaitTransaction(ctx, id, func(x *fakebroker.Transaction) bool { return x.State == "CompleteAbort" })
				require.NoError(t, err)
				all = append(all, fmt.Sprintf("%+v", x))
			}
			return all
		}
		reload := func() {
			require.NoError(t, k.ReloadCoordinator(ctx, "modern"))
			require.NoError(t, k.ReloadTransactionCoordinator(ctx, "shop"))
		}
		told()   // the last markers are written after Abort has returned
		reload() // counters begin again
		before := told()
		size := func(topic string) int {
			records, err := k.Records(topic, 0, 0)
			require.NoError(t, err)
			return len(records)
		}
		for round := range 4 {
			offsets, states := size("__consumer_offsets"), size("__transaction_state")
			require.NoError(t, k.Compact(ctx, "__consumer_offsets"))
			require.NoError(t, k.Compact(ctx, "__transaction_state"))
			if round == 0 {
				require.Less(t, size("__consumer_offsets"), offsets/2)
				require.Less(t, size("__transaction_state"), states/2)
			}
			reload()
			require.Equal(t, before, told(), "round %d", round)
			time.Sleep(time.Second)
		}
		require.Equal(t, 2, size("__transaction_state"))
		require.NoError(t, k.Restart(ctx))
		require.Equal(t, before, told())
	})
}

func TestCompactNamesWhatIsWrong(t *testing.T) {
	k := fakebroker.Start(t, fakebroker.Topic("orders", 1))
	require.ErrorIs(t, k.Compact(t.Context(), "orders"), errcode.PolicyViolation)
	require.ErrorIs(t, k.Compact(t.Context(), "other"), errcode.UnknownTopicOrPartition)
	require.NoError(t, k.Stop(t.Context()))
	require.ErrorIs(t, k.Compact(t.Context(), "orders"), fakebroker.ErrStopped)
}
