package group

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

// The hash that comes from the tallies is the one that a walk over all members gives.
func TestTheHashFollowsMembersThatJoinChangeAndLeave(t *testing.T) {
	b, rnd := newBench(t, nil), rand.New(rand.NewPCG(2, 2))
	b.grow(map[string]int32{"orders": 6, "a": 2, "b": 3})
	topics := []string{"orders", "a", "b", "missing"}
	for step := range 200 {
		id := member(rnd.IntN(4))
		wanted := []string{topics[rnd.IntN(4)], topics[rnd.IntN(4)]}
		if step < 4 || rnd.IntN(3) > 0 {
			b.consumerHeartbeat(joinConsumerRequest("g", id, wanted...))
			b.shareHeartbeat("s", id, joinEpoch, wanted...)
		} else {
			b.consumerHeartbeat(heartbeatRequest("g", id, leaveEpoch))
			b.shareHeartbeat("s", id, leaveEpoch)
		}
		var consumers, sharers tally
		c, s := b.m.groups["g"].protocol.(*consumerGroup), b.m.groups["s"].protocol.(*shareGroup)
		for _, x := range c.members {
			consumers.add(1, x.topics...)
		}
		for _, x := range s.members {
			sharers.add(1, x.topics...)
		}
		require.Equal(t, []int64{b.m.hashOf(consumers), b.m.hashOf(sharers)}, []int64{c.hash, s.hash}, "step %d", step)
	}
}

func TestLeavingDoesNotLookAtOtherMembers(t *testing.T) {
	b := newBench(t, nil)
	for i := range 3 {
		b.consumerHeartbeat(joinConsumerRequest("g", member(i), "orders"))
		b.shareHeartbeat("s", member(i), joinEpoch, "orders")
	}
	b.m.groups["g"].protocol.(*consumerGroup).members[member(1)], b.m.groups["s"].protocol.(*shareGroup).members[member(1)] = nil, nil // a look at them panics
	require.Zero(t, b.consumerHeartbeat(heartbeatRequest("g", member(0), leaveEpoch)).ErrorCode)
	require.Zero(t, b.shareHeartbeat("s", member(0), leaveEpoch).Response.ErrorCode)
}
