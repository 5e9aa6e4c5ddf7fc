package group

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

func TestACopyHasTheGroupsWithoutTheirMembers(t *testing.T) {
	b := newBench(t, nil)
	b.classic("classic", 2)
	for _, member := range []string{"A", "B"} {
		b.consumerHeartbeat(joinConsumerRequest("consumer", member, "orders"))
	}
	copied := b.replayed()
	copied.send(0, Departed{})
	for _, id := range []string{"classic", "consumer"} {
		before, after := b.view(id), copied.view(id)
		require.Len(t, before.Members, 2)
		require.Equal(t, Empty, after.State, id)
		require.Empty(t, after.Members)
		require.Greater(t, after.Generation, before.Generation, "who comes with the old one is refused")
		require.True(t, copied.sawCause(id, MemberLeft))
		require.Equal(t, copied.durable(id), copied.replayed().durable(id))
	}
	require.Equal(t, errcode.UnknownMemberId, copied.heartbeat("classic", b.view("classic").Leader, 1))
	require.Equal(t, []int32{0, 1, 2, 3, 4, 5}, partitionsOf(copied.consumerHeartbeat(joinConsumerRequest("consumer", "C", "orders"))), "nothing is waited for")
}
