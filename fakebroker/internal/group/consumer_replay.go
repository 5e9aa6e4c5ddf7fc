package group

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/group/assignor"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
)

func consumerGroupOf(key logrecord.Record) (string, bool) {
	switch k := key.(type) {
	case *logrecord.ConsumerGroupMetadataKey:
		return k.GroupId, true
	case *logrecord.ConsumerGroupMemberMetadataKey:
		return k.GroupId, true
	case *logrecord.ConsumerGroupTargetAssignmentMetadataKey:
		return k.GroupId, true
	case *logrecord.ConsumerGroupTargetAssignmentMemberKey:
		return k.GroupId, true
	case *logrecord.ConsumerGroupCurrentMemberAssignmentKey:
		return k.GroupId, true
	case *logrecord.ConsumerGroupRegularExpressionKey:
		return k.GroupId, true
	case *logrecord.ConsumerGroupPartitionMetadataKey: // written before Kafka 4.1; the metadata hash replaces it
		return k.GroupId, true
	}
	return "", false
}

// replay applies one record of this group.
func (c *consumerGroup) replay(key, value logrecord.Record) {
	switch k := key.(type) {
	case *logrecord.ConsumerGroupMetadataKey:
		v, ok := value.(*logrecord.ConsumerGroupMetadataValue)
		if !ok {
			c.dissolve(slices.Collect(maps.Keys(c.members)))
			return
		}
		c.epoch, c.hash = v.Epoch, v.MetadataHash
	case *logrecord.ConsumerGroupMemberMetadataKey:
		if v, ok := value.(*logrecord.ConsumerGroupMemberMetadataValue); ok {
			c.replayMember(k.MemberId, v)
		} else {
			c.dropMember(k.MemberId)
		}
	case *logrecord.ConsumerGroupTargetAssignmentMetadataKey:
		c.targetEpoch, c.targetAt = 0, 0
		if v, ok := value.(*logrecord.ConsumerGroupTargetAssignmentMetadataValue); ok {
			c.targetEpoch, c.targetAt = v.AssignmentEpoch, v.AssignmentTimestamp
		}
	case *logrecord.ConsumerGroupTargetAssignmentMemberKey:
		v, ok := value.(*logrecord.ConsumerGroupTargetAssignmentMemberValue)
		if !ok {
			delete(c.target, k.MemberId)
			return
		}
		t := make(assignor.Partitions, len(v.TopicPartitions))
		for i := range v.TopicPartitions {
			t[v.TopicPartitions[i].TopicId] = v.TopicPartitions[i].Partitions
		}
		c.target[k.MemberId] = t
	case *logrecord.ConsumerGroupCurrentMemberAssignmentKey:
		v, _ := value.(*logrecord.ConsumerGroupCurrentMemberAssignmentValue)
		c.replayCurrent(k.MemberId, v)
	case *logrecord.ConsumerGroupRegularExpressionKey:
		v, ok := value.(*logrecord.ConsumerGroupRegularExpressionValue)
		if !ok {
			delete(c.regexes, k.RegularExpression)
			return
		}
		c.regexes[k.RegularExpression] = &resolvedRegex{topics: v.Topics, version: v.Version, at: v.Timestamp}
	}
}

func (c *consumerGroup) replayMember(id string, v *logrecord.ConsumerGroupMemberMetadataValue) {
	x := newConsumerMember(id)
	if old := c.members[id]; old != nil {
		*x = *old
		c.forgetMember(old)
	}
	x.instance, x.rack = v.InstanceId, v.RackId
	x.clientID, x.clientHost = v.ClientId, v.ClientHost
	x.topics = sortedStrings(v.SubscribedTopicNames)
	x.regex = deref(v.SubscribedTopicRegex)
	x.rebalanceMs = v.RebalanceTimeoutMs
	x.assignor = v.ServerAssignor
	x.classic = copyClassic(v.ClassicMemberMetadata)
	c.put(x)
	if x.classic != nil {
		c.classics++
	}
	c.topics.add(1, x.topics...)
	c.patterns.add(1, x.patterns()...)
}

// copyClassic copies classic member metadata, whose bytes alias the log reader's buffer. A value without protocols is
// the default in older records, and becomes nil.
func copyClassic(v *logrecord.ClassicMemberMetadata) *logrecord.ClassicMemberMetadata {
	if v == nil || len(v.SupportedProtocols) == 0 {
		return nil
	}
	c := &logrecord.ClassicMemberMetadata{SessionTimeoutMs: v.SessionTimeoutMs}
	for _, p := range v.SupportedProtocols {
		c.SupportedProtocols = append(c.SupportedProtocols, protocol{Name: p.Name, Metadata: append([]byte{}, p.Metadata...)})
	}
	return c
}

func (c *consumerGroup) forgetMember(x *consumerMember) {
	c.forgetInstance(x.core())
	if x.classic != nil {
		c.classics--
	}
	c.topics.add(-1, x.topics...)
	c.patterns.add(-1, x.patterns()...)
}

func (c *consumerGroup) dropMember(id string) {
	if x := c.members[id]; x != nil {
		c.forgetMember(x)
		c.disown(x)
		delete(c.members, id)
	}
}

