package group

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Status codes of a StreamsGroupHeartbeat response.
const (
	staleTopology        int8 = 0
	missingSources       int8 = 1
	badPartitions        int8 = 2
	missingInternal      int8 = 3
	shutdownApplication  int8 = 4
	assignmentDelayed    int8 = 5
	missingTags          int8 = 6
	maxTopicsInStatement      = 3
)

// A plan is a topology applied to the current topics: its task counts, and the internal topics to create.
type plan struct {
	parts   []plannedPart            // subtopologies by id; empty unless only internal topics are missing, or none
	missing []message.CreatableTopic // internal topics, by name
	// problem says why there are no tasks yet. It is nil if the topology can run.
	problem *message.Status
}

type plannedPart struct {
	*logrecord.StreamsGroupTopologyValueSubtopology
	tasks      int32
	partitions map[string]int32 // of its internal topics
}

// part returns the subtopology with this id, or nil.
func (p *plan) part(id string) *plannedPart {
	for i := range p.parts {
		if p.parts[i].SubtopologyId == id {
			return &p.parts[i]
		}
	}
	return nil
}

// check rejects a heartbeat that reports tasks that do not exist.
func (p *plan) check(req *message.StreamsGroupHeartbeatRequest) *refusal {
	for _, list := range [][]message.StreamsGroupHeartbeatRequestTaskIds{req.ActiveTasks, req.StandbyTasks, req.WarmupTasks} {
		for i := range list {
			part := p.part(list[i].SubtopologyId)
			if part == nil {
				return invalid("Subtopology %s does not exist in the topology.", list[i].SubtopologyId)
			}
			for _, t := range list[i].Partitions {
				if t < 0 || t >= part.tasks {
					return invalid("Task %d for subtopology %s is invalid. Number of tasks for this subtopology: %d", t, part.SubtopologyId, part.tasks)
				}
			}
		}
	}
	return nil
}

// A planner computes the partition counts of internal topics.
type planner struct {
	*topology
	img     *image.Image
	decided map[string]int32
}

// planOf applies a topology to the topics of img, with Apache Kafka's order of checks and messages. It rejects a
// topology that can never run.
func planOf(t *topology, img *image.Image) (*plan, *refusal) {
	p := &planner{topology: t, img: img, decided: make(map[string]int32)}
	if missing := p.missingSources(); len(missing) > 0 {
		return &plan{problem: problem(missingSources, "Source topics %s are missing.", summary(missing))}, nil
	}
	if bad := p.repartition(); bad != nil {
		return nil, bad
	}
	for _, part := range t.parts {
		for i := range part.CopartitionGroups {
			if wrong := p.copartition(part, &part.CopartitionGroups[i]); wrong != nil {
				return &plan{problem: wrong}, nil
			}
		}
	}
	made := &plan{}
	for _, part := range t.parts {
		reads := sources(part)
		if len(reads) == 0 {
			return nil, refuse(errcode.StreamsInvalidTopology, "No source topics found for subtopology %s", part.SubtopologyId)
		}
		planned := plannedPart{StreamsGroupTopologyValueSubtopology: part, partitions: make(map[string]int32)}
		for _, topic := range reads {
			planned.tasks = max(planned.tasks, p.count(topic))
		}
		for i := range part.StateChangelogTopics {
			p.decided[part.StateChangelogTopics[i].Name] = planned.tasks
		}
		for _, topic := range internal(part) {
			planned.partitions[topic.Name] = topic.Partitions
			if topic.Partitions == 0 {
				planned.partitions[topic.Name] = p.decided[topic.Name]
			}
		}
		made.parts = append(made.parts, planned)
	}
	if wrong := p.compareExisting(made); wrong != nil {
		return &plan{problem: wrong}, nil
	}
	return made, nil
}

func problem(code int8, format string, args ...any) *message.Status {
	return &message.Status{StatusCode: code, StatusDetail: fmt.Sprintf(format, args...)}
}

// summary names the first topics of a list and counts the others.
func summary(topics []string) string {
	if n := len(topics) - maxTopicsInStatement; n > 0 {
		return fmt.Sprintf("%s and %d additional topics", strings.Join(topics[:maxTopicsInStatement], ", "), n)
	}
	return strings.Join(topics, ", ")
}

func (p *planner) missingSources() []string {
	var missing []string
	for _, part := range p.parts {
		for _, topic := range part.SourceTopics {
			if p.img.Topic(topic) == nil {
				missing = append(missing, topic)
			}
		}
	}
	return sortedStrings(missing)
}

// count returns a topic's actual or decided partition count, or 0 if it is unknown.
func (p *planner) count(topic string) int32 {
	if t := p.img.Topic(topic); t != nil {
		return int32(len(t.Partitions))
	}
	return p.decided[topic]
}

// compareExisting lists the missing internal topics in made. It returns a status if an existing one has the wrong
// partition count.
func (p *planner) compareExisting(made *plan) *message.Status {
	create := make(map[string]message.CreatableTopic)
	for _, part := range made.parts {
		for _, topic := range internal(part.StreamsGroupTopologyValueSubtopology) {
			want := part.partitions[topic.Name]
			if t := p.img.Topic(topic.Name); t != nil {
				if found := int32(len(t.Partitions)); found != want {
					return problem(badPartitions, "Existing topic %s has different number of partitions: expected %d, found %d", topic.Name, want, found)
				}
				continue
			}
			c := message.CreatableTopic{Name: topic.Name, NumPartitions: want, ReplicationFactor: topic.ReplicationFactor}
			if c.ReplicationFactor == 0 {
				c.ReplicationFactor = -1
			}
			for _, config := range topic.TopicConfigs {
				c.Configs = append(c.Configs, message.CreatableTopicConfig{Name: config.Key, Value: &config.Value})
			}
			create[topic.Name] = c
		}
	}
	names := slices.Sorted(maps.Keys(create))
	for _, name := range names {
		made.missing = append(made.missing, create[name])
	}
	if len(names) > 0 {
		made.problem = problem(missingInternal, "Internal topics are missing: %s", summary(names))
	}
	return nil
}
