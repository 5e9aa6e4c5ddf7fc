package group

import (
	"bytes"
	"maps"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A topology holds the subtopologies of a Streams application, with the topics that each reads and writes. The code
// calls a subtopology a part.
type topology struct {
	epoch int32
	parts []*logrecord.StreamsGroupTopologyValueSubtopology // by id
	reads map[string]*logrecord.StreamsGroupTopologyValueSubtopology
}

func newTopology(v *logrecord.StreamsGroupTopologyValue) *topology {
	t := &topology{epoch: v.Epoch, reads: make(map[string]*logrecord.StreamsGroupTopologyValueSubtopology)}
	for i := range v.Subtopologies {
		t.parts = append(t.parts, &v.Subtopologies[i])
	}
	slices.SortStableFunc(t.parts, func(a, b *logrecord.StreamsGroupTopologyValueSubtopology) int {
		return strings.Compare(a.SubtopologyId, b.SubtopologyId)
	})
	for _, p := range t.parts {
		for _, topic := range sources(p) {
			t.reads[topic] = p
		}
	}
	return t
}

// sources returns all topics that a subtopology reads.
func sources(p *logrecord.StreamsGroupTopologyValueSubtopology) []string {
	all := slices.Clone(p.SourceTopics)
	for i := range p.RepartitionSourceTopics {
		all = append(all, p.RepartitionSourceTopics[i].Name)
	}
	return all
}

// internal returns a subtopology's repartition source topics and changelog topics.
func internal(p *logrecord.StreamsGroupTopologyValueSubtopology) []*logrecord.StreamsGroupTopologyValueTopicInfo {
	var all []*logrecord.StreamsGroupTopologyValueTopicInfo
	for _, list := range [][]logrecord.StreamsGroupTopologyValueTopicInfo{p.RepartitionSourceTopics, p.StateChangelogTopics} {
		for i := range list {
			all = append(all, &list[i])
		}
	}
	return all
}

// topics returns the source and changelog topics of the whole topology, sorted.
func (t *topology) topics() []string {
	all := slices.Collect(maps.Keys(t.reads))
	for _, p := range t.parts {
		for i := range p.StateChangelogTopics {
			all = append(all, p.StateChangelogTopics[i].Name)
		}
	}
	return sortedStrings(all)
}

// same reports whether two topologies are equal, ignoring the order of subtopologies.
func (t *topology) same(o *topology) bool {
	return t.epoch == o.epoch && bytes.Equal(t.encode(), o.encode())
}

func (t *topology) encode() []byte {
	v := &logrecord.StreamsGroupTopologyValue{}
	for _, p := range t.parts {
		v.Subtopologies = append(v.Subtopologies, *p)
	}
	b, err := logrecord.AppendValue(nil, v, 0)
	if err != nil {
		panic(err) // cannot happen: it was decoded from a request or a record
	}
	return b
}

// topologyRecord validates a member's topology and converts it to a record. It copies, because the request belongs to
// the connection.
func topologyRecord(t *message.StreamsGroupHeartbeatRequestTopology) (*logrecord.StreamsGroupTopologyValue, *refusal) {
	if t.Epoch < 0 {
		return nil, invalid("Topology epoch is %d, but must not be negative.", t.Epoch)
	}
	v := &logrecord.StreamsGroupTopologyValue{Epoch: t.Epoch}
	seen := make(map[string]bool)
	for i := range t.Subtopologies {
		s := &t.Subtopologies[i]
		if seen[s.SubtopologyId] {
			return nil, invalid("Subtopology %s is in the topology twice.", s.SubtopologyId)
		}
		seen[s.SubtopologyId] = true
		p := logrecord.StreamsGroupTopologyValueSubtopology{SubtopologyId: s.SubtopologyId, SourceTopics: slices.Clone(s.SourceTopics),
			SourceTopicRegex: slices.Clone(s.SourceTopicRegex), RepartitionSinkTopics: slices.Clone(s.RepartitionSinkTopics),
			StateChangelogTopics: topicInfos(s.StateChangelogTopics), RepartitionSourceTopics: topicInfos(s.RepartitionSourceTopics)}
		for _, g := range s.CopartitionGroups {
			if !within(g.SourceTopics, len(s.SourceTopics)) || !within(g.RepartitionSourceTopics, len(s.RepartitionSourceTopics)) {
				return nil, invalid("A copartition group of subtopology %s has the number of a topic that it does not read.", s.SubtopologyId)
			}
			p.CopartitionGroups = append(p.CopartitionGroups, logrecord.StreamsGroupTopologyValueCopartitionGroup{SourceTopics: slices.Clone(g.SourceTopics),
				SourceTopicRegex: slices.Clone(g.SourceTopicRegex), RepartitionSourceTopics: slices.Clone(g.RepartitionSourceTopics)})
		}
		for _, topic := range internal(&p) {
			if topic.Partitions < 0 {
				return nil, invalid("Topic %s cannot have %d partitions.", topic.Name, topic.Partitions)
			}
		}
		v.Subtopologies = append(v.Subtopologies, p)
	}
	return v, nil
}

func within(indexes []int16, n int) bool {
	return !slices.ContainsFunc(indexes, func(i int16) bool { return i < 0 || int(i) >= n })
}

func topicInfos(list []message.StreamsGroupHeartbeatRequestTopicInfo) []logrecord.StreamsGroupTopologyValueTopicInfo {
	var all []logrecord.StreamsGroupTopologyValueTopicInfo
	for i := range list {
		t := logrecord.StreamsGroupTopologyValueTopicInfo{Name: list[i].Name, Partitions: list[i].Partitions, ReplicationFactor: list[i].ReplicationFactor}
		for _, c := range list[i].TopicConfigs {
			t.TopicConfigs = append(t.TopicConfigs, logrecord.TopicConfig{Key: c.Key, Value: c.Value})
		}
		all = append(all, t)
	}
	return all
}
