package group

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// StreamsHeartbeatResult is the result of a *message.StreamsGroupHeartbeatRequest.
type StreamsHeartbeatResult struct {
	Response *message.StreamsGroupHeartbeatResponse
	// Missing lists internal topics that the caller must create.
	Missing []message.CreatableTopic
}

// streamsHeartbeat handles StreamsGroupHeartbeat, with which members join, receive tasks and leave.
func (m *Machine) streamsHeartbeat(now time.Time, r coordinator.Request, req *message.StreamsGroupHeartbeatRequest, out *coordinator.Result) {
	result, bad := (*StreamsHeartbeatResult)(nil), validateStreamsHeartbeat(req)
	if bad == nil {
		if req.MemberEpoch == leaveEpoch || req.MemberEpoch == staticLeaveEpoch {
			var s *streamsGroup
			s, bad = findGroup[*streamsGroup](m, req.GroupId, streamsType)
			if bad == nil {
				result, bad = s.leave(req, out)
			}
		} else {
			b := streamsHeartbeatCall{m: m, r: r, req: req}
			result, bad = b.run(now, out)
		}
	}
	if bad != nil {
		result = &StreamsHeartbeatResult{Response: message.NewStreamsGroupHeartbeatResponse()}
		result.Response.Status = []message.Status{}
		result.Response.ErrorCode = int16(m.codeFor(req.MemberEpoch, bad.code))
		result.Response.ErrorMessage = &bad.text
	}
	out.Reply(r.Ticket, *result)
}

// validateStreamsHeartbeat does the checks that need no group, with Apache Kafka's order and messages.
func validateStreamsHeartbeat(req *message.StreamsGroupHeartbeatRequest) *refusal {
	some := func(list []message.StreamsGroupHeartbeatRequestTaskIds) bool { return list == nil || len(list) > 0 }
	joins, lists := req.MemberEpoch == joinEpoch, 0
	for _, list := range [][]message.StreamsGroupHeartbeatRequestTaskIds{req.ActiveTasks, req.StandbyTasks, req.WarmupTasks} {
		if list != nil {
			lists++
		}
	}
	if req.Topology != nil {
		for i := range req.Topology.Subtopologies {
			if len(req.Topology.Subtopologies[i].SourceTopicRegex) > 0 {
				return invalid("Regular expressions for source topics are not supported yet.")
			}
		}
	}
	switch {
	case blank(&req.MemberId):
		return invalid("MemberId can't be empty.")
	case blank(&req.GroupId):
		return invalid("GroupId can't be empty.")
	case blank(req.InstanceId):
		return invalid("InstanceId can't be empty.")
	case blank(req.RackId):
		return invalid("RackId can't be empty.")
	case joins && req.RebalanceTimeoutMs == -1:
		return invalid("RebalanceTimeoutMs must be provided in first request.")
	case joins && some(req.ActiveTasks):
		return invalid("ActiveTasks must be empty when (re-)joining.")
	case joins && some(req.StandbyTasks):
		return invalid("StandbyTasks must be empty when (re-)joining.")
	case joins && some(req.WarmupTasks):
		return invalid("WarmupTasks must be empty when (re-)joining.")
	case joins && req.Topology == nil:
		return invalid("Topology must be non-null when (re-)joining.")
	case req.MemberEpoch == staticLeaveEpoch && req.InstanceId == nil:
		return invalid("InstanceId can't be null.")
	case req.MemberEpoch < staticLeaveEpoch:
		return invalid("MemberEpoch is %d, but must be greater than or equal to -2.", req.MemberEpoch)
	case lists != 0 && lists != int(roles):
		return invalid("If one task-type is non-null, all must be non-null.")
	case !joins && req.Topology != nil:
		return invalid("Topology can only be provided when (re-)joining.")
	}
	if req.Topology != nil {
		for i := range req.Topology.Subtopologies {
			for _, t := range req.Topology.Subtopologies[i].StateChangelogTopics {
				if t.Partitions != 0 {
					return refuse(errcode.StreamsInvalidTopology,
						"Changelog topic %s must have an undefined partition count, but it is set to %d.",
						t.Name, t.Partitions)
				}
			}
		}
	}
	return clientTags(req)
}

func clientTags(req *message.StreamsGroupHeartbeatRequest) *refusal {
	seen := make(map[string]bool)
	for _, tag := range req.ClientTags {
		if seen[tag.Key] {
			return invalid("Client tag %s is there twice.", tag.Key)
		}
		seen[tag.Key] = true
	}
	return nil
}

// streamsOf returns the streams group with this id. For a joining member it returns a detached new group if there is
// none, or only an empty classic group.
func (m *Machine) streamsOf(id string, joins bool, out *coordinator.Result) (*streamsGroup, *refusal) {
	switch p := m.protocolOf(id).(type) {
	case *streamsGroup:
		return p, nil
	case deadGroup:
		if !joins {
			return nil, refuse(errcode.GroupIdNotFound, "Streams group %s not found.", id)
		}
		return newStreamsGroup(m.detached(id)), nil
	case *classicGroup:
		if joins && p.state == Empty && len(p.members) == 0 {
			p.tombstones(out)
			return newStreamsGroup(p.groupContext), nil
		}
	}
	return nil, refuse(errcode.GroupIdNotFound, "Group %s is not a streams group.", id)
}

// findMember returns the member that sent a heartbeat, or the static member that it replaces. Both are nil for a new
// member.
func (s *streamsGroup) findMember(req *message.StreamsGroupHeartbeatRequest, owned *tasks) (old, replaced *streamsMember, bad *refusal) {
	old, replaced, bad = s.sender(req.MemberId, req.InstanceId, req.MemberEpoch == joinEpoch)
	switch {
	case old != nil:
		lostResponse := req.MemberEpoch == old.previous && owned != nil && owned.within(&old.assigned)
		bad = old.checkEpoch(streamsType, req.MemberEpoch, lostResponse)
	case bad == nil && replaced == nil && len(s.members) >= int(s.m.set.config.Int("group.streams.max.size")):
		bad = refuse(errcode.GroupMaxSizeReached, "The streams group has reached its maximum capacity of %d members.", len(s.members))
	}
	return old, replaced, bad
}