// replayCurrent applies a CurrentMemberAssignment record; v is nil for a tombstone. In a compacted log it can precede
// the member's metadata record.
func (c *consumerGroup) replayCurrent(id string, v *logrecord.ConsumerGroupCurrentMemberAssignmentValue) {
	old := c.members[id]
	switch {
	case old != nil:
		c.disown(old)
	case v == nil:
		return
	default:
		old = newConsumerMember(id)
	}
	v = cmp.Or(v, &logrecord.ConsumerGroupCurrentMemberAssignmentValue{})
	x := *old
	x.epoch = v.MemberEpoch
	x.previous = v.PreviousMemberEpoch
	x.state = memberState(v.State)
	x.assigned = replayParts(v.AssignedPartitions, v.MemberEpoch)
	x.revoking = replayParts(v.PartitionsPendingRevocation, v.MemberEpoch)
	c.members[id] = &x
	for _, p := range []parts{x.assigned, x.revoking} {
		for topic, partitions := range p {
			if c.owners[topic] == nil {
				c.owners[topic] = make(map[int32]string)
			}
			for partition := range partitions {
				c.owners[topic][partition] = id
			}
		}
	}
}

func (c *consumerGroup) disown(x *consumerMember) {
	for _, p := range []parts{x.assigned, x.revoking} {
		for topic, partitions := range p {
			for partition := range partitions {
				if c.owners[topic][partition] == x.id {
					delete(c.owners[topic], partition)
				}
			}
			if len(c.owners[topic]) == 0 {
				delete(c.owners, topic)
			}
		}
	}
}

// replayParts decodes partitions with their assignment epochs. Older records have none and use the member epoch.
func replayParts(list []logrecord.ConsumerGroupCurrentMemberAssignmentValueTopicPartitions, epoch int32) parts {
	p := make(parts, len(list))
	for i := range list {
		t := make(map[int32]int32, len(list[i].Partitions))
		for j, partition := range list[i].Partitions {
			t[partition] = epoch
			if j < len(list[i].AssignmentEpochs) {
				t[partition] = list[i].AssignmentEpochs[j]
			}
		}
		p[list[i].TopicId] = t
	}
	return p
}

// recordMember proposes a MemberMetadata record.
func recordMember(id string, x *consumerMember, out *coordinator.Result) {
	out.Record(&logrecord.ConsumerGroupMemberMetadataKey{GroupId: id, MemberId: x.id}, &logrecord.ConsumerGroupMemberMetadataValue{
		InstanceId: x.instance, RackId: x.rack, ClientId: x.clientID, ClientHost: x.clientHost, SubscribedTopicNames: x.topics,
		SubscribedTopicRegex: new(x.regex), RebalanceTimeoutMs: x.rebalanceMs, ServerAssignor: x.assignor, ClassicMemberMetadata: x.classic}, 0)
}

// recordEpoch proposes the record with the group epoch and the metadata hash.
func recordEpoch(id string, epoch int32, hash int64, out *coordinator.Result) {
	out.Record(&logrecord.ConsumerGroupMetadataKey{GroupId: id}, &logrecord.ConsumerGroupMetadataValue{Epoch: epoch, MetadataHash: hash}, 0)
}

// recordTarget proposes one member's target assignment.
func recordTarget(id, member string, t assignor.Partitions, out *coordinator.Result) {
	v := &logrecord.ConsumerGroupTargetAssignmentMemberValue{}
	v.TopicPartitions = appendPartitions(v.TopicPartitions, t)
	out.Record(&logrecord.ConsumerGroupTargetAssignmentMemberKey{GroupId: id, MemberId: member}, v, 0)
}

// recordTargetEpoch proposes the TargetAssignmentMetadata record, which completes a target assignment.
func recordTargetEpoch(id string, epoch int32, at int64, out *coordinator.Result) {
	out.Record(&logrecord.ConsumerGroupTargetAssignmentMetadataKey{GroupId: id},
		&logrecord.ConsumerGroupTargetAssignmentMetadataValue{AssignmentEpoch: epoch, AssignmentTimestamp: at}, 0)
}

// recordCurrent proposes a member's current assignment.
func recordCurrent(id string, x *consumerMember, out *coordinator.Result) {
	out.Record(&logrecord.ConsumerGroupCurrentMemberAssignmentKey{GroupId: id, MemberId: x.id}, &logrecord.ConsumerGroupCurrentMemberAssignmentValue{
		MemberEpoch: x.epoch, PreviousMemberEpoch: x.previous, State: int8(x.state),
		AssignedPartitions: recordParts(x.assigned), PartitionsPendingRevocation: recordParts(x.revoking)}, 0)
}

func recordParts(p parts) []logrecord.ConsumerGroupCurrentMemberAssignmentValueTopicPartitions {
	list := make([]logrecord.ConsumerGroupCurrentMemberAssignmentValueTopicPartitions, 0, len(p))
	for _, topic := range sortedTopics(p) {
		t := logrecord.ConsumerGroupCurrentMemberAssignmentValueTopicPartitions{TopicId: topic, Partitions: slices.Sorted(maps.Keys(p[topic]))}
		for _, partition := range t.Partitions {
			t.AssignmentEpochs = append(t.AssignmentEpochs, p[topic][partition])
		}
		list = append(list, t)
	}
	return list
}

// onLoaded starts the group's timers. Each member gets a full session timeout.
func (c *consumerGroup) onLoaded(now time.Time, _ *coordinator.Result) {
	c.stale = true
	for _, x := range c.sorted() {
		c.restartSession(now, x)
		c.watchRevocation(now, x)
	}
	c.watchRegexes(now)
}
