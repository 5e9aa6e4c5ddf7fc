package server

import (
	"context"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/group"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/transaction"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Who waits for a group while its coordinator is loading hears of it when that is done, also when there is no such group.
func TestAWaitForAGroupOutlivesTheLoadingOfItsCoordinator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fs := vfs.NewFault(vfs.NewMem())
		b, conn := openBroker(t, fs, map[string]string{"offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "1"})
		a := &admin{t: t, broker: b, conn: conn}
		a.create("orders", 20)
		send[*message.FindCoordinatorResponse](a, 3, &message.FindCoordinatorRequest{CoordinatorKey: "g"})
		commit := &message.OffsetCommitRequest{GroupId: "g", GenerationIdOrMemberEpoch: -1, Topics: []message.OffsetCommitRequestTopic{{Name: "orders"}}}
		text := strings.Repeat("x", 4000) // in all more than a coordinator loads at once
		for i := range int32(20) {
			commit.Topics[0].Partitions = append(commit.Topics[0].Partitions, message.OffsetCommitRequestPartition{PartitionIndex: i, CommittedOffset: 7, CommittedMetadata: &text})
		}
		require.Zero(t, send[*message.OffsetCommitResponse](a, 8, commit).Topics[0].Partitions[0].ErrorCode)

		release := make(chan struct{})
		fs.Set(func(op vfs.Op) error {
			if op.Kind == vfs.OpRead {
				<-release
			}
			return nil
		})
		require.NoError(t, b.ReloadCoordinator(t.Context(), "g"))
		_, err := b.Group(t.Context(), "g")
		require.ErrorIs(t, err, errcode.CoordinatorLoadInProgress)
		found := make(chan error, 1)
		go func() {
			_, err := b.AwaitGroup(context.Background(), "nobody", func(v *group.View) bool { return v.State == group.Dead })
			found <- err
		}()
		synctest.Wait()
		close(release)
		require.NoError(t, <-found)
		require.NoError(t, conn.Close())
		require.NoError(t, b.Close())
	})
}

// A call with an ended ctx returns its cause, even if what it waits for is already there.
func TestNothingIsDoneUnderAContextThatHasEnded(t *testing.T) {
	a := startAdmin(t, nil)
	a.create("orders", 1)
	ended, cancel := context.WithCancelCause(t.Context())
	cause := errcode.OperationNotAttempted
	cancel(cause)
	for range 20 { // a select between two that are ready would take either
		fs, l := vfs.NewMem(), network.NewMemoryListener("broker:9092")
		_, err := Open(ended, alone(optionsOf(t, fs, l, nil)))
		require.ErrorIs(t, err, cause)
		_, err = fs.List("/data")
		require.ErrorIs(t, err, vfs.ErrNotExist)
		_, err = l.Dial(t.Context())
		require.ErrorIs(t, err, syscall.ECONNREFUSED)
		require.ErrorIs(t, a.broker.Replicas().AwaitTopic(ended, "orders"), cause)
		require.ErrorIs(t, a.broker.Replicas().AwaitOffset(ended, "orders", 0, 0), cause)
		_, err = a.broker.Propose(ended, &message.CreateTopicsRequest{})
		require.ErrorIs(t, err, cause)
		_, err = a.broker.Groups(ended)
		require.ErrorIs(t, err, cause)
		_, err = a.broker.Transactions(ended)
		require.ErrorIs(t, err, cause)
		require.ErrorIs(t, a.broker.ReloadCoordinator(ended, "g"), cause)
		require.ErrorIs(t, a.broker.ReloadTransactions(ended, "t"), cause)
		_, err = a.broker.AwaitGroup(ended, "g", func(*group.View) bool { return true })
		require.ErrorIs(t, err, cause)
		_, err = a.broker.AwaitTransaction(ended, "t", func(*transaction.View) bool { return true })
		require.ErrorIs(t, err, cause)
		require.ErrorIs(t, a.broker.TimeOutTransaction(ended, "t"), cause)
		_, err = a.broker.HangTransaction(ended, "orders", 0, time.Now())
		require.ErrorIs(t, err, cause)
		require.ErrorIs(t, a.broker.Metrics().Await(ended, wire.KeyCreateTopics, 1), cause)
	}
}

// The log is read in pieces, which end inside a batch.
func TestACoordinatorLoadsALogThatIsLongerThanItsBuffer(t *testing.T) {
	a := startAdmin(t, map[string]string{"offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "1", "offsets.load.buffer.size": "1000"})
	a.create("orders", 1)
	send[*message.FindCoordinatorResponse](a, 3, &message.FindCoordinatorRequest{CoordinatorKey: "g"})
	for i := range int64(50) {
		commit := &message.OffsetCommitRequest{GroupId: "g", GenerationIdOrMemberEpoch: -1, Topics: []message.OffsetCommitRequestTopic{
			{Name: "orders", Partitions: []message.OffsetCommitRequestPartition{{CommittedOffset: i}}}}}
		require.Zero(t, send[*message.OffsetCommitResponse](a, 8, commit).Topics[0].Partitions[0].ErrorCode)
	}
	require.NoError(t, a.broker.ReloadCoordinator(t.Context(), "g"))
	got := send[*message.OffsetFetchResponse](a, 7, &message.OffsetFetchRequest{GroupId: "g", Topics: []message.OffsetFetchRequestTopic{{Name: "orders", PartitionIndexes: []int32{0}}}})
	require.Equal(t, errcode.None, errcode.Code(got.ErrorCode))
	require.EqualValues(t, 49, got.Topics[0].Partitions[0].CommittedOffset)
}
