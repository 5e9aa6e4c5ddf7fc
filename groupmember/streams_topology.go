package groupmember

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/wire/message"
)

// Streams describes an application and one of its members, for JoinStreams.
type Streams struct {
	// Topology lists the parts of the application. Required. All members have the same one. To change it, delete the group.
	Topology []Subtopology
	// Process is the same for members that share their state on one disk. They never get two copies of one task. Empty makes the
	// member a process of its own.
	Process string
	// Endpoint is where this member serves interactive queries (application.server). It may be zero.
	Endpoint Endpoint
	// Tags say where the member runs, such as "zone": "a". The group puts standby tasks elsewhere (client.tag.*).
	Tags map[string]string
	// OnStatus gets each new Status. It may be nil. It must not block or close the member.
	OnStatus func(Status)
}

// Endpoint is the address of a member.
type Endpoint struct {
	Host string
	Port uint16
}

// Subtopology is one part of an application. It runs as one task for each partition of its sources.
type Subtopology struct {
	ID            string
	Sources       []string        // topics that it reads, and that you create
	Patterns      []string        // RE2 expressions for more sources; Apache Kafka 4.4 refuses them
	Repartitioned []InternalTopic // topics that it reads, and that other parts write
	Sinks         []string        // topics that it writes, and that other parts have in Repartitioned
	Changelogs    []InternalTopic // topics that keep its state; only a part with state gets standby tasks
	// Copartitioned lists sets of Sources and Repartitioned topics that need the same number of partitions, as for a join.
	Copartitioned [][]string
}

// InternalTopic is a topic that the broker creates for an application.
type InternalTopic struct {
	Name       string
	Partitions int32 // zero lets the broker count; always zero for a changelog
	Replicas   int16 // zero is the broker's default
	Configs    map[string]string
}

// reads lists the topics that the part reads, Sources first.
func (s *Subtopology) reads() []string {
	names := slices.Clone(s.Sources)
	for _, t := range s.Repartitioned {
		names = append(names, t.Name)
	}
	return names
}

// topology validates the topology, and converts it for the heartbeat request.
func (s *Streams) topology() (*message.StreamsGroupHeartbeatRequestTopology, error) {
	if len(s.Topology) == 0 {
		return nil, errors.New("the topology is empty: add a Subtopology")
	}
	out := &message.StreamsGroupHeartbeatRequestTopology{}
	for i, part := range s.Topology {
		if part.ID == "" || slices.ContainsFunc(s.Topology[:i], func(o Subtopology) bool { return o.ID == part.ID }) {
			return nil, fmt.Errorf("subtopology %d has the ID %q: each needs one of its own", i, part.ID)
		}
		if len(part.reads())+len(part.Patterns) == 0 {
			return nil, fmt.Errorf("subtopology %s reads nothing: set Sources or Repartitioned", part.ID)
		}
		sets, err := part.copartitioned()
		if err != nil {
			return nil, err
		}
		out.Subtopologies = append(out.Subtopologies, message.StreamsGroupHeartbeatRequestSubtopology{SubtopologyId: part.ID,
			SourceTopics: slices.Clone(part.Sources), SourceTopicRegex: slices.Clone(part.Patterns), RepartitionSinkTopics: slices.Clone(part.Sinks),
			RepartitionSourceTopics: topicInfos(part.Repartitioned), StateChangelogTopics: topicInfos(part.Changelogs), CopartitionGroups: sets})
	}
	return out, nil
}

func (s *Subtopology) copartitioned() ([]message.StreamsGroupHeartbeatRequestCopartitionGroup, error) {
	sets := make([]message.StreamsGroupHeartbeatRequestCopartitionGroup, len(s.Copartitioned))
	for n, names := range s.Copartitioned {
		for _, name := range names {
			switch i := slices.Index(s.reads(), name); {
			case i < 0:
				return nil, fmt.Errorf("subtopology %s has topic %s in Copartitioned, but reads only %v", s.ID, name, s.reads())
			case i < len(s.Sources):
				sets[n].SourceTopics = append(sets[n].SourceTopics, int16(i))
			default:
				sets[n].RepartitionSourceTopics = append(sets[n].RepartitionSourceTopics, int16(i-len(s.Sources)))
			}
		}
	}
	return sets, nil
}

func topicInfos(topics []InternalTopic) (out []message.StreamsGroupHeartbeatRequestTopicInfo) {
	for _, t := range topics {
		out = append(out, message.StreamsGroupHeartbeatRequestTopicInfo{Name: t.Name,
			Partitions: t.Partitions, ReplicationFactor: t.Replicas, TopicConfigs: keyValues(t.Configs)})
	}
	return out
}

func keyValues(m map[string]string) []message.StreamsGroupHeartbeatRequestKeyValue {
	out := []message.StreamsGroupHeartbeatRequestKeyValue{}
	for _, key := range slices.Sorted(maps.Keys(m)) {
		out = append(out, message.StreamsGroupHeartbeatRequestKeyValue{Key: key, Value: m[key]})
	}
	return out
}
