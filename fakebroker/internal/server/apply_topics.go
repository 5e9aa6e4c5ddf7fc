package server

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// setAsideLeftovers retires logs that the first image does not give to this broker, and reports whether there were any. Their replicas
// have moved while it was away, or their topics were deleted while it started.
func (b *Broker) setAsideLeftovers(img *image.Image) (found bool) {
	for log := range b.storage.Logs() {
		tp, id := log.Partition(), log.TopicID()
		t := img.Topic(tp.Topic)
		if p := t.Partition(tp.Partition); p != nil && p.HasReplica(b.opts.NodeID) && (id == t.ID || id.IsZero()) {
			continue
		}
		if err := b.storage.SetAside(tp); err != nil {
			b.log.Error("a log that belongs to no replica of this broker was not set aside", "topic", tp.Topic, "partition", tp.Partition, "err", err)
		}
		found = true
	}
	return found
}

// existing returns the topics that are there after the changes.
func existing(changes []image.TopicChange) (topics []*image.Topic) {
	for _, c := range changes {
		if c.New != nil {
			topics = append(topics, c.New)
		}
	}
	return topics
}

func (b *Broker) configureTopic(t *topic, cfg *topicConfig) {
	old := t.config.Swap(cfg)
	for _, p := range t.partitions {
		if p == nil || p.log == nil {
			continue
		}
		p.log.SetConfig(cfg.log)
		if cfg.minInSyncReplicas != old.minInSyncReplicas {
			p.replica.SetMinInSync(time.Now(), cfg.minInSyncReplicas)
		}
	}
}

// followTopic creates what is new and takes over what the image says about the partitions that changed. It reports whether logs
// were deleted, because other brokers have the replicas now.
func (b *Broker) followTopic(img *image.Image, now *image.Topic, changed []int32, at time.Time) (deleted bool) {
	t := b.table.named(now.Name)
	if t == nil || t.id != now.ID {
		t = newTopic(now.Name, now.ID, b.topicConfig(img, now.Name))
	}
	if slices.ContainsFunc(changed, func(i int32) bool {
		return now.Partition(i) != nil && t.partition(i).isNew(now.Partition(i), b.opts.NodeID)
	}) {
		t = t.grown(max(len(t.partitions), len(now.Partitions)))
	}
	var moved []*partition
	var stranded []int32
	for _, i := range changed {
		if want := now.Partition(i); want != nil {
			if len(want.ISR)+len(want.ELR)+len(want.LastKnownELR) == 0 && want.HasReplica(b.opts.NodeID) {
				stranded = append(stranded, i)
			}
			if p := t.partitions[i]; p != nil && p.log != nil && !want.HasReplica(b.opts.NodeID) {
				moved = append(moved, p)
			}
			b.followPartition(t, i, want, at)
		}
	}
	b.table.put(t)
	if len(stranded) > 0 {
		b.log.Warn("partitions stay offline: min.insync.replicas was changed while they had no leader, so nobody knows which replica has all records",
			"topic", t.name, "partitions", stranded, "hint", "ottla topics elect-leaders --unclean lets the first running replica lead; records that it lacks are lost")
	}
	for _, p := range moved {
		b.log.Info("partition has moved to other brokers", "topic", t.name, "partition", p.index)
		b.deleteReplica(p, at)
	}
	return len(moved) > 0
}

func (b *Broker) followPartition(t *topic, index int32, want *image.Partition, at time.Time) {
	p := t.partitions[index]
	if p.isNew(want, b.opts.NodeID) {
		p = b.newPartition(t, index, want, at)
		t.partitions[index] = p
	}
	if p.replica != nil {
		b.replication.become(p, want, at)
	}
}

func (b *Broker) newPartition(t *topic, index int32, want *image.Partition, at time.Time) *partition {
	p := &partition{topic: t, index: index, elsewhere: !want.HasReplica(b.opts.NodeID), source: image.NoLeader}
	if p.elsewhere {
		return p
	}
	log, err := b.openReplica(t, index, want.Directory(b.opts.NodeID), at)
	switch {
	case vfs.IsFull(err), vfs.IsOutOfFiles(err): // storage says so, once
		b.unmade.add(storage.TopicPartition{Topic: t.name, Partition: index})
	case err != nil:
		b.log.Error("partition is offline: its log cannot be opened", "topic", t.name, "partition", index, "err", err)
	default:
		p.log = log
		p.replica = replica.NewPartition(&b.replication.options, machine.Key{Topic: t.id, Index: index}, t.name, log, t.config.Load().minInSyncReplicas)
	}
	return p
}

func (b *Broker) deleteTopic(gone *image.Topic, now time.Time) {
	t := b.table.named(gone.Name)
	if t == nil || t.id != gone.ID {
		return
	}
	b.table.remove(t)
	for _, p := range t.partitions {
		if p == nil {
			continue
		}
		p.gone.Store(true)
		if p.log != nil {
			b.deleteReplica(p, now)
		}
	}
}

// deleteReplica ends a replica, and all that waits for it.
func (b *Broker) deleteReplica(p *partition, now time.Time) {
	p.replica.Offline()
	if err := b.storage.Delete(p.log.Partition(), now); err != nil {
		b.log.Error("log was not deleted", "topic", p.topic.name, "partition", p.index, "err", err)
	}
}
