package group

import (
	"cmp"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/group/assignor"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
)

func shareGroupOf(key logrecord.Record) (string, bool) {
	switch k := key.(type) {
	case *logrecord.ShareGroupMetadataKey:
		return k.GroupId, true
	case *logrecord.ShareGroupMemberMetadataKey:
		return k.GroupId, true
	case *logrecord.ShareGroupTargetAssignmentMetadataKey:
		return k.GroupId, true
	case *logrecord.ShareGroupTargetAssignmentMemberKey:
		return k.GroupId, true
	case *logrecord.ShareGroupCurrentMemberAssignmentKey:
		return k.GroupId, true
	case *logrecord.ShareGroupStatePartitionMetadataKey:
		return k.GroupId, true
	}
	return "", false
}

func (s *shareGroup) replay(key, value logrecord.Record) {
	switch k := key.(type) {
	case *logrecord.ShareGroupMetadataKey:
		v, ok := value.(*logrecord.ShareGroupMetadataValue)
		if !ok {
			s.dissolve(slices.Collect(maps.Keys(s.members)))
			return
		}
		s.epoch, s.hash = v.Epoch, v.MetadataHash
	case *logrecord.ShareGroupMemberMetadataKey:
		x := *cmp.Or(s.members[k.MemberId], newShareMember(k.MemberId))
		s.topics.add(-1, x.topics...)
		v, ok := value.(*logrecord.ShareGroupMemberMetadataValue)
		if !ok {
			delete(s.members, k.MemberId)
			return
		}
		x.rack = v.RackId
		x.clientID = v.ClientId
		x.clientHost = v.ClientHost
		x.topics = sortedStrings(v.SubscribedTopicNames)
		s.put(&x)
		s.topics.add(1, x.topics...)
	case *logrecord.ShareGroupTargetAssignmentMetadataKey:
		s.targetEpoch, s.targetAt = 0, 0
		if v, ok := value.(*logrecord.ShareGroupTargetAssignmentMetadataValue); ok {
			s.targetEpoch, s.targetAt = v.AssignmentEpoch, v.AssignmentTimestamp
		}
	case *logrecord.ShareGroupTargetAssignmentMemberKey:
		v, ok := value.(*logrecord.ShareGroupTargetAssignmentMemberValue)
		if !ok {
			delete(s.target, k.MemberId)
			return
		}
		s.target[k.MemberId] = readShareAssignment(v.TopicPartitions)
	case *logrecord.ShareGroupCurrentMemberAssignmentKey:
		v, _ := value.(*logrecord.ShareGroupCurrentMemberAssignmentValue)
		s.replayCurrent(k.MemberId, v)
	case *logrecord.ShareGroupStatePartitionMetadataKey:
		if v, ok := value.(*logrecord.ShareGroupStatePartitionMetadataValue); ok {
			s.stateMetadata.replay(v)
		} else {
			s.stateMetadata = shareStateMetadata{}
		}
	}
}

// replayCurrent applies a CurrentMemberAssignment record. In a compacted log it can precede the member's metadata
// record.
func (s *shareGroup) replayCurrent(id string, v *logrecord.ShareGroupCurrentMemberAssignmentValue) {
	old := s.members[id]
	if old == nil && v == nil {
		return
	}

	x := *cmp.Or(old, newShareMember(id))
	v = cmp.Or(v, &logrecord.ShareGroupCurrentMemberAssignmentValue{})
	x.epoch = v.MemberEpoch
	x.previous = v.PreviousMemberEpoch
	x.assigned = readShareAssignment(v.AssignedPartitions)
	s.members[id] = &x
}

func recordShareMember(id string, x *shareMember, out *coordinator.Result) {
	out.Record(&logrecord.ShareGroupMemberMetadataKey{GroupId: id, MemberId: x.id}, &logrecord.ShareGroupMemberMetadataValue{
		RackId: x.rack, ClientId: x.clientID, ClientHost: x.clientHost, SubscribedTopicNames: x.topics}, 0)
}

func recordShareEpoch(id string, epoch int32, hash int64, out *coordinator.Result) {
	out.Record(&logrecord.ShareGroupMetadataKey{GroupId: id}, &logrecord.ShareGroupMetadataValue{Epoch: epoch, MetadataHash: hash}, 0)
}

func recordShareTarget(id, member string, t assignor.Partitions, out *coordinator.Result) {
	v := &logrecord.ShareGroupTargetAssignmentMemberValue{}
	v.TopicPartitions = appendPartitions(v.TopicPartitions, t)
	out.Record(&logrecord.ShareGroupTargetAssignmentMemberKey{GroupId: id, MemberId: member}, v, 0)
}

func recordShareTargetEpoch(id string, epoch int32, at int64, out *coordinator.Result) {
	out.Record(&logrecord.ShareGroupTargetAssignmentMetadataKey{GroupId: id},
		&logrecord.ShareGroupTargetAssignmentMetadataValue{AssignmentEpoch: epoch, AssignmentTimestamp: at}, 0)
}

func recordShareCurrent(id string, x *shareMember, out *coordinator.Result) {
	v := &logrecord.ShareGroupCurrentMemberAssignmentValue{MemberEpoch: x.epoch, PreviousMemberEpoch: x.previous}
	v.AssignedPartitions = appendPartitions(v.AssignedPartitions, x.assigned)
	out.Record(&logrecord.ShareGroupCurrentMemberAssignmentKey{GroupId: id, MemberId: x.id}, v, 0)
}
