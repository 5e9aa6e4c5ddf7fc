package group

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
)

func streamsGroupOf(key logrecord.Record) (string, bool) {
	switch k := key.(type) {
	case *logrecord.StreamsGroupMetadataKey:
		return k.GroupId, true
	case *logrecord.StreamsGroupTopologyKey:
		return k.GroupId, true
	case *logrecord.StreamsGroupMemberMetadataKey:
		return k.GroupId, true
	case *logrecord.StreamsGroupTargetAssignmentMetadataKey:
		return k.GroupId, true
	case *logrecord.StreamsGroupTargetAssignmentMemberKey:
		return k.GroupId, true
	case *logrecord.StreamsGroupCurrentMemberAssignmentKey:
		return k.GroupId, true
	}
	return "", false
}

// replay applies one record of this group.
func (s *streamsGroup) replay(key, value logrecord.Record) {
	switch k := key.(type) {
	case *logrecord.StreamsGroupMetadataKey:
		v, ok := value.(*logrecord.StreamsGroupMetadataValue)
		if !ok {
			s.dissolve(slices.Collect(maps.Keys(s.members)))
			return
		}
		s.epoch = v.Epoch
		s.hash = v.MetadataHash
		s.validated = v.ValidatedTopologyEpoch
		s.described = descriptions{stored: v.StoredDescriptionTopologyEpoch, failed: v.FailedDescriptionTopologyEpoch}
		s.configs = make(map[string]string, len(v.LastAssignmentConfigs))
		for _, c := range v.LastAssignmentConfigs {
			s.configs[c.Key] = c.Value
		}
	case *logrecord.StreamsGroupTopologyKey:
		s.topology = nil
		if v, ok := value.(*logrecord.StreamsGroupTopologyValue); ok {
			s.topology = newTopology(v)
		}
		s.soft.stale = true
	case *logrecord.StreamsGroupMemberMetadataKey:
		if v, ok := value.(*logrecord.StreamsGroupMemberMetadataValue); ok {
			s.replayMember(k.MemberId, v)
		} else {
			s.dropMember(k.MemberId)
		}
	case *logrecord.StreamsGroupTargetAssignmentMetadataKey:
		s.targetEpoch, s.targetAt = -1, 0
		if v, ok := value.(*logrecord.StreamsGroupTargetAssignmentMetadataValue); ok {
			s.targetEpoch, s.targetAt = v.AssignmentEpoch, v.AssignmentTimestamp
		}
	case *logrecord.StreamsGroupTargetAssignmentMemberKey:
		delete(s.target, k.MemberId)
		if v, ok := value.(*logrecord.StreamsGroupTargetAssignmentMemberValue); ok {
			s.target[k.MemberId] = readTasks(v.ActiveTasks, v.StandbyTasks, v.WarmupTasks)
		}
	case *logrecord.StreamsGroupCurrentMemberAssignmentKey:
		v, _ := value.(*logrecord.StreamsGroupCurrentMemberAssignmentValue)
		s.replayCurrent(k.MemberId, v)
	}
}

func (s *streamsGroup) replayMember(id string, v *logrecord.StreamsGroupMemberMetadataValue) {
	x := newStreamsMember(id)
	if old := s.members[id]; old != nil {
		*x = *old
		s.holders.add(old, -1)
		s.forgetInstance(old.core())
	}
	x.instance = v.InstanceId
	x.rack = v.RackId
	x.clientID = v.ClientId
	x.clientHost = v.ClientHost
	x.rebalanceMs = v.RebalanceTimeoutMs
	x.topologyEpoch = v.TopologyEpoch
	x.process = v.ProcessId
	x.endpoint = nil
	x.tags = nil
	if e := v.UserEndpoint; e != nil {
		x.endpoint = &endpoint{e.Host, e.Port}
	}
	for _, tag := range v.ClientTags {
		if x.tags == nil {
			x.tags = make(map[string]string)
		}
		x.tags[tag.Key] = tag.Value
	}
	s.put(x)
	s.holders.add(x, 1)
}

func (s *streamsGroup) dropMember(id string) {
	if x := s.members[id]; x != nil {
		s.holders.add(x, -1)
		s.forgetInstance(x.core())
		delete(s.members, id)
		delete(s.soft.offsets, id)
	}
	if len(s.members) == 0 {
		s.soft.shutdown = ""
	}
}

// replayCurrent applies a CurrentMemberAssignment record; v is nil for a tombstone. In a compacted log it can precede
// the member's metadata record.
func (s *streamsGroup) replayCurrent(id string, v *logrecord.StreamsGroupCurrentMemberAssignmentValue) {
	old := s.members[id]
	switch {
	case old != nil:
		s.holders.add(old, -1)
	case v == nil:
		return
	default:
		old = newStreamsMember(id)
	}
	v = cmp.Or(v, &logrecord.StreamsGroupCurrentMemberAssignmentValue{State: int8(memberStable) + 1})
	x := *old
	x.epoch = v.MemberEpoch
	x.previous = v.PreviousMemberEpoch
	x.state = memberState(v.State - 1)
	if x.state < memberStable || x.state > memberUnreleased {
		x.state = memberUnknown
	}
	x.assigned = replayTasks(v.MemberEpoch, v.ActiveTasks, v.StandbyTasks, v.WarmupTasks)
	x.revoking = replayTasks(v.MemberEpoch, v.ActiveTasksPendingRevocation, v.StandbyTasksPendingRevocation, v.WarmupTasksPendingRevocation)
	s.members[id] = &x
	s.holders.add(&x, 1)
}

// replayTasks decodes tasks by role. Older records have no assignment epochs and use the member epoch.
func replayTasks(epoch int32, lists ...[]logrecord.StreamsGroupCurrentMemberAssignmentValueTaskIds) (t tasks) {
	for r, list := range lists {
		for i := range list {
			for j, p := range list[i].Partitions {
				since := int32(0)
				if role(r) == activeTask {
					since = epoch
					if len(list[i].AssignmentEpochs) == len(list[i].Partitions) {
						since = list[i].AssignmentEpochs[j]
					}
				}
				t[r].put(taskID{list[i].SubtopologyId, p}, since)
			}
		}
	}
	return t
}

// onLoaded starts the group's timers. Each member gets a full session timeout.
func (s *streamsGroup) onLoaded(now time.Time, _ *coordinator.Result) {
	for _, x := range s.sorted() {
		s.startTimer(now, sessionTimer, x.id, s.settings().session)
		s.watchTasks(now, x)
	}
}

// watchTasks starts the rebalance timeout if a member must revoke tasks, and stops it otherwise.
func (s *streamsGroup) watchTasks(now time.Time, x *streamsMember) {
	if x.state == memberUnrevoked {
		s.startTimer(now, revokeTimer, x.id, millis(x.rebalanceMs))
	} else {
		s.stopTimer(revokeTimer, x.id)
	}
}

// onTopicsChanged makes the next heartbeat check the topics if the topology needs one that has changed.
func (s *streamsGroup) onTopicsChanged(_ time.Time, changes []image.TopicChange) {
	if s.soft.stale || s.topology == nil {
		return
	}
	needed := s.topology.topics()
	s.soft.stale = slices.ContainsFunc(changes, func(t image.TopicChange) bool {
		_, found := slices.BinarySearch(needed, t.Name())
		return found
	})
}
