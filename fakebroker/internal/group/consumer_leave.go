package group

import (
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/message"
)

// leave handles a heartbeat with epoch -1, which removes the member, or -2, with which a static member leaves
// temporarily. The static member keeps its partitions until its session expires.
func (c *consumerGroup) leave(r coordinator.Request, req *message.ConsumerGroupHeartbeatRequest, out *coordinator.Result) *refusal {
	x, bad := c.find(req.MemberId, req.InstanceId)
	if bad != nil {
		return bad
	}

	resp := message.NewConsumerGroupHeartbeatResponse()
	resp.MemberId, resp.MemberEpoch = &req.MemberId, req.MemberEpoch
	if req.MemberEpoch == staticLeaveEpoch {
		away := *x
		away.epoch, away.revoking = staticLeaveEpoch, nil
		if away.state == memberUnrevoked {
			away.state = memberStable
		}
		recordCurrent(c.g.id, &away, out)
		out.Written = append(out.Written, func(time.Time, *coordinator.Result) { c.stopTimer(revokeTimer, x.id) })
	} else {
		c.removeMembers([]*consumerMember{x}, leaving(x.id, x.instance, nil), out)
	}
	out.Reply(r.Ticket, resp)
	return nil
}

func tombstoneMember(id string, x *consumerMember, c *consumerGroup, out *coordinator.Result) {
	out.Tombstone(&logrecord.ConsumerGroupCurrentMemberAssignmentKey{GroupId: id, MemberId: x.id})
	if c.target[x.id] != nil {
		out.Tombstone(&logrecord.ConsumerGroupTargetAssignmentMemberKey{GroupId: id, MemberId: x.id})
	}
	out.Tombstone(&logrecord.ConsumerGroupMemberMetadataKey{GroupId: id, MemberId: x.id})
}

func tombstoneRegex(id, regex string, out *coordinator.Result) {
	out.Tombstone(&logrecord.ConsumerGroupRegularExpressionKey{GroupId: id, RegularExpression: regex})
}

// removeMembers removes members and bumps the group epoch. If only classic members remain, it downgrades the group
// instead.
func (c *consumerGroup) removeMembers(gone []*consumerMember, why Event, out *coordinator.Result) {
	var ids []string
	for _, x := range gone {
		ids = append(ids, x.id)
		out.Written = append(out.Written, func(time.Time, *coordinator.Result) {
			for kind := range timerKindCount {
				c.stopTimer(kind, x.id)
			}
		})
	}
	if c.downgrade(ids, why, out) {
		return
	}
	ch := c.newChange()
	ch.gone = ids
	for _, x := range gone {
		tombstoneMember(c.g.id, x, c, out)
	}
	_, patterns := ch.subscriptions()
	for _, regex := range slices.Sorted(maps.Keys(c.regexes)) {
		if patterns[regex] == 0 {
			tombstoneRegex(c.g.id, regex, out)
		}
	}
	ch.rehash()
	ch.bump(out)
	if len(ids) == len(c.members) {
		recordTargetEpoch(c.g.id, ch.epoch, 0, out)
	}
	c.noteWritten(c.epoch, why, out)
}

// onTimer resolves regular expressions, or removes a member that missed its session, revocation, rejoin or sync
// timeout.
func (c *consumerGroup) onTimer(now time.Time, key timerKey, out *coordinator.Result) {
	defer c.m.retryOnFailure(key, out)
	switch {
	case key.kind == regexTimer:
		c.resolveRegexes(now, out)
	case c.members[key.member] == nil:
	case key.kind == sessionTimer:
		c.evict(now, key.member, SessionTimeout, out)
	case key.kind == revokeTimer, key.kind == rejoinTimer:
		c.evict(now, key.member, RebalanceTimeout, out)
	case key.kind == conversionSync:
		c.evict(now, key.member, SyncTimeout, out)
	}
}
