package machine

import (
	"cmp"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"slices"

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
	l := &Layout{Plan: p, Topics: maps.Clone(existing)}
	l.Description = int64(crc32.ChecksumIEEE([]byte(p.String())))
	// Each step needs the ones before it.
	for _, step := range []func(map[string]Topic) mistakes{l.checkSources, l.chooseTasks, l.addRepartitions, l.addChangelogs} {
		if errs := step(existing); len(errs) > 0 {
			return nil, errors.Join(errs...)
		}
	}
	return l, nil
}

func (l *Layout) checkSources(existing map[string]Topic) (errs mistakes) {
	for _, topic := range l.Plan.Sources {
		if _, ok := existing[topic]; !ok {
			errs.addf("the input topic %q does not exist: create it", topic)
		}
	}
	return errs
}

// chooseTasks sets the number of tasks. After the first start, that is the number of partitions of the tasks topic.
func (l *Layout) chooseTasks(existing map[string]Topic) (errs mistakes) {
	p := l.Plan
	l.Tasks = existing[p.TasksTopic()].Partitions
	if l.Tasks > 0 {
		if p.Tasks > 0 && p.Tasks != l.Tasks {
			errs.addf("Tasks is %d, but the application has had %d tasks since its first start (topic %q). Set Tasks(%[2]d). "+
				"To change the number, give the application another name, or reset it with %[4]s",
				p.Tasks, l.Tasks, p.TasksTopic(), p.ResetCommand())
		}
		return errs
	}

	most := int32(0)
	for _, topic := range p.Sources {
		most = max(most, existing[topic].Partitions)
	}
	internal := p.Repartitions()
	for _, s := range p.Stores {
		internal = append(internal, s.Topic)
	}
	for _, topic := range internal { // Kafka Streams may have left more partitions than the inputs have
		partitions := existing[topic].Partitions
		most = max(most, partitions)
		if p.Tasks > 0 && partitions > p.Tasks {
			errs.addf("Tasks is %d, but the internal topic %q has %d partitions, and each needs a task. "+
				"Raise Tasks, or leave it out", p.Tasks, topic, partitions)
		}
	}
	l.Tasks = cmp.Or(p.Tasks, most)
	l.Topics[p.TasksTopic()] = Topic{Partitions: l.Tasks}
	return errs
}

// addRepartitions adds the new repartition topics, and checks the topics that meet at state.
func (l *Layout) addRepartitions(existing map[string]Topic) (errs mistakes) {
	for _, f := range l.Plan.Inputs {
		if _, ok := existing[f.Topic]; !ok {
			l.Topics[f.Topic] = Topic{Partitions: l.partitionsFor(f, existing)}
		}
	}
	for _, set := range l.Plan.Joined() {
		for _, f := range set[1:] {
			if l.Width(set[0]) == l.Width(f) {
				continue
			}
			advice := "Call Repartition, with a new name, on one of the two streams. If a topic has gained partitions, choose its stream"
			if built := l.statePartitions(f, existing); built > 0 {
				advice = l.adviceOnInputs(f, built)
			}
			errs.addf("the topics %q and %q are not co-partitioned: they have %d and %d partitions, and meet at an operator "+
				"with state. %s", set[0].Topic, f.Topic, l.Topics[set[0].Topic].Partitions, l.Topics[f.Topic].Partitions, advice)
		}
	}
	return errs
}

// addChangelogs adds the new changelogs, and checks that the others fit their inputs.
func (l *Layout) addChangelogs(existing map[string]Topic) (errs mistakes) {
	p := l.Plan
	for _, n := range p.nodes {
		for _, s := range n.Stores {
			input := p.feeds[n.ID][0]
			partitions, want := l.Topics[input.Topic].Partitions, l.Width(input)
			switch have, ok := existing[s.Topic]; {
			case ok && have.Partitions != want:
				errs.addf("the topic %q has %d partitions, but the state of %s was built from %d (topic %q), so keys have moved "+
					"away from their state. %s", input.Topic, partitions, n.Label, have.Partitions, s.Topic,
					l.adviceOnInputs(input, have.Partitions))
			case want > l.Tasks:
				errs.addf("the topic %q has %d partitions, but Tasks or the first start has fixed the number of tasks at %d "+
					"(topic %q). Call Repartition before %s", input.Topic, partitions, l.Tasks, p.TasksTopic(), n.Label)
			case !ok:
				l.Topics[s.Topic] = Topic{Partitions: want}
			}
		}
	}
	return errs
}

// adviceOnInputs says what to do if a feed, or one that it meets, does not fit state that was built from some partitions.
func (l *Layout) adviceOnInputs(f *Feed, built int32) string {
	var topics []string
	for _, other := range f.joined {
		if other.Writer == nil && l.Width(other) != built {
			topics = append(topics, other.Topic)
		}
	}
	switch {
	case len(topics) == 0:
		return "The partitions of internal topics must not change. Reset the application with " + l.Plan.ResetCommand()
	case l.Plan.AllowGrowth:
		return fmt.Sprintf("AllowGrowth needs both counts to be multiples of the %d tasks. %s", l.Tasks, l.Plan.HowToRepartition(topics...))
	}
	return l.Plan.HowToRepartition(topics...)
}

// HowToRepartition is the advice for inputs whose keys have moved away from their state. It must never be a reset alone.
func (p *Plan) HowToRepartition(topics ...string) string {
	return fmt.Sprintf("Call Repartition right after From for the topics %q. That keeps the state if all rows are where Java's "+
		"partitioner (murmur2) puts them. If Run refuses it, keep the Repartition, add one to each input that is joined or "+
		"merged with those topics, and also reset the application with %s. "+
		"A reset alone would give the old and the new records of a key to different tasks", topics, p.ResetCommand())
}

// partitionsFor returns the number of partitions for a new repartition topic: that of the inputs that it meets, or of
// the state that it leads to, or else one for each task.
func (l *Layout) partitionsFor(f *Feed, existing map[string]Topic) int32 {
	for _, other := range f.joined {
		if _, ok := existing[other.Topic]; ok {
			return l.Width(other)
		}
	}
	return cmp.Or(l.statePartitions(f, existing), l.Tasks)
}

// statePartitions returns the partitions of the existing state that a feed leads to, or 0 if there is none.
func (l *Layout) statePartitions(f *Feed, existing map[string]Topic) int32 {
	for _, n := range l.Plan.nodes {
		for _, s := range n.Stores {
			if t, ok := existing[s.Topic]; ok && l.Plan.feeds[n.ID][0].joined[0] == f.joined[0] {
				return t.Partitions
			}
		}
	}
	return 0
}

// HasIdleTasks reports whether the option Tasks has asked for more tasks than any topic has partitions.
func (l *Layout) HasIdleTasks() bool {
	reachesAll := func(f *Feed) bool { return l.Topics[f.Topic].Partitions >= l.Plan.Tasks }
	return !slices.ContainsFunc(l.Plan.Inputs, reachesAll)
}

// Repartitions returns the names of the repartition topics.
func (p *Plan) Repartitions() (topics []string) {
	for _, f := range p.Inputs {
		if f.Writer != nil {
			topics = append(topics, f.Topic)
		}
	}
	return topics
}
