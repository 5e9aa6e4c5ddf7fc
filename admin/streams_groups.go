package admin

import (
	"context"
	"net"
	"slices"
	"strconv"

	"github.com/ottla-kafka/ottla/wire/message"
)

// A Subtopology is a part of a Kafka Streams application. It runs as one task per partition of its sources.
type Subtopology struct {
	ID         string
	Sources    []string // the topics that it reads
	Sinks      []string // the repartition topics that it writes for other parts
	Changelogs []string // the topics that keep its state
}

// A Task is one task of a Kafka Streams application.
type Task struct {
	Subtopology string
	Partition   int32
}

// StreamsMember is what only members of a streams group have.
type StreamsMember struct {
	Process  string // members of one process share a state directory
	Endpoint string // host and port for Interactive Queries; may be empty
	Tags     map[string]string
	Active   []Task // it processes their records
	Standby  []Task // it keeps copies of their state
	Warmup   []Task // it restores their state

	TargetActive, TargetStandby, TargetWarmup []Task // its target assignment
	TopologyEpoch                             int32
}

// describeStreamsGroups is the describer of streams groups (KIP-1071).
func (a *Admin) describeStreamsGroups(ctx context.Context, broker int32, ids []string) map[string]Group {
	req := message.NewStreamsGroupDescribeRequest()
	req.GroupIds = ids
	resp, err := once[*message.StreamsGroupDescribeResponse](ctx, a, broker, 0, req)
	if err != nil {
		return withoutOtherTypes(failedGroups(ids, err))
	}
	var read []string
	for _, g := range resp.Groups {
		if len(g.Members) > 0 {
			read = append(read, sourcesOf(subtopologies(g))...)
		}
	}
	topics, _ := a.DescribeTopics(ctx, read...) // a missing topic counts as having no partitions
	counts := map[string]int{}
	for _, t := range topics {
		counts[t.Name] = len(t.Partitions)
	}
	groups := make(map[string]Group, len(ids))
	for _, g := range resp.Groups {
		row := Group{Err: rowError("describe group", g.GroupId, g.ErrorCode, g.ErrorMessage)}
		if row.Err == nil {
			row = streamsGroup(g, counts)
		}
		groups[g.GroupId] = row
	}
	return withoutOtherTypes(groups)
}

func subtopologies(g message.StreamsGroupDescribeResponseDescribedGroup) (parts []Subtopology) {
	if g.Topology == nil {
		return nil
	}
	for _, s := range g.Topology.Subtopologies {
		part := Subtopology{ID: s.SubtopologyId, Sources: slices.Clone(s.SourceTopics), Sinks: s.RepartitionSinkTopics}
		for _, t := range s.RepartitionSourceTopics {
			part.Sources = append(part.Sources, t.Name)
		}
		for _, t := range s.StateChangelogTopics {
			part.Changelogs = append(part.Changelogs, t.Name)
		}
		parts = append(parts, part)
	}
	return parts
}

// sourcesOf returns the topics that the parts read, sorted.
func sourcesOf(parts []Subtopology) (sources []string) {
	for _, part := range parts {
		sources = append(sources, part.Sources...)
	}
	slices.Sort(sources)
	return slices.Compact(sources)
}

// streamsGroup converts a group. counts has the number of partitions of each topic that it reads.
func streamsGroup(g message.StreamsGroupDescribeResponseDescribedGroup, counts map[string]int) Group {
	row := Group{Type: StreamsGroup, ProtocolType: "streams", State: GroupState(g.GroupState),
		Assignor: text(g.AssignorName), Epoch: g.GroupEpoch, TargetEpoch: g.AssignmentEpoch}
	row.Topology = subtopologies(g)
	sources := sourcesOf(row.Topology)
	parts := byName(row.Topology, func(s Subtopology) string { return s.ID })
	partitions := func(tasks []Task) []TopicPartition {
		list := []TopicPartition{}
		for _, t := range tasks {
			for _, topic := range parts[t.Subtopology].Sources {
				if int(t.Partition) < counts[topic] {
					list = append(list, TopicPartition{Topic: topic, Partition: t.Partition})
				}
			}
		}
		slices.SortFunc(list, TopicPartition.Compare)
		return list
	}
	for _, m := range g.Members {
		own := &StreamsMember{Process: m.ProcessId, Active: tasksOf(m.Assignment.ActiveTasks),
			Standby: tasksOf(m.Assignment.StandbyTasks), Warmup: tasksOf(m.Assignment.WarmupTasks)}
		to := m.TargetAssignment
		own.TargetActive = tasksOf(to.ActiveTasks)
		own.TargetStandby = tasksOf(to.StandbyTasks)
		own.TargetWarmup = tasksOf(to.WarmupTasks)
		own.TopologyEpoch = m.TopologyEpoch
		if e := m.UserEndpoint; e != nil {
			own.Endpoint = net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
		}
		for _, tag := range m.ClientTags {
			if own.Tags == nil {
				own.Tags = map[string]string{}
			}
			own.Tags[tag.Key] = tag.Value
		}
		row.Members = append(row.Members, GroupMember{ID: m.MemberId, InstanceID: text(m.InstanceId),
			ClientID: m.ClientId, Host: m.ClientHost, Rack: text(m.RackId),
			Topics: sources, Epoch: m.MemberEpoch, Assigned: partitions(own.Active), Target: partitions(own.TargetActive), Streams: own})
	}
	return row
}

func tasksOf(list []message.StreamsGroupDescribeResponseTaskIds) (tasks []Task) {
	for _, t := range list {
		for _, p := range t.Partitions {
			tasks = append(tasks, Task{t.SubtopologyId, p})
		}
	}
	return tasks
}
