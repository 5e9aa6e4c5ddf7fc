package group

import (
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
)

// committed is one committed offset.
type committed struct {
	offset      int64
	leaderEpoch int32 // of the last consumed record; -1 if unknown
	metadata    string
	at          int64     // ms, of the commit
	expires     int64     // ms, -1 when the group's retention decides
	topicID     wire.UUID // zero in records that predate topic ids
	record      int64     // offset of the commit's own record
}

func newCommitted(record int64, v *logrecord.OffsetCommitValue) committed {
	return committed{offset: v.Offset, leaderEpoch: v.LeaderEpoch, metadata: v.Metadata,
		at: v.CommitTimestamp, expires: v.ExpireTimestamp, topicID: v.TopicId, record: record}
}

// offsets holds the committed offsets of a group, or the pending ones of one transaction. The zero value is empty.
type offsets struct {
	byTopic map[string]map[int32]committed
}

func (o *offsets) get(topic string, partition int32) (committed, bool) {
	c, ok := o.byTopic[topic][partition]
	return c, ok
}

func (o *offsets) put(topic string, partition int32, c committed) {
	if o.byTopic == nil {
		o.byTopic = make(map[string]map[int32]committed)
	}
	t := o.byTopic[topic]
	if t == nil {
		t = make(map[int32]committed)
		o.byTopic[topic] = t
	}
	t[partition] = c
}

func (o *offsets) remove(topic string, partition int32) {
	t := o.byTopic[topic]
	delete(t, partition)
	if len(t) == 0 {
		delete(o.byTopic, topic)
	}
}

func (o *offsets) empty() bool { return len(o.byTopic) == 0 }

// topics returns the topics that have offsets, sorted.
func (o *offsets) topics() []string { return slices.Sorted(maps.Keys(o.byTopic)) }

func (o *offsets) partitions(topic string) []int32 {
	return slices.Sorted(maps.Keys(o.byTopic[topic]))
}

// replayOffset applies an OffsetCommit record; v is nil for a tombstone.
func (m *Machine) replayOffset(record int64, id, topic string, partition int32, v *logrecord.OffsetCommitValue) {
	if v == nil {
		if g := m.groups[id]; g != nil {
			g.offsets.remove(topic, partition)
			g.pending.drop(topic, partition)
		}
		return
	}
	m.offsetGroup(id).offsets.put(topic, partition, newCommitted(record, v))
}

// offsetGroup returns the group that an offset belongs to. If there is none, it creates an empty classic group.
func (m *Machine) offsetGroup(id string) *group {
	g := m.group(id)
	if g.dead() {
		g.protocol = newClassicGroup(groupContext{m, g})
	}
	return g
}

// replayLegacyOffset applies a record of type 0, which Kafka before 0.9 wrote.
func (m *Machine) replayLegacyOffset(record int64, k *logrecord.LegacyOffsetCommitKey, value logrecord.Record) {
	old, ok := value.(*logrecord.LegacyOffsetCommitValue)
	if !ok {
		m.replayOffset(record, k.Group, k.Topic, k.Partition, nil)
		return
	}
	v := logrecord.NewOffsetCommitValue()
	v.Offset = old.Offset
	v.Metadata = old.Metadata
	v.CommitTimestamp = old.CommitTimestamp
	m.replayOffset(record, k.Group, k.Topic, k.Partition, v)
}

func offsetTombstone(out *coordinator.Result, id, topic string, partition int32) {
	out.Tombstone(&logrecord.OffsetCommitKey{Group: id, Topic: topic, Partition: partition})
}

// removeAllOffsets writes tombstones for every offset of a group, those of open transactions too.
func removeAllOffsets(g *group, out *coordinator.Result) {
	for _, topic := range g.offsets.topics() {
		for _, p := range g.offsets.partitions(topic) {
			offsetTombstone(out, g.id, topic, p)
		}
	}
	for _, p := range g.pending.partitions() {
		if _, done := g.offsets.get(p.Topic, p.Partition); !done {
			offsetTombstone(out, g.id, p.Topic, p.Partition)
		}
	}
}

// topicDeleted deletes a topic's committed and pending offsets in every group, so that a new topic of the same name
// does not inherit them. Offsets with another topic id stay.
func (m *Machine) topicDeleted(t *image.Topic, out *coordinator.Result) {
	out.Divisible = true
	for _, g := range m.sorted() {
		gone := make(map[int32]bool)
		g.offsets.collectPartitions(t, gone)
		for _, o := range g.pending.byProducer {
			o.collectPartitions(t, gone)
		}
		for _, p := range slices.Sorted(maps.Keys(gone)) {
			offsetTombstone(out, g.id, t.Name, p)
		}
		if s, ok := g.protocol.(*shareGroup); ok {
			s.topicDeleted(t, out)
		}
	}
}

// collectPartitions adds to into the partitions of t that have an offset for this topic id, or without an id.
func (o *offsets) collectPartitions(t *image.Topic, into map[int32]bool) {
	for p, c := range o.byTopic[t.Name] {
		if c.topicID.IsZero() || c.topicID == t.ID {
			into[p] = true
		}
	}
}
