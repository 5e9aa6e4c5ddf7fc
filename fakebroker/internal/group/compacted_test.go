package group

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/wire/message"
)

// compacted is a machine that has loaded the log after its compaction: of each key the last record, where it stood.
func (b *bench) compacted() *bench {
	last := make(map[string]int)
	for i, e := range b.log {
		last[string(e.key)] = i
	}
	c := *b
	c.log = nil
	for i, e := range b.log {
		if last[string(e.key)] == i {
			c.log = append(c.log, e)
		}
	}
	return c.replayed()
}

// TestMembersOutliveCompaction changes member metadata without changing assignments. In the compacted log the metadata
// then follows the assignment.
func TestMembersOutliveCompaction(t *testing.T) {
	b := newBench(t, map[string]string{"group.streams.initial.rebalance.delay.ms": "0", "group.streams.assignment.interval.ms": "0"})
	b.consumerHeartbeat(joinConsumerRequest("c", "A", "orders"))
	moved := heartbeatRequest("c", "A", 2)
	moved.RackId = new("r2")
	b.consumerHeartbeat(moved)
	require.Equal(t, b.durable("c"), b.compacted().durable("c"))

	join := joinStreamsRequest("s", "A", "p")
	join.InstanceId = new("one")
	b.work(join)
	epoch := int32(0)
	for range 2 {
		resp, _ := b.work(streamsRequest("s", "A", 2+epoch))
		epoch = resp.MemberEpoch - 2
	}
	later := streamsRequest("s", "A", 2+epoch)
	later.InstanceId, later.RebalanceTimeoutMs = new("one"), 7000
	b.work(later)
	c := b.compacted()
	c.m.groups["s"].protocol.(*streamsGroup).soft.plan = b.m.groups["s"].protocol.(*streamsGroup).soft.plan
	require.Equal(t, b.durable("s"), c.durable("s"))
	require.NotEmpty(t, c.durable("s").Members[0].Assigned)
}

func TestShareMembersOutliveCompaction(t *testing.T) {
	b := newBench(t, map[string]string{"group.share.assignment.interval.ms": "0"})
	first := b.shareHeartbeat("s", "a", 0, "orders")
	b.take(b.send(0, ShareDone{Group: "s", Made: first.Order.Make}))
	epoch := b.shareHeartbeat("s", "a", 2).Response.MemberEpoch
	moved := message.NewShareGroupHeartbeatRequest()
	moved.GroupId, moved.MemberId, moved.MemberEpoch, moved.RackId = "s", "a", epoch, new("r2")
	require.Zero(t, now[ShareHeartbeatResult](b, 1, moved).Response.ErrorCode)
	require.NotEmpty(t, b.durable("s").Members[0].Assigned)
	require.Equal(t, b.durable("s"), b.compacted().durable("s"))
}
