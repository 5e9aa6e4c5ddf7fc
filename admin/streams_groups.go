package admin

import (
	"context"
	"net"
	"slices"
	"strconv"

	"github.com/ottla-kafka/ottla/wire/errcode"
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

// describeStreamsGroups tries StreamsGroupDescribe (KIP-1071) for groups that the other describe requests did not find.
func (a *Admin) describeStreamsGroups(ctx context.Context, broker int32, ids []string, some []int, rows []Group, errs []error) {
	req := message.NewStreamsGroupDescribeRequest()
	for _, i := range some {
		req.GroupIds = append(req.GroupIds, ids[i])
	}
	resp, err := once[*message.StreamsGroupDescribeResponse](ctx, a, broker, 0, req)
	if unsupported(err) {
		return // a broker without the API has no streams groups
	}
	if err != nil {
		setAll(errs, some, err)
		return
	}
	results := byName(resp.Groups, func(g message.StreamsGroupDescribeResponseDescribedGroup) string { return g.GroupId })
	for _, i := range some {
		g, ok := results[ids[i]]
		if code := errcode.Code(g.ErrorCode); !ok || code == errcode.GroupIdNotFound || code == errcode.UnsupportedVersion {
			continue // keep the earlier GROUP_ID_NOT_FOUND
		}
		if errs[i] = rowError("describe group", ids[i], g.ErrorCode, g.ErrorMessage); errs[i] == nil {
			rows[i] = a.streamsGroup(ctx, g)
		}
	}
}

func (a *Admin) streamsGroup(ctx context.Context, g message.StreamsGroupDescribeResponseDescribedGroup) Group {
	row := Group{Type: StreamsGroup, ProtocolType: "streams", State: GroupState(g.GroupState), Assignor: text(g.AssignorName), Epoch: g.GroupEpoch, TargetEpoch: g.AssignmentEpoch}
	reads := map[string][]string{}
	var sources []string
	if g.Topology != nil {
		for _, s := range g.Topology.Subtopologies {
			part := Subtopology{ID: s.SubtopologyId, Sources: slices.Clone(s.SourceTopics), Sinks: s.RepartitionSinkTopics}
			for _, t := range s.RepartitionSourceTopics {
				part.Sources = append(part.Sources, t.Name)
			}
			for _, t := range s.StateChangelogTopics {
				part.Changelogs = append(part.Changelogs, t.Name)
			}
			row.Topology = append(row.Topology, part)
			reads[part.ID] = part.Sources
			sources = append(sources, part.Sources...)
		}
	}
	slices.Sort(sources)
	sources = slices.Compact(sources)
	counts := map[string]int{}
	if len(g.Members) > 0 {
		topics, _ := a.DescribeTopics(ctx, sources...) // a missing topic counts as having no partitions
		for _, t := range topics {
			counts[t.Name] = len(t.Partitions)
		}
	}
	partitions := func(tasks []Task) []TopicPartition {
		list := []TopicPartition{}
		for _, t := range tasks {
			for _, topic := range reads[t.Subtopology] {
				if int(t.Partition) < counts[topic] {
					list = append(list, TopicPartition{Topic: topic, Partition: t.Partition})
				}
			}
		}
		slices.SortFunc(list, comparePartitions)
		return list
	}
	for _, m := range g.Members {
		own := &StreamsMember{Process: m.ProcessId, Active: tasksOf(m.Assignment.ActiveTasks), Standby: tasksOf(m.Assignment.StandbyTasks), Warmup: tasksOf(m.Assignment.WarmupTasks)}
		to := m.TargetAssignment
		own.TargetActive, own.TargetStandby, own.TargetWarmup, own.TopologyEpoch = tasksOf(to.ActiveTasks), tasksOf(to.StandbyTasks), tasksOf(to.WarmupTasks), m.TopologyEpoch
		if e := m.UserEndpoint; e != nil {
			own.Endpoint = net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port)))
		}
		for _, tag := range m.ClientTags {
			if own.Tags == nil {
				own.Tags = map[string]string{}
			}
			own.Tags[tag.Key] = tag.Value
		}
		row.Members = append(row.Members, GroupMember{ID: m.MemberId, InstanceID: text(m.InstanceId), ClientID: m.ClientId, Host: m.ClientHost, Rack: text(m.RackId),
			Topics: sources, Epoch: m.MemberEpoch, Assigned: partitions(own.Active), Target: partitions(own.TargetActive), Streams: own})
	}
	sortMembers(row.Members)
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
