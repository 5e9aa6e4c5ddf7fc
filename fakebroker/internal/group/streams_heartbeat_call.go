package group

import (
	"maps"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A streamsHeartbeatCall processes one heartbeat of a member that joins or stays.
type streamsHeartbeatCall struct {
	m     *Machine
	r     coordinator.Request
	req   *message.StreamsGroupHeartbeatRequest
	s     *streamsGroup
	ch    *streamsChange
	owned *tasks

	old      *streamsMember // the member before the request; nil for a new one
	replaced *streamsMember // the static member that it replaces
	before   *streamsMember // the baseline for changes: old, a copy of replaced, or a blank member
	updated  *streamsMember
	topology *topology
	moved    bool // its tasks or its reconciliation state have changed
	records  coordinator.Result
}

func (b *streamsHeartbeatCall) run(now time.Time, out *coordinator.Result) (*StreamsHeartbeatResult, *refusal) {
	b.owned = ownedTasks(b.req)
	for _, step := range []func(time.Time) *refusal{b.find, b.updateMember, b.checkTopology, b.checkTopics, b.storeOffsets, b.reconcile} {
		if bad := step(now); bad != nil {
			return nil, bad
		}
	}
	result := b.buildResponse(now)
	b.finish(now)
	merge(out, &b.records)
	return result, nil
}

// find looks up the group and the member.
func (b *streamsHeartbeatCall) find(time.Time) (bad *refusal) {
	id := b.req.GroupId
	b.s, bad = b.m.streamsOf(id, b.req.MemberEpoch == joinEpoch, &b.records)
	if bad != nil {
		return bad
	}
	b.old, b.replaced, bad = b.s.findMember(b.req, b.owned)
	if bad != nil {
		return bad
	}
	b.ch = b.s.newChange()
	switch {
	case b.old != nil:
		b.before = b.old
	case b.replaced != nil:
		x := *b.replaced
		x.id = b.req.MemberId
		x.epoch = 0
		x.previous = 0
		b.before = &x
		target := b.s.target[b.replaced.id]
		tombstoneStreamsMember(id, b.replaced.id, &b.records)
		recordStreamsMember(id, b.before, &b.records)
		recordTasksTarget(id, x.id, &target, &b.records)
		recordTasks(id, b.before, &b.records)
	default:
		b.before = newStreamsMember(b.req.MemberId)
	}
	return nil
}

// updateMember copies the fields of the heartbeat into the member. Null fields mean no change.
func (b *streamsHeartbeatCall) updateMember(time.Time) *refusal {
	x, req := *b.before, b.req
	x.update(b.r, req.InstanceId, req.RackId, req.RebalanceTimeoutMs)
	if req.Topology != nil {
		x.topologyEpoch = req.Topology.Epoch
	}
	if req.ProcessId != nil {
		x.process = *req.ProcessId
	}
	if req.ClientTags != nil {
		x.tags = make(map[string]string, len(req.ClientTags))
		for _, tag := range req.ClientTags {
			x.tags[tag.Key] = tag.Value
		}
	}
	if req.UserEndpoint != nil {
		x.endpoint = &endpoint{req.UserEndpoint.Host, req.UserEndpoint.Port}
	} else if req.MemberEpoch == joinEpoch {
		x.endpoint = nil
	}
	b.updated = &x
	if (b.old == nil && b.replaced == nil) || !sameStreamsMember(b.before, &x) {
		recordStreamsMember(req.GroupId, &x, &b.records)
	} else {
		b.updated = b.before
	}
	b.ch.updated, b.ch.replaced = b.updated, b.replaced
	return nil
}

func sameStreamsMember(a, b *streamsMember) bool {
	return a.sameClient(b.core()) && sameValue(a.endpoint, b.endpoint) && sameAssignmentInputs(a, b)
}

// sameAssignmentInputs reports whether two members are equal in the fields that affect task assignment.
func sameAssignmentInputs(a, b *streamsMember) bool {
	return a.topologyEpoch == b.topologyEpoch && sameValue(a.rack, b.rack) && a.process == b.process && maps.Equal(a.tags, b.tags)
}

// checkTopology compares the member's topology with the group's. The first topology becomes the group's and cannot be
// updated. A member may have an older epoch.
func (b *streamsHeartbeatCall) checkTopology(time.Time) *refusal {
	b.topology = b.s.topology
	if b.req.Topology == nil {
		if b.topology == nil {
			return refuse(errcode.UnknownServerError, "The group has no topology.")
		}
		return nil
	}
	v, bad := topologyRecord(b.req.Topology)
	if bad != nil {
		return bad
	}
	switch {
	case b.topology == nil:
		b.topology = newTopology(v)
		recordTopology(b.req.GroupId, v, &b.records)
	case b.topology.epoch <= v.Epoch && !b.topology.same(newTopology(v)):
		return invalid("Topology updates are not supported yet.")
	}
	return nil
}

// checkTopics applies the topology to the current topics. It bumps the group epoch if the topics, the member or the
// assignment configs have changed.
func (b *streamsHeartbeatCall) checkTopics(time.Time) *refusal {
	s := b.s
	ch := b.ch
	bump := (b.old == nil && b.replaced == nil) || (b.updated != b.before && (b.req.InstanceId == nil || !sameAssignmentInputs(b.before, b.updated)))
	hash := s.hash
	if s.soft.stale || s.soft.plan == nil {
		var topics tally
		topics.add(1, b.topology.topics()...)
		hash = b.m.hashOf(topics)
		p, bad := planOf(b.topology, b.m.env.Image)
		if bad != nil {
			return bad
		}
		s.soft.plan = p
		bump = bump || hash != s.hash
	}
	ch.plan = s.soft.plan
	validated := int32(-1)
	if ch.plan.problem == nil {
		validated = b.topology.epoch
		if bad := ch.plan.check(b.req); bad != nil {
			return bad
		}
	}
	configs := ch.settings.assignment()
	if bump || validated != s.validated || !maps.Equal(configs, s.configs) {
		ch.epoch++
		recordStreams(b.req.GroupId, ch.epoch, hash, validated, configs, s.described, &b.records)
	}
	return nil
}

// storeOffsets stores the task offsets that the member reports.
func (b *streamsHeartbeatCall) storeOffsets(time.Time) *refusal {
	if b.req.TaskOffsets == nil && b.req.TaskEndOffsets == nil {
		return nil
	}
	before := b.s.soft.offsets[b.req.MemberId]
	if before == nil {
		before = &taskOffsets{}
	}
	reached, bad := offsetsOf(b.req.TaskOffsets, before.reached)
	if bad != nil {
		return bad
	}
	end, bad := offsetsOf(b.req.TaskEndOffsets, before.end)
	if bad != nil {
		return bad
	}
	b.s.soft.offsets[b.req.MemberId] = &taskOffsets{reached, end}
	return nil
}

// reconcile computes a new target assignment if one is due, and moves the member one step towards it.
func (b *streamsHeartbeatCall) reconcile(now time.Time) *refusal {
	if delay := b.ch.settings.initialDelay; len(b.s.members) == 0 && delay > 0 {
		b.s.keepTimer(now, targetTimer, wholeGroup, delay)
	}
	b.ch.assign(now, &b.records)
	target, _ := b.ch.targetOf(b.updated.id)
	r := taskReconciliation{s: b.s, member: b.updated, target: target, targetEpoch: b.ch.targetEpoch, owned: b.owned}
	after, bad := r.run()
	if bad != nil {
		return bad
	}
	b.moved = after != b.updated
	if b.moved {
		recordTasks(b.req.GroupId, after, &b.records)
	}
	b.updated = after
	return nil
}

// finish starts the member's timers and updates the history. If records were proposed, it does so once they are
// written.
func (b *streamsHeartbeatCall) finish(now time.Time) {
	x := b.updated
	bumped := b.ch.epoch > b.s.epoch
	epoch, session := b.s.epoch, b.ch.settings.session
	if len(b.records.Records) == 0 {
		b.s.soft.stale = false
		b.s.startTimer(now, sessionTimer, x.id, session)
		return
	}
	b.records.Written = append(b.records.Written, func(now time.Time, _ *coordinator.Result) {
		s := b.m.protocolOf(b.req.GroupId).(*streamsGroup)
		if b.s == s {
			b.s.soft.stale = false
		} else { // b.s was detached: keep only its description request
			s.soft.requested = b.s.soft.requested
		}
		s.startTimer(now, sessionTimer, x.id, session)
		if b.moved {
			s.watchTasks(now, x)
		}
		why := x.event("")
		switch {
		case b.replaced != nil:
			why.Cause = StaticMemberReplaced
			if b.replaced.id != x.id {
				s.stopTimer(sessionTimer, b.replaced.id)
				s.stopTimer(revokeTimer, b.replaced.id)
			}
		case b.old == nil:
			why.Cause = MemberJoined
		case bumped && !sameStreamsMember(b.old, x):
			why.Cause = SubscriptionChanged
		case bumped:
			why = Event{Cause: PartitionsChanged}
		}
		if why.Cause != "" {
			s.note(now, epoch, why)
		}
		s.noteBalance(now, s.epoch)
	})
}
