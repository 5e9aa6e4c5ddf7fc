package group

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
)

// recordStreamsMember proposes a StreamsGroupMemberMetadata record.
func recordStreamsMember(id string, x *streamsMember, out *coordinator.Result) {
	v := &logrecord.StreamsGroupMemberMetadataValue{InstanceId: x.instance, RackId: x.rack, ClientId: x.clientID, ClientHost: x.clientHost,
		RebalanceTimeoutMs: x.rebalanceMs, TopologyEpoch: x.topologyEpoch, ProcessId: x.process}
	if e := x.endpoint; e != nil {
		v.UserEndpoint = &logrecord.StreamsGroupMemberMetadataValueEndpoint{Host: e.host, Port: e.port}
	}
	v.ClientTags = appendPairs(v.ClientTags, x.tags)
	out.Record(&logrecord.StreamsGroupMemberMetadataKey{GroupId: id, MemberId: x.id}, v, 0)
}

// recordStreams proposes a StreamsGroupMetadata record.
func recordStreams(id string, epoch int32, hash int64, validated int32, configs map[string]string, d descriptions, out *coordinator.Result) {
	v := &logrecord.StreamsGroupMetadataValue{Epoch: epoch, MetadataHash: hash, ValidatedTopologyEpoch: validated,
		LastAssignmentConfigs:          appendPairs([]pairEntry{}, configs),
		StoredDescriptionTopologyEpoch: d.stored, FailedDescriptionTopologyEpoch: d.failed}
	out.Record(&logrecord.StreamsGroupMetadataKey{GroupId: id}, v, 0)
}

// recordTopology proposes the group's topology.
func recordTopology(id string, v *logrecord.StreamsGroupTopologyValue, out *coordinator.Result) {
	out.Record(&logrecord.StreamsGroupTopologyKey{GroupId: id}, v, 0)
}

// recordTasksTarget proposes one member's target assignment.
func recordTasksTarget(id, member string, t *tasks, out *coordinator.Result) {
	var none []logrecord.StreamsGroupTargetAssignmentMemberValueTaskIds
	out.Record(&logrecord.StreamsGroupTargetAssignmentMemberKey{GroupId: id, MemberId: member}, &logrecord.StreamsGroupTargetAssignmentMemberValue{
		ActiveTasks: appendTasks(none, t[activeTask]), StandbyTasks: appendTasks(none, t[standbyTask]),
		WarmupTasks: appendTasks(none, t[warmupTask])}, 0)
}

// recordTasksTargetEpoch proposes the TargetAssignmentMetadata record, which completes a target assignment.
func recordTasksTargetEpoch(id string, epoch int32, at int64, out *coordinator.Result) {
	out.Record(&logrecord.StreamsGroupTargetAssignmentMetadataKey{GroupId: id},
		&logrecord.StreamsGroupTargetAssignmentMetadataValue{AssignmentEpoch: epoch, AssignmentTimestamp: at}, 0)
}

// recordTasks proposes a member's current assignment.
func recordTasks(id string, x *streamsMember, out *coordinator.Result) {
	list := func(t *tasks, r role) (all []logrecord.StreamsGroupCurrentMemberAssignmentValueTaskIds) {
		t[r].ids(func(subtopology string, partitions []int32) {
			ids := logrecord.StreamsGroupCurrentMemberAssignmentValueTaskIds{SubtopologyId: subtopology, Partitions: partitions, AssignmentEpochs: []int32{}}
			if r == activeTask {
				for _, p := range partitions {
					ids.AssignmentEpochs = append(ids.AssignmentEpochs, t[r][subtopology][p])
				}
			}
			all = append(all, ids)
		})
		return all
	}
	out.Record(&logrecord.StreamsGroupCurrentMemberAssignmentKey{GroupId: id, MemberId: x.id}, &logrecord.StreamsGroupCurrentMemberAssignmentValue{
		MemberEpoch: x.epoch, PreviousMemberEpoch: x.previous, State: int8(x.state) + 1,
		ActiveTasks: list(&x.assigned, activeTask), StandbyTasks: list(&x.assigned, standbyTask), WarmupTasks: list(&x.assigned, warmupTask),
		ActiveTasksPendingRevocation: list(&x.revoking, activeTask), StandbyTasksPendingRevocation: list(&x.revoking, standbyTask),
		WarmupTasksPendingRevocation: list(&x.revoking, warmupTask)}, 0)
}

func tombstoneStreamsMember(id, member string, out *coordinator.Result) {
	out.Tombstone(&logrecord.StreamsGroupCurrentMemberAssignmentKey{GroupId: id, MemberId: member})
	out.Tombstone(&logrecord.StreamsGroupTargetAssignmentMemberKey{GroupId: id, MemberId: member})
	out.Tombstone(&logrecord.StreamsGroupMemberMetadataKey{GroupId: id, MemberId: member})
}
