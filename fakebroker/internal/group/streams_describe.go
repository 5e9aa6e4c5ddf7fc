package group

import (
	"maps"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/message"
)

// stickyAssignor is the one assignor for tasks.
const stickyAssignor = "sticky"

// DescribeStreams requests one group of a StreamsGroupDescribe. The response is a
// message.StreamsGroupDescribeResponseDescribedGroup.
type DescribeStreams struct {
	Group string
	Graph bool // with the description of the topology
}

// Values of TopologyDescriptionStatus.
const (
	graphAbsent    int8 = 1
	graphAvailable int8 = 3
)

func (m *Machine) describeStreams(req DescribeStreams) message.StreamsGroupDescribeResponseDescribedGroup {
	d := message.StreamsGroupDescribeResponseDescribedGroup{GroupId: req.Group, AuthorizedOperations: operationsOmitted}
	s, bad := findGroup[*streamsGroup](m, req.Group, streamsType)
	if bad != nil {
		d.ErrorCode, d.ErrorMessage = int16(bad.code), &bad.text
		return d
	}
	d.GroupState = string(s.currentState())
	d.GroupEpoch = s.epoch
	d.AssignmentEpoch = s.targetEpoch
	d.AssignorName = new(stickyAssignor)
	d.Topology = s.describeTopology()
	for _, x := range s.sorted() {
		d.Members = append(d.Members, s.describeMember(x))
	}
	if req.Graph {
		d.TopologyDescriptionStatus = graphAbsent
		if t := s.soft.description; t != nil && s.topology != nil && t.epoch == s.topology.epoch {
			d.TopologyDescription, d.TopologyDescriptionStatus = t.graph, graphAvailable
		}
	}
	return d
}

// describeTopology converts the topology for the response. Once it can run, internal topics have their real partition
// counts.
func (s *streamsGroup) describeTopology() *message.StreamsGroupDescribeResponseTopology {
	if s.topology == nil {
		return nil
	}
	t := &message.StreamsGroupDescribeResponseTopology{Epoch: s.topology.epoch, Subtopologies: []message.StreamsGroupDescribeResponseSubtopology{}}
	for _, part := range s.topology.parts {
		planned := (*plannedPart)(nil)
		if p := s.soft.plan; p != nil && p.problem == nil {
			planned = p.part(part.SubtopologyId)
		}
		t.Subtopologies = append(t.Subtopologies, message.StreamsGroupDescribeResponseSubtopology{SubtopologyId: part.SubtopologyId,
			SourceTopics: slices.Sorted(slices.Values(part.SourceTopics)), RepartitionSinkTopics: slices.Sorted(slices.Values(part.RepartitionSinkTopics)),
			StateChangelogTopics:    describeInternal(part.StateChangelogTopics, planned),
			RepartitionSourceTopics: describeInternal(part.RepartitionSourceTopics, planned)})
	}
	return t
}

func describeInternal(list []logrecord.StreamsGroupTopologyValueTopicInfo, planned *plannedPart) []message.StreamsGroupDescribeResponseTopicInfo {
	all := make([]message.StreamsGroupDescribeResponseTopicInfo, len(list))
	for i := range list {
		t := message.StreamsGroupDescribeResponseTopicInfo{Name: list[i].Name, Partitions: list[i].Partitions, ReplicationFactor: list[i].ReplicationFactor}
		if planned != nil {
			t.Partitions = planned.partitions[t.Name]
		}
		for _, c := range list[i].TopicConfigs {
			t.TopicConfigs = append(t.TopicConfigs, message.StreamsGroupDescribeResponseKeyValue{Key: c.Key, Value: c.Value})
		}
		all[i] = t
	}
	slices.SortFunc(all, func(a, b message.StreamsGroupDescribeResponseTopicInfo) int { return strings.Compare(a.Name, b.Name) })
	return all
}

func (s *streamsGroup) describeMember(x *streamsMember) message.StreamsGroupDescribeResponseMember {
	target := s.target[x.id]
	d := message.StreamsGroupDescribeResponseMember{MemberId: x.id, MemberEpoch: x.epoch, InstanceId: x.instance, RackId: x.rack, ClientId: x.clientID,
		ClientHost: x.clientHost, TopologyEpoch: x.topologyEpoch, ProcessId: x.process,
		Assignment: describeTasks(&x.assigned), TargetAssignment: describeTasks(&target)}
	if e := x.endpoint; e != nil {
		d.UserEndpoint = &message.StreamsGroupDescribeResponseEndpoint{Host: e.host, Port: e.port}
	}
	d.ClientTags = appendPairs(d.ClientTags, x.tags)
	if o := s.soft.offsets[x.id]; o != nil {
		d.TaskOffsets, d.TaskEndOffsets = describeOffsets(o.reached), describeOffsets(o.end)
	}
	return d
}

func describeTasks(t *tasks) message.StreamsGroupDescribeResponseAssignment {
	var none []message.StreamsGroupDescribeResponseTaskIds
	return message.StreamsGroupDescribeResponseAssignment{ActiveTasks: appendTasks(none, t[activeTask]),
		StandbyTasks: appendTasks(none, t[standbyTask]), WarmupTasks: appendTasks(none, t[warmupTask])}
}

func describeOffsets(offsets map[string]map[int32]int64) (all []message.StreamsGroupDescribeResponseTaskOffset) {
	for _, subtopology := range slices.Sorted(maps.Keys(offsets)) {
		for _, p := range slices.Sorted(maps.Keys(offsets[subtopology])) {
			all = append(all, message.StreamsGroupDescribeResponseTaskOffset{SubtopologyId: subtopology, Partition: p, Offset: offsets[subtopology][p]})
		}
	}
	return all
}

// inspect reports the partitions of a member's active tasks as its assignment.
func (s *streamsGroup) inspect(v *View) {
	v.Protocol = stickyAssignor
	v.Generation = s.epoch
	v.AssignmentEpoch = s.targetEpoch
	read := func(t tasks) (list []TopicPartition) {
		if s.soft.plan == nil {
			return nil
		}
		for _, topic := range s.soft.plan.partitions(t[activeTask], s.m.env.Image) {
			for _, p := range topic.Partitions {
				list = append(list, TopicPartition{topic.Topic, p})
			}
		}
		sortPartitions(list)
		return list
	}
	var topics []string
	if s.topology != nil {
		topics = slices.Sorted(maps.Keys(s.topology.reads))
	}
	for _, x := range s.sorted() {
		member := x.view()
		member.Topics = topics
		member.Assigned, member.Revoking = read(x.assigned), read(x.revoking)
		member.Target = read(s.target[x.id])
		v.Members = append(v.Members, member)
	}
}
