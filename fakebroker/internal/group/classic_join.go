package group

import (
	"bytes"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// newMemberJoinMs limits how long a member's first JoinGroup may wait. The member cannot send heartbeats yet, so a
// client that times out and retries would otherwise leave a dead member in the group.
const newMemberJoinMs = 5 * 60 * 1000

// join handles JoinGroup. Errors and new member ids are returned at once; otherwise the response waits for the end of
// the join phase.
func (m *Machine) join(now time.Time, r coordinator.Request, req *message.JoinGroupRequest, out *coordinator.Result) {
	if req.GroupId == "" {
		refuseJoin(r.Ticket, req.MemberId, errcode.InvalidGroupId, out)
		return
	}
	if req.SessionTimeoutMs < m.set.minSessionMs || req.SessionTimeoutMs > m.set.maxSessionMs {
		refuseJoin(r.Ticket, req.MemberId, errcode.InvalidSessionTimeout, out)
		return
	}
	switch p := m.protocolOf(req.GroupId).(type) {
	case *classicGroup:
		p.join(now, r, req, out)
		return
	case *consumerGroup:
		if len(p.members) > 0 {
			p.joinClassic(now, r, req, out)
			return
		}
	case *streamsGroup:
		if len(p.members) > 0 {
			refuseJoin(r.Ticket, "", errcode.InconsistentGroupProtocol, out)
			return
		}
	case deadGroup:
		if req.MemberId != "" {
			refuseJoin(r.Ticket, req.MemberId, errcode.UnknownMemberId, out)
			return
		}
	}
	m.makeClassic(now, m.group(req.GroupId), out).join(now, r, req, out)
}

// makeClassic creates a classic group and proposes its empty GroupMetadata record. It replaces an empty consumer or
// streams group. Unlike other changes it takes effect at once, and is undone if the write fails.
func (m *Machine) makeClassic(now time.Time, g *group, out *coordinator.Result) *classicGroup {
	before := g.protocol
	if c, ok := before.(*consumerGroup); ok {
		c.tombstones(out)
	}
	v := &logrecord.GroupMetadataValue{CurrentStateTimestamp: now.UnixMilli()}
	out.Record(&logrecord.GroupMetadataKey{Group: g.id}, v, 3)
	if s, ok := before.(*streamsGroup); ok {
		s.tombstones(out)
		s.stopTimer(targetTimer, wholeGroup)
	}
	made := newClassicGroup(groupContext{m, g})
	g.protocol = made
	made.since = now.UnixMilli()
	out.Failed = append(out.Failed, func(_ time.Time, code errcode.Code, next *coordinator.Result) {
		for _, x := range made.members { // the write failed: restore the previous group
			refuseJoin(x.joining, x.id, code, next)
		}
		m.timers.stopGroup(g.id, memberIDs(made))
		g.protocol = before
		m.forget(g)
	})
	return made
}

// refuseJoin responds to a JoinGroup with an error and generation -1.
func refuseJoin(t coordinator.Ticket, member string, code errcode.Code, out *coordinator.Result) {
	resp := message.NewJoinGroupResponse()
	resp.MemberId, resp.ErrorCode = member, int16(code)
	resp.ProtocolName = nil
	out.Reply(t, resp)
}

func protocolsOf(req *message.JoinGroupRequest) []protocol {
	all := make([]protocol, len(req.Protocols))
	for i := range req.Protocols {
		// Copy, because the request aliases the connection's buffer.
		all[i] = protocol{Name: req.Protocols[i].Name, Metadata: append([]byte{}, req.Protocols[i].Metadata...)}
	}
	return all
}

// A classicJoin is one JoinGroup request to a classic group.
type classicJoin struct {
	c         *classicGroup
	r         coordinator.Request
	req       *message.JoinGroupRequest
	protocols []protocol // copied from req
}

func (c *classicGroup) join(now time.Time, r coordinator.Request, req *message.JoinGroupRequest, out *coordinator.Result) {
	j := classicJoin{c, r, req, protocolsOf(req)}
	switch {
	case !c.hasCapacity(req):
		c.remove(req.MemberId)
		c.forgetPending(req.MemberId)
		refuseJoin(r.Ticket, "", errcode.GroupMaxSizeReached, out)
	case !c.supports(req.ProtocolType, j.protocols):
		refuseJoin(r.Ticket, req.MemberId, errcode.InconsistentGroupProtocol, out)
	case req.MemberId == "" && req.GroupInstanceId == nil:
		j.joinDynamic(now, out)
	case req.MemberId == "":
		j.joinStatic(now, out)
	default:
		j.joinKnown(now, out)
	}
}

// hasCapacity enforces group.max.size. During PreparingRebalance only members that have rejoined count.
func (c *classicGroup) hasCapacity(req *message.JoinGroupRequest) bool {
	member := c.member(req.MemberId)
	switch c.state {
	case PreparingRebalance:
		return (member != nil && member.joining != coordinator.NoTicket) || c.joinedCount() < c.m.set.maxSize
	case CompletingRebalance, Stable:
		return member != nil || len(c.members) < c.m.set.maxSize
	}
	return true
}

// joinDynamic handles a new dynamic member. From version 4 on it gets MEMBER_ID_REQUIRED and must join again with that
// id (KIP-394). A client that misses the response then leaves only a pending id.
func (j *classicJoin) joinDynamic(now time.Time, out *coordinator.Result) {
	c := j.c
	id := j.r.ClientID + "-" + javaUUID(c.m.o.NewUUID())
	if j.r.Version < 4 {
		j.addMember(now, id, out)
		return
	}
	c.pending[id] = true
	c.startTimer(now, pendingTimer, id, millis(j.req.SessionTimeoutMs))
	refuseJoin(j.r.Ticket, id, errcode.MemberIdRequired, out)
}

// joinStatic handles a static member without a member id, which is new or has restarted.
func (j *classicJoin) joinStatic(now time.Time, out *coordinator.Result) {
	c := j.c
	id := *j.req.GroupInstanceId + "-" + javaUUID(c.m.o.NewUUID())
	if old, ok := c.static[*j.req.GroupInstanceId]; ok {
		j.replaceStatic(now, old, id, out)
		return
	}
	j.addMember(now, id, out)
}

// joinKnown handles a request with a member id: a pending member, or one that rejoins.
func (j *classicJoin) joinKnown(now time.Time, out *coordinator.Result) {
	c := j.c
	if c.pending[j.req.MemberId] {
		if j.req.GroupInstanceId != nil {
			refuseJoin(j.r.Ticket, j.req.MemberId, errcode.UnknownServerError, out) // static members have no pending ids
			return
		}
		j.addMember(now, j.req.MemberId, out)
		return
	}
	if code := c.validate(j.req.MemberId, j.req.GroupInstanceId); code != errcode.None {
		refuseJoin(j.r.Ticket, j.req.MemberId, code, out)
		return
	}
	member := c.member(j.req.MemberId)
	switch {
	case c.state == Empty:
		refuseJoin(j.r.Ticket, j.req.MemberId, errcode.UnknownMemberId, out)
	case c.state == PreparingRebalance, c.state == Stable && c.leader == member.id,
		!sameProtocols(member.protocols, j.protocols):
		j.updateMember(now, member, out)
	default: // nothing has changed: the member gets the response of the current generation again
		c.restartSession(now, member)
		out.Reply(j.r.Ticket, c.joinResponse(member))
	}
}

// addMember adds a new member and starts a rebalance.
func (j *classicJoin) addMember(now time.Time, id string, out *coordinator.Result) {
	c := j.c
	member := &classicMember{id: id, instance: copyOf(j.req.GroupInstanceId), clientID: j.r.ClientID, clientHost: j.r.ClientHost,
		sessionMs: j.req.SessionTimeoutMs, rebalanceMs: rebalanceMs(j.r.Version, j.req), protocols: j.protocols, joining: j.r.Ticket, isNew: true}
	c.forgetPending(id)
	if len(c.members) == 0 {
		c.protocolType = j.req.ProtocolType
	}
	c.add(member)
	if c.state == PreparingRebalance && c.initial {
		c.newcomer = true
	}
	c.startTimer(now, sessionTimer, id, newMemberJoinMs*time.Millisecond)
	c.rebalance(now, Event{Cause: MemberJoined, Member: id, Instance: deref(member.instance), Reason: deref(j.req.Reason)}, out)
}

// updateMember stores the protocols and timeouts of a rejoining member and starts a rebalance.
func (j *classicJoin) updateMember(now time.Time, member *classicMember, out *coordinator.Result) {
	c := j.c
	why := c.rejoinCause(member, j.protocols, j.req)
	member.protocols = j.protocols
	member.rebalanceMs, member.sessionMs = rebalanceMs(j.r.Version, j.req), j.req.SessionTimeoutMs
	refuseJoin(member.joining, member.id, errcode.RebalanceInProgress, out) // this request supersedes a waiting one
	member.joining = j.r.Ticket
	c.restartSession(now, member)
	c.rebalance(now, why, out)
}

// replaceStatic gives a restarted static member its new member id and fences the old one. If the group is Stable and
// its protocol does not change, there is no rebalance (KIP-345). A leader is instructed to skip the assignment
// (KIP-814).
func (j *classicJoin) replaceStatic(now time.Time, oldID, id string, out *coordinator.Result) {
	c := j.c
	old := c.member(oldID)
	before := *old
	led := c.leader == oldID
	swap := func(from, to string) {
		delete(c.byID, from)
		c.byID[to] = old
		c.static[*j.req.GroupInstanceId] = to
		old.id = to
		if led {
			c.leader = to
		}
		if c.unsynced[from] {
			delete(c.unsynced, from)
			c.unsynced[to] = true
		}
	}
	swap(oldID, id)
	refuseJoin(before.joining, oldID, errcode.FencedInstanceId, out)
	refuseSync(before.syncing, errcode.FencedInstanceId, out)
	old.joining, old.syncing = coordinator.NoTicket, coordinator.NoTicket
	old.protocols = j.protocols
	old.clientID = j.r.ClientID
	old.clientHost = j.r.ClientHost
	old.rebalanceMs, old.sessionMs = rebalanceMs(j.r.Version, j.req), j.req.SessionTimeoutMs
	c.stopTimer(sessionTimer, oldID)
	c.restartSession(now, old)

	why := Event{Cause: StaticMemberReplaced, Member: id, Instance: *j.req.GroupInstanceId, Reason: deref(j.req.Reason)}
	if c.state != Stable || c.selectProtocol() != c.protocol {
		old.joining, old.isNew = j.r.Ticket, true
		c.rebalance(now, why, out)
		return
	}
	c.note(now, c.generation, why)
	c.record(out)
	resp := c.joinResponse(old)
	switch {
	case j.r.Version >= 9:
		resp.SkipAssignment = led
	case led: // hide its leadership, so that it computes no assignment
		resp.Leader, resp.Members = oldID, nil
	}
	out.Reply(j.r.Ticket, resp)
	out.Failed = append(out.Failed, func(_ time.Time, code errcode.Code, _ *coordinator.Result) {
		swap(id, oldID)
		old.protocols = before.protocols
		old.clientID = before.clientID
		old.clientHost = before.clientHost
		old.rebalanceMs, old.sessionMs = before.rebalanceMs, before.sessionMs
		resp := message.NewJoinGroupResponse()
		resp.ErrorCode, resp.ProtocolName = int16(code), nil
		replace(out, j.r.Ticket, resp)
	})
}

// replace replaces the unsent response to a ticket.
func replace(out *coordinator.Result, t coordinator.Ticket, resp any) {
	for i := range out.Replies {
		if out.Replies[i].Ticket == t {
			out.Replies[i].Response = resp
		}
	}
}

// joinResponse builds the JoinGroup response for the current generation. The leader's includes the members.
func (c *classicGroup) joinResponse(member *classicMember) *message.JoinGroupResponse {
	resp := message.NewJoinGroupResponse()
	resp.GenerationId = c.generation
	resp.Leader = c.leader
	resp.MemberId = member.id
	resp.ProtocolName, resp.ProtocolType = new(c.protocol), new(c.protocolType)
	if c.leader == member.id {
		resp.Members = make([]message.JoinGroupResponseMember, len(c.members))
		for i, x := range c.members {
			resp.Members[i] = message.JoinGroupResponseMember{MemberId: x.id, GroupInstanceId: x.instance, Metadata: x.metadata(c.protocol)}
		}
	}
	return resp
}

// rebalanceMs returns the rebalance timeout. Version 0 has none and uses the session timeout.
func rebalanceMs(version int16, req *message.JoinGroupRequest) int32 {
	if version == 0 {
		return req.SessionTimeoutMs
	}
	return req.RebalanceTimeoutMs
}

// forgetPending removes a pending member id and stops its timer.
func (c *classicGroup) forgetPending(id string) {
	delete(c.pending, id)
	c.stopTimer(pendingTimer, id)
}

func copyOf(s *string) *string {
	if s == nil {
		return nil
	}
	return new(*s)
}

func deref(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// sameValue reports whether two nullable fields are both null, or equal.
func sameValue[T comparable](a, b *T) bool {
	return a == b || (a != nil && b != nil && *a == *b)
}

// record proposes a GroupMetadata record with the group's current state.
func (c *classicGroup) record(out *coordinator.Result) {
	out.Record(&logrecord.GroupMetadataKey{Group: c.g.id}, c.value(nil), 3)
}

// value builds the GroupMetadata value. If assignments is not nil, it overrides the members' assignments.
func (c *classicGroup) value(assignments map[string][]byte) *logrecord.GroupMetadataValue {
	v := logrecord.NewGroupMetadataValue()
	v.ProtocolType = c.protocolType
	v.Generation = c.generation
	v.CurrentStateTimestamp = c.since
	v.Protocol, v.Leader = nil, nil
	if c.hasProtocol {
		v.Protocol = new(c.protocol)
	}
	if c.leader != "" {
		v.Leader = new(c.leader)
	}
	for _, x := range c.members {
		assignment := x.assignment
		if assignments != nil {
			assignment = assignments[x.id]
		}
		v.Members = append(v.Members, logrecord.MemberMetadata{MemberId: x.id, GroupInstanceId: x.instance, ClientId: x.clientID,
			ClientHost: x.clientHost, RebalanceTimeout: x.rebalanceMs, SessionTimeout: x.sessionMs,
			Subscription: bytes.Clone(x.metadata(c.protocol)), Assignment: bytes.Clone(assignment)})
	}
	return v
}
