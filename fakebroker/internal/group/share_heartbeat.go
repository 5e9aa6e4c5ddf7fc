package group

import (
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/group/assignor"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A ShareHeartbeatResult is the result of a ShareGroupHeartbeatRequest. The caller must execute Order, if it is set,
// before it sends Response. The next heartbeat can then assign the new partitions.
type ShareHeartbeatResult struct {
	Response *message.ShareGroupHeartbeatResponse
	Order    *ShareOrder
}

// shareHeartbeat handles ShareGroupHeartbeat, with which members join, receive assignments and leave.
func (m *Machine) shareHeartbeat(now time.Time, r coordinator.Request, req *message.ShareGroupHeartbeatRequest, out *coordinator.Result) {
	var s *shareGroup
	bad := validateShareHeartbeat(req)
	switch {
	case bad != nil:
	case req.MemberEpoch == leaveEpoch:
		s, bad = findGroup[*shareGroup](m, req.GroupId, shareType)
		if bad == nil {
			bad = s.leave(r, req, out)
		}
	default:
		s, bad = m.shareOf(req.GroupId, req.MemberEpoch == joinEpoch)
		if bad == nil {
			bad = s.heartbeat(now, r, req, out)
		}
	}
	if bad != nil {
		resp := message.NewShareGroupHeartbeatResponse()
		resp.ErrorCode, resp.ErrorMessage = int16(m.codeFor(req.MemberEpoch, bad.code)), &bad.text
		out.Reply(r.Ticket, ShareHeartbeatResult{Response: resp})
	}
}

// validateShareHeartbeat does the checks that need no group, in Apache Kafka's order.
func validateShareHeartbeat(req *message.ShareGroupHeartbeatRequest) *refusal {
	switch {
	case blank(&req.GroupId):
		return invalid("GroupId can't be empty.")
	case blank(&req.MemberId):
		return invalid("MemberId can't be empty.")
	case blank(req.RackId):
		return invalid("RackId can't be empty.")
	case req.MemberEpoch < leaveEpoch:
		return invalid("MemberEpoch is invalid.")
	case req.MemberEpoch == joinEpoch && len(req.SubscribedTopicNames) == 0:
		return invalid("SubscribedTopicNames must be set in first request.")
	}
	return nil
}

// shareOf returns the share group with this id. With create, it returns a detached new group if there is none.
func (m *Machine) shareOf(id string, create bool) (*shareGroup, *refusal) {
	switch {
	case m.groups[id] != nil:
		return findGroup[*shareGroup](m, id, shareType)
	case !create:
		return nil, refuse(errcode.GroupIdNotFound, "Share group %s not found.", id)
	}
	return newShareGroup(m.detached(id)), nil
}

// heartbeat handles a heartbeat of a member that joins or stays.
func (s *shareGroup) heartbeat(now time.Time, r coordinator.Request, req *message.ShareGroupHeartbeatRequest, out *coordinator.Result) *refusal {
	before := s.members[req.MemberId]
	knownEpoch := before != nil && (req.MemberEpoch == before.epoch || req.MemberEpoch == before.previous)
	switch {
	case before == nil && req.MemberEpoch != joinEpoch:
		return refuse(errcode.UnknownMemberId, "Member %s is not a member of group %s.", req.MemberId, req.GroupId)
	case before == nil && len(s.members) >= int(s.m.env.Config.Int("group.share.max.size")):
		return refuse(errcode.GroupMaxSizeReached, "Share group %s has %d members, as many as group.share.max.size allows.", req.GroupId, len(s.members))
	case before != nil && req.MemberEpoch > before.epoch:
		return refuse(errcode.FencedMemberEpoch,
			"Member %s has epoch %d, which is greater than %d, the newest one. It has to join again.",
			req.MemberId, req.MemberEpoch, before.epoch)
	case before != nil && req.MemberEpoch != joinEpoch && !knownEpoch:
		return refuse(errcode.FencedMemberEpoch, "Member %s has epoch %d; its epoch is %d, and was %d. It has to join again.",
			req.MemberId, req.MemberEpoch, before.epoch, before.previous)
	}
	updated := newShareMember(req.MemberId)
	if before != nil {
		*updated = *before
	}
	updated.update(r, nil, req.RackId, -1)
	if req.SubscribedTopicNames != nil {
		updated.topics = sortedStrings(req.SubscribedTopicNames)
	}
	c := shareChange{m: s.m, id: req.GroupId, s: s, updated: updated, epoch: s.epoch, hash: s.hash, target: s.target, targetEpoch: s.targetEpoch}
	after := c.run(now, before, out)
	order := c.initialize(now, out)

	resp := message.NewShareGroupHeartbeatResponse()
	resp.MemberId = &after.id
	resp.MemberEpoch = after.epoch
	resp.HeartbeatIntervalMs = s.settings().heartbeatMs
	if req.MemberEpoch == joinEpoch || req.SubscribedTopicNames != nil || !sameTarget(before.assigned, after.assigned) {
		resp.Assignment = &message.ShareGroupHeartbeatResponseAssignment{TopicPartitions: []message.ShareGroupHeartbeatResponseTopicPartitions{}}
		resp.Assignment.TopicPartitions = appendPartitions(resp.Assignment.TopicPartitions, after.assigned)
	}
	out.Reply(r.Ticket, ShareHeartbeatResult{Response: resp, Order: order})
	s.finish(now, before, after, out)
	return nil
}

// finish restarts the member's session timer and updates the history. If records were proposed, it does so once they
// are written.
func (s *shareGroup) finish(now time.Time, before, after *shareMember, out *coordinator.Result) {
	if len(out.Records) == 0 {
		s.startTimer(now, sessionTimer, after.id, s.settings().session)
		s.stale = false
		return
	}
	out.Written = append(out.Written, func(now time.Time, _ *coordinator.Result) {
		s := s.m.protocolOf(s.g.id).(*shareGroup) // s may be detached
		s.startTimer(now, sessionTimer, after.id, s.settings().session)
		s.stale = false
		switch {
		case before == nil:
			s.note(now, s.epoch, Event{Cause: MemberJoined, Member: after.id})
		case !slices.Equal(before.topics, after.topics):
			s.note(now, s.epoch, Event{Cause: SubscriptionChanged, Member: after.id})
		}
	})
}

// A shareChange is a view of a share group with a request's changes applied.
type shareChange struct {
	m           *Machine
	id          string
	s           *shareGroup
	updated     *shareMember // a new member, or the new version of an existing one; may be nil
	gone        []string     // members that leave
	epoch       int32        // of the group, after the change
	hash        int64        // after the change
	target      map[string]assignor.Partitions
	targetEpoch int32
}

// subscriptions returns the subscribed topics after the change. It visits only the members that change.
func (c *shareChange) subscriptions() tally {
	topics := maps.Clone(c.s.topics)
	changed := c.gone
	if x := c.updated; x != nil {
		topics.add(1, x.topics...)
		changed = append(slices.Clip(changed), x.id)
	}
	for _, id := range changed {
		if old := c.s.members[id]; old != nil {
			topics.add(-1, old.topics...)
		}
	}
	return topics
}

// rehash recomputes the metadata hash and reports whether it changed.
func (c *shareChange) rehash() bool {
	before := c.hash
	c.hash = c.m.hashOf(c.subscriptions())
	return c.hash != before
}

// run proposes the records for a heartbeat, and returns the member as it will be once they are written.
func (c *shareChange) run(now time.Time, before *shareMember, out *coordinator.Result) *shareMember {
	x := c.updated
	if before == nil || !before.sameClient(x.core()) || !slices.Equal(before.topics, x.topics) {
		recordShareMember(c.id, x, out)
	}
	bump := before == nil || !slices.Equal(before.topics, x.topics) || (c.targetEpoch >= c.epoch && c.unassigned())
	changed := bump
	if bump || c.s.stale {
		if moved := c.rehash(); bump || moved {
			changed = true
			c.epoch++
			recordShareEpoch(c.id, c.epoch, c.hash, out)
		}
	}
	c.assign(now, out)
	if x.epoch == c.targetEpoch && !changed {
		return x
	}
	after := *x
	if x.epoch != c.targetEpoch {
		after.previous, after.epoch = x.epoch, c.targetEpoch
	}
	after.assigned = make(assignor.Partitions)
	for _, name := range x.topics {
		if t := c.m.env.Image.Topic(name); t != nil && len(c.target[x.id][t.ID]) > 0 {
			after.assigned[t.ID] = c.target[x.id][t.ID]
		}
	}
	if after.epoch != x.epoch || !sameTarget(after.assigned, x.assigned) {
		recordShareCurrent(c.id, &after, out)
	}
	return &after
}

// assign computes a new target assignment if the group epoch is ahead of it and the assignment interval has passed. It
// assigns only initialized partitions.
func (c *shareChange) assign(now time.Time, out *coordinator.Result) {
	if c.epoch <= c.targetEpoch || c.s.targetIsRecent(now, c.s.settings().assignmentInterval) {
		return
	}
	spec := &assignor.Spec{Topics: make(map[wire.UUID]int32)}
	members := c.s.after(c.updated, c.gone)
	for _, x := range members {
		c.s.addToSpec(spec, x.core(), x.topics, c.s.target[x.id])
	}
	c.target = assignor.Simple(spec, c.s.stateMetadata.ready())
	for _, x := range members {
		t := c.target[x.id]
		if old, ok := c.s.target[x.id]; !ok || !sameTarget(old, t) {
			recordShareTarget(c.id, x.id, t, out)
		}
	}
	c.targetEpoch = c.epoch
	recordShareTargetEpoch(c.id, c.epoch, now.UnixMilli(), out)
}
