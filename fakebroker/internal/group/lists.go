package group

import (
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/group/assignor"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Kafka declares the same struct anew in each message and record that has a list of partitions, tasks or pairs. The
// functions of this file convert all of them. They append, so that the caller decides whether an empty list is null.

type (
	topicEntry = message.ConsumerGroupHeartbeatResponseTopicPartitions
	taskEntry  = message.StreamsGroupHeartbeatResponseTaskIds
	pairEntry  = logrecord.LastAssignmentConfig
)

type topicEntries interface {
	topicEntry | message.ShareGroupHeartbeatResponseTopicPartitions |
		logrecord.ConsumerGroupTargetAssignmentMemberValueTopicPartition |
		logrecord.ShareGroupTargetAssignmentMemberValueTopicPartition |
		logrecord.ShareGroupCurrentMemberAssignmentValueTopicPartitions
}

type taskEntries interface {
	taskEntry | message.StreamsGroupHeartbeatRequestTaskIds | message.StreamsGroupDescribeResponseTaskIds |
		logrecord.StreamsGroupTargetAssignmentMemberValueTaskIds
}

type pairEntries interface {
	pairEntry | message.StreamsGroupDescribeResponseKeyValue | logrecord.StreamsGroupMemberMetadataValueKeyValue
}

// appendPartitions appends an assignment, by topic id.
func appendPartitions[E topicEntries](list []E, p assignor.Partitions) []E {
	for _, topic := range sortedTopics(p) {
		list = append(list, E(topicEntry{TopicId: topic, Partitions: p[topic]}))
	}
	return list
}

// readShareAssignment decodes an assignment of a share group. Apache Kafka also writes topics without partitions, which
// are left out.
func readShareAssignment[E topicEntries](list []E) assignor.Partitions {
	p := make(assignor.Partitions, len(list))
	for _, e := range list {
		if t := topicEntry(e); len(t.Partitions) > 0 {
			p[t.TopicId] = slices.Sorted(slices.Values(t.Partitions))
		}
	}
	return p
}

// appendTasks appends tasks, by subtopology.
func appendTasks[E taskEntries](list []E, s taskSet) []E {
	s.ids(func(subtopology string, partitions []int32) {
		list = append(list, E(taskEntry{SubtopologyId: subtopology, Partitions: partitions}))
	})
	return list
}

// readTasks decodes one list for each role.
func readTasks[E taskEntries](lists ...[]E) (t tasks) {
	for r, list := range lists {
		for _, e := range list {
			ids := taskEntry(e)
			for _, p := range ids.Partitions {
				t[r].put(taskID{ids.SubtopologyId, p}, 0)
			}
		}
	}
	return t
}

// appendPairs appends client tags or configs, by key.
func appendPairs[E pairEntries](list []E, m map[string]string) []E {
	for _, key := range slices.Sorted(maps.Keys(m)) {
		list = append(list, E(pairEntry{Key: key, Value: m[key]}))
	}
	return list
}
