package group

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// repartition decides the partition counts of repartition topics. Each gets the count of the largest source topic of
// the subtopology that writes it. That source may be a repartition topic itself, so this repeats until all are known.
func (p *planner) repartition() *refusal {
	for _, part := range p.parts {
		for _, topic := range part.RepartitionSourceTopics {
			if topic.Partitions != 0 {
				p.decided[topic.Name] = topic.Partitions
			}
		}
	}
	for again := true; again; {
		progress := false
		again = false
		for _, part := range p.parts {
			for _, sink := range part.RepartitionSinkTopics {
				if p.decided[sink] != 0 {
					continue
				}
				if n := p.largestSource(part); n > 0 {
					p.decided[sink], progress = n, true
				} else {
					again = true
				}
			}
		}
		if again && !progress {
			return refuse(errcode.StreamsInvalidTopology, "Failed to compute number of partitions for all repartition topics. "+
				"There may be loops in the topology that cannot be resolved.")
		}
	}
	for _, part := range p.parts {
		for i := range part.RepartitionSourceTopics {
			if p.decided[part.RepartitionSourceTopics[i].Name] == 0 {
				return refuse(errcode.StreamsInvalidTopology,
					"Failed to compute number of partitions for all repartition topics, "+
						"because a repartition source topic is never used as a sink topic.")
			}
		}
	}
	return nil
}

func (p *planner) largestSource(part *logrecord.StreamsGroupTopologyValueSubtopology) (n int32) {
	for i := range part.RepartitionSourceTopics {
		n = max(n, p.decided[part.RepartitionSourceTopics[i].Name])
	}
	for _, topic := range part.SourceTopics {
		n = max(n, p.count(topic))
	}
	return n
}

// copartition gives the topics of a copartition group the same partition count. It returns a status if fixed counts
// conflict.
func (p *planner) copartition(part *logrecord.StreamsGroupTopologyValueSubtopology,
	group *logrecord.StreamsGroupTopologyValueCopartitionGroup) *message.Status {
	fixed := p.fixed()
	given, own := make(map[string]int32), make(map[string]int32)
	for _, i := range group.SourceTopics {
		given[part.SourceTopics[i]] = p.count(part.SourceTopics[i])
	}
	for _, i := range group.RepartitionSourceTopics {
		name := part.RepartitionSourceTopics[i].Name
		own[name] = p.count(name)
	}
	var n int32
	switch {
	case len(given) > 0:
		n = commonCount(given)
		if n < 0 {
			return countMismatch(given)
		}
	case len(fixed) > 0: // of the whole topology, as in Apache Kafka
		n = commonCount(fixed)
		if n < 0 {
			return countMismatch(own)
		}
	default:
		for _, count := range own {
			n = max(n, count)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(own)) {
		if _, ok := fixed[name]; ok && own[name] != n {
			return problem(badPartitions,
				"Number of partitions [%d] of repartition topic [%s] doesn't match number of partitions [%d] of the source topic.",
				own[name], name, n)
		}
		p.decided[name] = n
	}
	return nil
}

// fixed returns the repartition topics whose partition count the application has set.
func (p *planner) fixed() map[string]int32 {
	all := make(map[string]int32)
	for _, part := range p.parts {
		for i := range part.RepartitionSourceTopics {
			if t := &part.RepartitionSourceTopics[i]; t.Partitions != 0 {
				all[t.Name] = p.count(t.Name)
			}
		}
	}
	return all
}

// commonCount returns the partition count that all topics share, or -1 if they differ.
func commonCount(counts map[string]int32) int32 {
	n := int32(0)
	for _, count := range counts {
		if n != 0 && count != n {
			return -1
		}
		n = count
	}
	return n
}

func countMismatch(counts map[string]int32) *message.Status {
	var list []string
	for _, name := range slices.Sorted(maps.Keys(counts)) {
		list = append(list, fmt.Sprintf("%s=%d", name, counts[name]))
	}
	return problem(badPartitions, "Following topics do not have the same number of partitions: [{%s}]", strings.Join(list, ", "))
}
