package group

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

func (b *bench) shareHeartbeat(id, member string, epoch int32, topics ...string) ShareHeartbeatResult {
	b.t.Helper()
	req := message.NewShareGroupHeartbeatRequest()
	req.GroupId, req.MemberId, req.MemberEpoch, req.SubscribedTopicNames = id, member, epoch, topics
	return now[ShareHeartbeatResult](b, 1, req)
}

// TestShareMembersGetWhatTheShareCoordinatorsKnow follows a group from its first member to a reload. Partitions are
// assigned once they are initialized, and an order without a result is repeated.
func TestShareMembersGetWhatTheShareCoordinatorsKnow(t *testing.T) {
	b := newBench(t, map[string]string{"group.share.assignment.interval.ms": "0"})
	first := b.shareHeartbeat("s", "a", 0, "orders")
	require.Equal(t, int32(2), first.Response.MemberEpoch)
	require.Empty(t, first.Response.Assignment.TopicPartitions)
	require.Len(t, first.Order.Make, 6)

	require.Nil(t, b.shareHeartbeat("s", "a", 2).Order, "it is under way")
	lost := b.replayed()
	again := lost.shareHeartbeat("s", "a", 2)
	require.Len(t, again.Order.Make, 6, "the log says that it was begun, and nobody knows how it ended")

	b.take(b.send(0, ShareDone{Group: "s", Made: first.Order.Make}))
	second := b.shareHeartbeat("s", "a", 2)
	require.Equal(t, int32(3), second.Response.MemberEpoch)
	require.Equal(t, []int32{0, 1, 2, 3, 4, 5}, second.Response.Assignment.TopicPartitions[0].Partitions)

	other := b.shareHeartbeat("s", "b", 0, "orders")
	require.Len(t, other.Response.Assignment.TopicPartitions[0].Partitions, 3)
	require.Len(t, b.shareHeartbeat("s", "a", 3).Response.Assignment.TopicPartitions[0].Partitions, 3)
	require.Equal(t, b.durable("s"), b.replayed().durable("s"))

	b.pass(46 * time.Second)
	require.Equal(t, Empty, b.view("s").State)
	require.True(t, b.sawCause("s", SessionTimeout))
	require.Equal(t, int16(errcode.UnknownMemberId), b.shareHeartbeat("s", "a", 4).Response.ErrorCode)
}

// TestShareGroupsAreNoOthers: members of other kinds are refused, and nothing of theirs is kept.
func TestShareGroupsAreNoOthers(t *testing.T) {
	b := newBench(t, nil)
	b.shareHeartbeat("s", "a", 0, "orders")
	join := message.NewJoinGroupRequest()
	join.GroupId, join.SessionTimeoutMs, join.ProtocolType = "s", 10_000, "consumer"
	require.Equal(t, int16(errcode.InconsistentGroupProtocol), now[*message.JoinGroupResponse](b, 9, join).ErrorCode)
	require.Equal(t, errcode.GroupIdNotFound, now[errcode.Code](b, 9, &message.OffsetCommitRequest{GroupId: "s", GenerationIdOrMemberEpoch: -1}))

	b.shareHeartbeat("s", "a", -1)
	order := now[*ShareOrder](b, 0, ForgetShare{Group: "s"})
	require.Len(t, order.Delete, 6)
	b.take(b.send(0, ShareDone{Group: "s", Deleted: order.Delete}))
	require.Equal(t, []errcode.Code{errcode.None}, now[[]errcode.Code](b, 2, Delete{Groups: []string{"s"}}))
	require.Equal(t, Dead, b.view("s").State)
	require.Empty(t, b.replayed().m.groups)
}
