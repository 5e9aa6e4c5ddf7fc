package image

import (
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
)

// Values of PartitionChangeRecord that mean "unchanged".
const (
	noLeaderChange   int32 = -2
	noRecoveryChange int8  = -1
)

func (d *Delta) setTopic(t *Topic) {
	d.topics.Set(t.ID, t)
	d.names.Set(t.Name, t)
	d.changedTopics[t.ID] = true
}

// own returns a topic that this delta may write into: a copy, made when the topic first changes.
func (d *Delta) own(id wire.UUID) (*Topic, error) {
	t, ok := d.topics.Get(id)
	if !ok {
		return nil, fmt.Errorf("no topic with id %s", id)
	}
	if !d.changedTopics[id] {
		t = &Topic{Name: t.Name, ID: t.ID, Partitions: slices.Clone(t.Partitions)}
		d.setTopic(t)
	}
	return t, nil
}

func (d *Delta) topic(r *logrecord.TopicRecord) error {
	if old, ok := d.names.Get(r.Name); ok {
		return fmt.Errorf("topic %q is there already, with id %s", r.Name, old.ID)
	}
	d.setTopic(&Topic{Name: r.Name, ID: r.TopicId})
	d.setSimilar(r.Name, true)
	return nil
}

// removeTopic also removes the topic's configs, as Apache Kafka's images do. No ConfigRecord is written for them.
func (d *Delta) removeTopic(r *logrecord.RemoveTopicRecord) error {
	t, err := d.own(r.TopicId)
	if err != nil {
		return err
	}
	for _, p := range t.Partitions {
		d.hosts.replace(t.ID, p, nil)
	}
	d.topics.Delete(t.ID)
	d.names.Delete(t.Name)
	d.setSimilar(t.Name, false)
	d.removeConfigs(config.Resource{Type: config.TopicResource, Name: t.Name})
	return nil
}

// setSimilar updates the index of Image.Similar. Its groups are tiny: two colliding names exist only if one request
// created both.
func (d *Delta) setSimilar(name string, there bool) {
	if !hasCollisionChars(name) {
		return
	}
	key := unified(name)
	old, _ := d.similar.Get(key)
	group := slices.DeleteFunc(slices.Clone(old), func(n string) bool { return n == name })
	if there {
		group = append(group, name)
	}
	if len(group) == 0 {
		d.similar.Delete(key)
		return
	}
	d.similar.Set(key, group)
}

// setPartition is the only writer of a topic's partitions: it keeps the index of brokers.
func (d *Delta) setPartition(t *Topic, n int, next *Partition) {
	d.hosts.replace(t.ID, t.Partitions[n], next)
	t.Partitions[n] = next
}

func (d *Delta) partition(r *logrecord.PartitionRecord) error {
	t, err := d.own(r.TopicId)
	if err != nil {
		return err
	}
	if r.PartitionId < 0 || int(r.PartitionId) > len(t.Partitions)+maxGap {
		return fmt.Errorf("partition %d of topic %q, which has %d", r.PartitionId, t.Name, len(t.Partitions))
	}
	for int(r.PartitionId) >= len(t.Partitions) {
		t.Partitions = append(t.Partitions, nil)
	}
	d.setPartition(t, int(r.PartitionId), &Partition{
		ID: r.PartitionId, Replicas: r.Replicas, Directories: assignments(r.Directories, len(r.Replicas)), ISR: r.Isr,
		Leader: r.Leader, LeaderEpoch: r.LeaderEpoch, PartitionEpoch: r.PartitionEpoch,
		AddingReplicas: r.AddingReplicas, RemovingReplicas: r.RemovingReplicas,
		ELR: r.EligibleLeaderReplicas, LastKnownELR: r.LastKnownElr, LeaderRecoveryState: r.LeaderRecoveryState,
	})
	return nil
}

// maxGap limits how far a partition's number may be ahead of the topic's known partitions, so that a corrupt log cannot
// allocate gigabytes.
const maxGap = 1 << 20

// assignments fills up log dirs of a log that is older than KIP-858 with "not assigned".
func assignments(dirs []wire.UUID, replicas int) []wire.UUID {
	if len(dirs) == 0 {
		return make([]wire.UUID, replicas)
	}
	return dirs
}

func (d *Delta) partitionChange(r *logrecord.PartitionChangeRecord) error {
	t, err := d.own(r.TopicId)
	if err != nil {
		return err
	}
	old := t.Partition(r.PartitionId)
	if old == nil {
		return fmt.Errorf("no partition %d in topic %q, which has %d", r.PartitionId, t.Name, len(t.Partitions))
	}
	d.setPartition(t, int(r.PartitionId), old.Merge(r))
	return nil
}

// Merge returns the partition after a change. Absent fields keep their values, and the partition epoch always grows.
// The leader epoch grows if the record names a leader, even the same one: that is how a controller bumps it.
func (p *Partition) Merge(r *logrecord.PartitionChangeRecord) *Partition {
	next := *p
	next.PartitionEpoch++
	if r.Leader != noLeaderChange {
		next.Leader = r.Leader
		next.LeaderEpoch++
	}
	if r.LeaderRecoveryState != noRecoveryChange {
		next.LeaderRecoveryState = r.LeaderRecoveryState
	}
	pick := func(field *[]int32, value []int32) {
		if value != nil {
			*field = value
		}
	}
	pick(&next.Replicas, r.Replicas)
	pick(&next.ISR, r.Isr)
	pick(&next.AddingReplicas, r.AddingReplicas)
	pick(&next.RemovingReplicas, r.RemovingReplicas)
	pick(&next.ELR, r.EligibleLeaderReplicas)
	pick(&next.LastKnownELR, r.LastKnownElr)
	if r.Directories != nil {
		next.Directories = r.Directories
	}
	if len(next.Directories) != len(next.Replicas) { // the replicas changed, at a metadata.version without log dirs
		next.Directories = make([]wire.UUID, len(next.Replicas))
	}
	return &next
}

// clearElr forgets the eligible replicas of one topic, or of all when no name is given.
func (d *Delta) clearElr(r *logrecord.ClearElrRecord) error {
	if r.TopicName != "" {
		t, ok := d.names.Get(r.TopicName)
		if !ok {
			return fmt.Errorf("no topic %q", r.TopicName)
		}
		return d.clearElrOf(t.ID)
	}
	for id := range d.topics.Map().All() {
		if err := d.clearElrOf(id); err != nil {
			return err
		}
	}
	return nil
}

func (d *Delta) clearElrOf(id wire.UUID) error {
	t, err := d.own(id)
	if err != nil {
		return err
	}
	for i, p := range t.Partitions {
		if p != nil && len(p.ELR)+len(p.LastKnownELR) > 0 {
			next := *p
			next.ELR, next.LastKnownELR = nil, nil
			next.PartitionEpoch++
			d.setPartition(t, i, &next)
		}
	}
	return nil
}
