package machine

import (
	"errors"
	"hash/crc32"
	"maps"

	"github.com/ottla-kafka/ottla/wire"
)

// Topic is what a Layout knows of a topic.
type Topic struct {
	Partitions      int32
	ID              wire.UUID
	DeleteRetention int64 // delete.retention.ms of a changelog
}

// Layout is a Plan on a cluster. Partition q of any topic belongs to task q mod Tasks.
type Layout struct {
	Plan  *Plan
	Tasks int32
	// Description is a hash of Plan.String.
	Description int64
	Topics      map[string]Topic // inputs and internal topics, also those that are yet to be created
}

// NewLayout chooses the partitions of the internal topics that are not among the existing ones. The error lists the
// topics whose partitions do not fit together.
func NewLayout(p *Plan, existing map[string]Topic) (*Layout, error) {
	l := &Layout{Plan: p, Tasks: existing[p.TasksTopic()].Partitions, Topics: maps.Clone(existing)}
	l.Description = int64(crc32.ChecksumIEEE([]byte(p.String())))
	var errs mistakes
	most := int32(0)
	for _, f := range p.Inputs {
		if _, ok := existing[f.Topic]; !ok && f.Writer == nil {
			errs.addf("the input topic %q does not exist: create it", f.Topic)
		}
		most = max(most, existing[f.Topic].Partitions)
	}

	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	if l.Tasks == 0 {
		for _, s := range p.Stores { // Kafka Streams may have left more partitions than the inputs have
			most = max(most, existing[s.Topic].Partitions)
		}
		l.Tasks, l.Topics[p.TasksTopic()] = most, Topic{Partitions: most}
	}

	for _, f := range p.Inputs {
		if _, ok := existing[f.Topic]; !ok {
			l.Topics[f.Topic] = Topic{Partitions: l.partitionsFor(f, existing)}
		}
	}
	for _, set := range p.Joined() {
		for _, f := range set[1:] {
			if a, b := l.Topics[set[0].Topic].Partitions, l.Topics[f.Topic].Partitions; a != b {
				errs.addf("the topics %q and %q are not co-partitioned: they have %d and %d partitions, and meet at an operator "+
					"with state. Call Repartition, with a new name, on one of the two streams", set[0].Topic, f.Topic, a, b)
			}
		}
	}

	if len(errs) > 0 {
		return nil, errors.Join(errs...)
	}
	for _, n := range p.nodes {
		for _, s := range n.Stores {
			input := p.feeds[n.ID][0].Topic
			want := l.Topics[input].Partitions
			switch have, ok := existing[s.Topic]; {
			case ok && have.Partitions != want:
				errs.addf("the topic %q has %d partitions, but the state of %s was built from %d (topic %q), so keys have moved "+
					"away from their state. Reset the application with %[6]s. Or call Repartition before %[3]s, which "+
					"Run accepts if all rows are where Java's partitioner (murmur2) puts them",
					input, want, n.Label, have.Partitions, s.Topic, p.ResetCommand())
			case want > l.Tasks:
				errs.addf("the topic %q has %d partitions, but the first start has fixed the number of tasks at %d (topic %q). "+
					"Call Repartition before %s, or reset the application with %s",
					input, want, l.Tasks, p.TasksTopic(), n.Label, p.ResetCommand())
			case !ok:
				l.Topics[s.Topic] = Topic{Partitions: want}
			}
		}
	}
	return l, errors.Join(errs...)
}

// partitionsFor returns the number of partitions for a new repartition topic: that of the inputs that it meets, or of
// the state that it leads to, or else one for each task.
func (l *Layout) partitionsFor(f *Feed, existing map[string]Topic) int32 {
	for _, other := range f.joined {
		if t, ok := existing[other.Topic]; ok {
			return t.Partitions
		}
	}
	for _, n := range l.Plan.nodes {
		for _, s := range n.Stores {
			if t, ok := existing[s.Topic]; ok && l.Plan.feeds[n.ID][0].joined[0] == f.joined[0] {
				return t.Partitions
			}
		}
	}
	return l.Tasks
}
