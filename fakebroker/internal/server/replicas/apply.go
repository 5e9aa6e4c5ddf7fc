package replicas

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// Apply creates and deletes partitions as an image says, and gives each replica its role. Call it before handlers see
// the image, and Published afterwards.
func (m *Manager) Apply(img *image.Image, changes []image.TopicChange, now time.Time) {
	m.replication.release(changes, now)
	deleted := m.meta.Image().TopicCount() == 0 && !m.member.Alone && m.setAsideLeftovers(img)
	for _, c := range changes {
		if c.New == nil {
			m.deleteTopic(c.Old, now)
			deleted = true
		} else {
			deleted = m.applyTopic(img, c.New, c.Partitions(), now) || deleted
		}
	}
	if deleted {
		if err := m.storage.SyncDeleted(); err != nil {
			m.log.Error("deleted logs may come back after a power cut; the next start sets them aside", "err", err)
		}
	}
	m.replication.follow(now)
}

// Published finishes Apply once handlers see the image: it reports the log dirs of new replicas, and ends waits for
// topics.
func (m *Manager) Published(img *image.Image, changes []image.TopicChange) {
	m.AssignLogDirs(img, existing(changes))
	for _, c := range changes {
		m.awaiting.Check(c.Name())
	}
	m.WakeUpkeep()
}

// ApplyConfigs gives the logs of some topics the configs that an image has for them.
func (m *Manager) ApplyConfigs(img *image.Image, topics []string) {
	for _, name := range topics {
		if t := m.Topic(name); t != nil {
			m.configureTopic(t, m.topicConfig(img, name))
		}
	}
}

// setAsideLeftovers sets aside the logs that the first image does not assign to this broker, and reports whether there
// were any. Their replicas moved while the broker was down, or their topics were deleted while it started.
func (m *Manager) setAsideLeftovers(img *image.Image) (found bool) {
	for log := range m.storage.Logs() {
		tp, id := log.Partition(), log.TopicID()
		t := img.Topic(tp.Topic)
		p := t.Partition(tp.Partition)
		assigned := p != nil && p.HasReplica(m.meta.NodeID)
		if assigned && (id == t.ID || id.IsZero()) {
			continue
		}
		if err := m.storage.SetAside(tp); err != nil {
			m.log.Error("a log that belongs to no replica of this broker was not set aside", "topic", tp.Topic,
				"partition", tp.Partition, "err", err)
		}
		found = true
	}
	return found
}

// existing returns the changed topics that were not deleted.
func existing(changes []image.TopicChange) (topics []*image.Topic) {
	for _, c := range changes {
		if c.New != nil {
			topics = append(topics, c.New)
		}
	}
	return topics
}

func (m *Manager) configureTopic(t *Topic, cfg *topicConfig) {
	old := t.config.Swap(cfg)
	for _, p := range t.partitions {
		if p == nil || p.Log == nil {
			continue
		}
		p.Log.SetConfig(cfg.log)
		if cfg.minInSyncReplicas != old.minInSyncReplicas {
			p.Replica.SetMinInSync(time.Now(), cfg.minInSyncReplicas)
		}
	}
}

// applyTopic creates the new partitions of a topic and updates the changed ones. It reports whether it deleted logs
// whose replicas have moved to other brokers.
func (m *Manager) applyTopic(img *image.Image, now *image.Topic, changed []int32, at time.Time) (deleted bool) {
	t := m.Topic(now.Name)
	if t == nil || t.ID != now.ID {
		t = newTopic(now.Name, now.ID, m.topicConfig(img, now.Name))
	}
	if slices.ContainsFunc(changed, func(i int32) bool {
		return now.Partition(i) != nil && t.Partition(i).isNew(now.Partition(i), m.meta.NodeID)
	}) {
		t = t.grown(max(len(t.partitions), len(now.Partitions)))
	}
	var moved []*Partition
	var stranded []int32
	for _, i := range changed {
		if want := now.Partition(i); want != nil {
			if len(want.ISR)+len(want.ELR)+len(want.LastKnownELR) == 0 && want.HasReplica(m.meta.NodeID) {
				stranded = append(stranded, i)
			}
			if p := t.partitions[i]; p != nil && p.Log != nil && !want.HasReplica(m.meta.NodeID) {
				moved = append(moved, p)
			}
			m.applyPartition(t, i, want, at)
		}
	}
	m.putTopic(t)
	if len(stranded) > 0 {
		m.log.Warn("partitions stay offline: min.insync.replicas was changed while they had no leader, so it is unknown which replica has all records",
			"topic", t.Name, "partitions", stranded,
			"hint", "ottla topics elect-leaders --unclean lets the first running replica lead; records that it lacks are lost")
	}
	for _, p := range moved {
		m.log.Info("partition has moved to other brokers", "topic", t.Name, "partition", p.Index)
		m.deleteReplica(p, at)
	}
	return len(moved) > 0
}

func (m *Manager) applyPartition(t *Topic, index int32, want *image.Partition, at time.Time) {
	p := t.partitions[index]
	if p.isNew(want, m.meta.NodeID) {
		p = m.newPartition(t, index, want, at)
		t.partitions[index] = p
	}
	if p.Replica != nil {
		m.replication.become(p, want, at)
	}
}

func (m *Manager) newPartition(t *Topic, index int32, want *image.Partition, at time.Time) *Partition {
	p := &Partition{Topic: t, Index: index, elsewhere: !want.HasReplica(m.meta.NodeID), source: image.NoLeader}
	if p.elsewhere {
		return p
	}
	log, err := m.openReplica(t, index, want.Directory(m.meta.NodeID), at)
	switch {
	case vfs.IsFull(err), vfs.IsOutOfFiles(err): // storage logs this once
		m.pendingLogs.add(storage.TopicPartition{Topic: t.Name, Partition: index})
	case err != nil:
		m.log.Error("partition is offline: its log cannot be opened", "topic", t.Name, "partition", index, "err", err)
	default:
		p.Log = log
		p.Replica = replica.NewPartition(&m.replication.options, machine.Key{Topic: t.ID, Index: index}, t.Name, log,
			t.config.Load().minInSyncReplicas)
	}
	return p
}

func (m *Manager) deleteTopic(gone *image.Topic, now time.Time) {
	t := m.Topic(gone.Name)
	if t == nil || t.ID != gone.ID {
		return
	}
	m.removeTopic(t)
	for _, p := range t.partitions {
		if p == nil {
			continue
		}
		p.gone.Store(true)
		if p.Log != nil {
			m.deleteReplica(p, now)
		}
	}
}

// deleteReplica takes a replica offline, which ends the operations that wait for it, and deletes its log.
func (m *Manager) deleteReplica(p *Partition, now time.Time) {
	p.Replica.Offline()
	if err := m.storage.Delete(p.Log.Partition(), now); err != nil {
		m.log.Error("log was not deleted", "topic", p.Topic.Name, "partition", p.Index, "err", err)
	}
}
