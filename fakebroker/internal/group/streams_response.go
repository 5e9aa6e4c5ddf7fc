package group

import (
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/wire/message"
)

// buildResponse returns the member's tasks, the endpoints for Interactive Queries, and the status list.
func (b *streamsHeartbeatCall) buildResponse(now time.Time) *StreamsHeartbeatResult {
	x := b.updated
	soft := &b.s.soft
	settings := &b.ch.settings
	resp := message.NewStreamsGroupHeartbeatResponse()
	resp.MemberId = x.id
	resp.MemberEpoch = x.epoch
	resp.HeartbeatIntervalMs = settings.heartbeatMs
	resp.TaskOffsetIntervalMs, resp.AcceptableRecoveryLag = settings.offsetIntervalMs, settings.acceptableLag
	joins, moved := b.req.MemberEpoch == joinEpoch, !b.before.assigned.same(&x.assigned)
	if joins || moved {
		resp.ActiveTasks = appendTasks([]taskEntry{}, x.assigned[activeTask])
		resp.StandbyTasks = appendTasks([]taskEntry{}, x.assigned[standbyTask])
		resp.WarmupTasks = appendTasks([]taskEntry{}, x.assigned[warmupTask])
	}
	if !sameValue(b.before.endpoint, x.endpoint) || (moved && x.endpoint != nil) {
		soft.endpoints++
	}
	if soft.endpoints != b.req.EndpointInformationEpoch {
		resp.PartitionsByUserEndpoint = b.endpoints()
	}
	if b.m.protocolOf(b.req.GroupId) == b.s {
		resp.EndpointInformationEpoch = soft.endpoints // a new group starts at 0 once it is in the log
	}
	if b.req.ShutdownApplication && soft.shutdown == "" {
		soft.shutdown = x.id
	}
	resp.Status = b.status()
	resp.TopologyDescriptionRequired = b.wantsDescription(now)
	return &StreamsHeartbeatResult{Response: resp, Missing: b.ch.plan.missing}
}

// status returns the problems to report to the member, with Apache Kafka's order and messages.
func (b *streamsHeartbeatCall) status() []message.Status {
	all := []message.Status{}
	add := func(s *message.Status) { all = append(all, *s) }
	if t := b.s.topology; t != nil && b.updated.topologyEpoch < t.epoch {
		add(problem(staleTopology, "The member's topology epoch %d is behind the group's topology epoch %d.", b.updated.topologyEpoch, t.epoch))
	}
	if b.ch.delayed != "" {
		add(problem(assignmentDelayed, "%s", b.ch.delayed))
	}
	if p := b.ch.plan.problem; p != nil {
		add(p)
	}
	if who := b.s.soft.shutdown; who != "" {
		add(problem(shutdownApplication, "Streams group member %s encountered a fatal error and requested a shutdown for the entire application.", who))
	}
	if missing := b.ch.settings.missingTags(b.updated.tags); len(missing) > 0 && b.r.Version >= 1 {
		add(problem(missingTags, "Missing required client tags for rack-aware standby assignment: [%s]. "+
			"Configure them via 'client.tag.<tagKey>' in your Streams config.",
			strings.Join(missing, ", ")))
	}
	return all
}

// endpoints lists the partitions that each endpoint serves. This member comes last.
func (b *streamsHeartbeatCall) endpoints() []message.EndpointToPartitions {
	list := []message.EndpointToPartitions{}
	members := slices.DeleteFunc(b.ch.members(), func(x *streamsMember) bool { return x.id == b.updated.id || x == b.replaced })
	for _, x := range append(members, b.updated) {
		if x.endpoint == nil {
			continue
		}
		copies := make(taskSet)
		for _, s := range []taskSet{x.assigned[standbyTask], x.assigned[warmupTask]} {
			s.each(func(t taskID, _ int32) { copies.put(t, 0) })
		}
		list = append(list, message.EndpointToPartitions{
			UserEndpoint:      message.StreamsGroupHeartbeatResponseEndpoint{Host: x.endpoint.host, Port: x.endpoint.port},
			ActivePartitions:  b.ch.plan.partitions(x.assigned[activeTask], b.m.env.Image),
			StandbyPartitions: b.ch.plan.partitions(copies, b.m.env.Image),
		})
	}
	return list
}

// partitions returns the topic partitions that the tasks in s read.
func (p *plan) partitions(s taskSet, img *image.Image) []message.StreamsGroupHeartbeatResponseTopicPartition {
	list := []message.StreamsGroupHeartbeatResponseTopicPartition{}
	s.ids(func(subtopology string, tasks []int32) {
		part := p.part(subtopology)
		if part == nil {
			return
		}
		for _, name := range sortedStrings(sources(part.StreamsGroupTopologyValueSubtopology)) {
			t := img.Topic(name)
			if t == nil {
				continue
			}
			read := slices.DeleteFunc(slices.Clone(tasks), func(i int32) bool { return int(i) >= len(t.Partitions) })
			if len(read) > 0 {
				list = append(list, message.StreamsGroupHeartbeatResponseTopicPartition{Topic: name, Partitions: read})
			}
		}
	})
	return list
}
