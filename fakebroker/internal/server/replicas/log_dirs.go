package replicas

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A failed log dir affects only its own partitions. The broker returns KAFKA_STORAGE_ERROR for them and reports the log
// dir to the controller, which takes those replicas offline:
//
//	storage ── logDirFailed ──► Partition.offline
//	                └── heartbeat with offline log dirs ──► controller ──► image: offline replica, new or no leader
//
// The partitions come back when the broker restarts with a working disk. A node cannot run without its metadata log,
// which is usually in the first log dir. If that fails, the node halts, as in Kafka.

// logDirFailed is called once for each log dir that fails, on the goroutine that got the error. It must not block.
func (m *Manager) logDirFailed(dir string, err error) {
	if m.storage == nil { // during OpenLogDirs; such a log dir is left out of the registration
		return
	}
	dirs := m.storage.Dirs()
	if dir == cmp.Or(m.meta.Config().String("metadata.log.dir"), dirs[0].Path) ||
		!slices.ContainsFunc(dirs, func(d storage.DirState) bool { return d.Err == nil }) {
		if m.opts.Halt != nil {
			m.opts.Halt(fmt.Errorf("log dir %s has failed: %w", dir, err))
		}
		return
	}
	if m.member == nil { // before LoadLogs there are no partitions, and no registration to correct
		return
	}
	for _, p := range m.hostedPartitions() {
		if p.Log.LogDir() == dir {
			p.offline.Store(true)
			p.Replica.Offline()
		}
	}
	_ = m.member.Metadata.Do(m.replication.releaseFailed) // fails only while the broker stops
	m.opts.OnDirFailure()
}

// cordoned reports whether cordoned.log.dirs keeps new logs out of a log dir.
func (m *Manager) cordoned(path string) bool {
	list := m.meta.Config().List("cordoned.log.dirs")
	return slices.Contains(list, path) || slices.Contains(list, "*")
}

// OnlineDirs returns the ids of the log dirs that can be used.
func (m *Manager) OnlineDirs() (ids []wire.UUID) {
	for _, d := range m.storage.Dirs() {
		if d.Err == nil {
			ids = append(ids, d.ID)
		}
	}
	return ids
}

// dirsInUse returns the ids of the log dirs that the metadata assigns this broker's replicas to.
func (m *Manager) dirsInUse() (ids []wire.UUID) {
	for t := range m.member.Metadata.Image().Topics() {
		for _, p := range t.Partitions {
			if p == nil || !p.HasReplica(m.meta.NodeID) {
				continue
			}
			if id := p.Directory(m.meta.NodeID); !unassigned(id) && !slices.Contains(ids, id) {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// unassigned reports whether the metadata leaves the choice of a replica's log dir to the broker.
func unassigned(dir wire.UUID) bool { return dir == image.DirUnassigned || dir == image.DirMigrating }

// openReplica returns the log of a partition, and creates it if necessary. It never creates an empty log if the real
// one is, or may be, in a failed log dir.
func (m *Manager) openReplica(t *Topic, index int32, assigned wire.UUID, at time.Time) (*storage.Log, error) {
	tp := storage.TopicPartition{Topic: t.Name, Partition: index}
	if online := m.OnlineDirs(); !m.member.Alone && len(online) == len(m.storage.Dirs()) &&
		!slices.Contains(online, assigned) {
		assigned = image.DirUnassigned // the disk was replaced: the records come from other replicas
	}
	if unassigned(assigned) {
		assigned = wire.UUID{}
		_, there := m.storage.Log(tp)
		if old := m.meta.BrokerEpoch() == 0; old && !there && len(m.OnlineDirs()) < len(m.storage.Dirs()) {
			return nil, fmt.Errorf("%w: its log may be in a log dir that has failed", errcode.KafkaStorageError)
		}
	}
	return m.storage.CreateIn(assigned, tp, t.ID, t.config.Load().log, at)
}

// AssignLogDirs reports to the controller the log dirs of replicas for which the metadata has none, or a wrong one.
func (m *Manager) AssignLogDirs(img *image.Image, topics []*image.Topic) {
	epoch := m.meta.BrokerEpoch()
	if epoch == 0 || !img.MetadataVersion().AssignedDirs() {
		return
	}
	req := &message.AssignReplicasToDirsRequest{BrokerId: m.meta.NodeID, BrokerEpoch: epoch}
	for _, d := range m.storage.Dirs() {
		if d.Err != nil {
			continue
		}
		in := message.AssignReplicasToDirsRequestDirectoryData{Id: d.ID}
		for _, t := range topics {
			if moved := m.misplaced(t, d); len(moved) > 0 {
				in.Topics = append(in.Topics,
					message.AssignReplicasToDirsRequestTopicData{TopicId: t.ID, Partitions: moved})
			}
		}
		if len(in.Topics) > 0 {
			req.Directories = append(req.Directories, in)
		}
	}
	if len(req.Directories) == 0 {
		return
	}
	m.member.Controller.Submit(req, func(resp message.Response, err error) {
		if err == nil {
			err = errcode.Code(resp.(*message.AssignReplicasToDirsResponse).ErrorCode).Err()
		}
		if err != nil {
			m.log.Warn("the controller does not know in which log dirs replicas are", "err", err)
		}
	})
}

// misplaced returns the partitions of a topic that are in log dir d, although the metadata names another.
func (m *Manager) misplaced(t *image.Topic, d storage.DirState) (moved []message.AssignReplicasToDirsRequestPartitionData) {
	mine := m.TopicByID(t.ID)
	for _, want := range t.Partitions {
		if want == nil {
			continue
		}
		p := mine.Partition(want.ID)
		hasLog := p != nil && p.Log != nil
		if hasLog && want.Directory(m.meta.NodeID) != d.ID && p.Log.LogDir() == d.Path {
			moved = append(moved, message.AssignReplicasToDirsRequestPartitionData{PartitionIndex: want.ID})
		}
	}
	return moved
}

// MoveReplica starts moving a replica to another log dir, and returns the error code for AlterReplicaLogDirs.
func (m *Manager) MoveReplica(topic string, index int32, dir string) errcode.Code {
	err := m.storage.Move(storage.TopicPartition{Topic: topic, Partition: index}, dir, time.Now())
	if err != nil {
		m.log.Info("log is not moved", "topic", topic, "partition", index, "to", dir, "err", err)
	}
	code := storage.CodeOf(err)
	if code == errcode.ReplicaNotAvailable && m.meta.Image().Topic(topic).Partition(index) == nil {
		return errcode.UnknownTopicOrPartition
	}
	return code
}

// replicaMoved reports the new log dir of a replica to the controller.
func (m *Manager) replicaMoved(p storage.TopicPartition) {
	img := m.meta.Image()
	if t := img.Topic(p.Topic); t != nil {
		m.AssignLogDirs(img, []*image.Topic{t})
	}
}

// assignedDir returns the id of the log dir that the metadata assigns to a partition, or zero.
func (m *Manager) assignedDir(p storage.TopicPartition) wire.UUID {
	want := m.member.Metadata.Image().Topic(p.Topic).Partition(p.Partition)
	if want == nil || unassigned(want.Directory(m.meta.NodeID)) {
		return wire.UUID{}
	}
	return want.Directory(m.meta.NodeID)
}

// moveRateConfig is set by kafka-reassign-partitions --replica-alter-log-dirs-throttle. It is dynamic only, so package
// config has no entry for it.
const moveRateConfig = "replica.alter.log.dirs.io.max.bytes.per.second"

// moveRate returns the limit for moves between log dirs, in bytes per second.
func (m *Manager) moveRate() float64 { return m.rate(moveRateConfig) }
