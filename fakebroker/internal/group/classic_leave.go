package group

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// leave handles LeaveGroup. From version 3 on a request can name several members, and static members by instance id
// alone.
func (m *Machine) leave(now time.Time, r coordinator.Request, req *message.LeaveGroupRequest, out *coordinator.Result) {
	members := req.Members
	if r.Version < 3 {
		members = []message.MemberIdentity{{MemberId: req.MemberId}}
	}
	resp := &message.LeaveGroupResponse{Members: make([]message.MemberResponse, len(members))}
	for i := range members {
		resp.Members[i] = message.MemberResponse{MemberId: members[i].MemberId,
			GroupInstanceId: members[i].GroupInstanceId, ErrorCode: int16(errcode.UnknownMemberId)}
	}
	if req.GroupId == "" {
		resp.ErrorCode, resp.Members = int16(errcode.InvalidGroupId), nil
	} else if p, ok := m.protocolOf(req.GroupId).(classicAPI); ok {
		p.leaveClassic(now, members, resp, out)
	}
	if r.Version < 3 && len(resp.Members) > 0 {
		resp.ErrorCode, resp.Members = resp.Members[0].ErrorCode, nil
	}
	out.Reply(r.Ticket, resp)
}

func (c *classicGroup) leaveClassic(now time.Time, members []message.MemberIdentity, resp *message.LeaveGroupResponse, out *coordinator.Result) {
	var why *Event
	for i := range members {
		id, instance := members[i].MemberId, members[i].GroupInstanceId
		if id == "" && instance != nil {
			id = c.static[*instance]
			instance = nil
		}
		if c.pending[id] {
			c.forgetPending(id)
			resp.Members[i].ErrorCode = 0
			c.maybeEndJoin(now, out)
			continue
		}
		code := c.validate(id, instance)
		resp.Members[i].ErrorCode = int16(code)
		if code != errcode.None {
			continue
		}
		x := c.member(id)
		c.detachMember(x, out)
		e := leaving(x.id, x.instance, members[i].Reason)
		if why != nil {
			c.note(now, c.generation, *why)
		}
		why = &e
	}
	if why != nil {
		c.rebalanceAfterLeave(now, *why, out)
	}
}

// leaving returns the history event for a member that leaves. A client that exceeded max.poll.interval.ms says so in
// its reason (KIP-800).
func leaving(id string, instance, reason *string) Event {
	e := Event{Cause: MemberLeft, Member: id, Instance: deref(instance), Reason: deref(reason)}
	if strings.Contains(strings.ToLower(e.Reason), "poll") {
		e.Cause = PollIntervalExceeded
	}
	return e
}

func (c *classicGroup) evict(now time.Time, member string, cause Cause, out *coordinator.Result) bool {
	x := cmp.Or(c.member(member), c.member(c.static[member]))
	if x == nil {
		return false
	}
	c.detachMember(x, out)
	c.rebalanceAfterLeave(now, Event{Cause: cause, Member: x.id, Instance: deref(x.instance)}, out)
	return true
}

func (c *classicGroup) evictAll(now time.Time, why Event, out *coordinator.Result) bool {
	if len(c.members) == 0 {
		return false
	}
	for _, x := range slices.Clone(c.members) {
		c.detachMember(x, out)
	}
	c.rebalanceAfterLeave(now, why, out)
	return true
}
