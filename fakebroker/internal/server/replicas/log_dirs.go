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

// A log dir that fails takes only its own partitions. The broker answers KAFKA_STORAGE_ERROR for them, tells the controller, which
// leaves them without a leader, and goes on with the others:
//
//	storage ── logDirFailed ──► partition.offline
//	                └── heartbeat(offline log dirs) ──► controller ──► image: no leader, offline replica
//
// They come back when the broker starts again and the disk is well. Without the metadata log, which is in the first log dir as a rule, a node
// cannot go on: it halts, as Apache Kafka does.

// logDirFailed is called once for each log dir that fails, by whoever met the error. It must not wait.
func (m *Manager) logDirFailed(dir string, err error) {
	if m.storage == nil { // during the start: what has failed by then does not register
		return
	}
	dirs := m.storage.Dirs()
	if dir == cmp.Or(m.meta.Config().String("metadata.log.dir"), dirs[0].Path) || !slices.ContainsFunc(dirs, func(d storage.DirState) bool { return d.Err == nil }) {
		m.halt(fmt.Errorf("log dir %s has failed: %w", dir, err))
		return
	}
	for _, name := range m.table.names() {
		t := m.table.named(name)
		if t == nil {
			continue // deleted meanwhile
		}
		for _, p := range t.partitions {
			if p != nil && p.Log != nil && p.Log.LogDir() == dir {
				p.offline.Store(true)
				p.Replica.Offline()
			}
		}
	}
	_ = m.member.Metadata.Do(m.replication.releaseFailed) // else the broker ends
	m.opts.OnDirFailure()
}

// halt ends the broker as a whole, if somebody is there to do so.
func (m *Manager) halt(err error) {
	if m.opts.Halt != nil {
		m.opts.Halt(err)
	}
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

// unassigned reports whether the metadata leaves it to the broker where a replica is.
func unassigned(dir wire.UUID) bool { return dir == image.DirUnassigned || dir == image.DirMigrating }

// openReplica returns the log of a partition, which it makes if need be. Records that are in a log dir that has failed, or may be
// there, are not begun anew elsewhere.
func (m *Manager) openReplica(t *Topic, index int32, assigned wire.UUID, at time.Time) (*storage.Log, error) {
	tp := storage.TopicPartition{Topic: t.Name, Partition: index}
	if online := m.OnlineDirs(); !m.member.Alone && len(online) == len(m.storage.Dirs()) && !slices.Contains(online, assigned) {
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

// AssignLogDirs tells the controller in which log dirs the replicas of topics are, where it does not know.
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
				in.Topics = append(in.Topics, message.AssignReplicasToDirsRequestTopicData{TopicId: t.ID, Partitions: moved})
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

// misplaced returns the partitions of a topic that are in a log dir although the metadata says otherwise.
func (m *Manager) misplaced(t *image.Topic, d storage.DirState) (moved []message.AssignReplicasToDirsRequestPartitionData) {
	mine := m.table.identified(t.ID)
	for _, want := range t.Partitions {
		if want == nil {
			continue
		}
		if p := mine.Partition(want.ID); p != nil && p.Log != nil && want.Directory(m.meta.NodeID) != d.ID && p.Log.LogDir() == d.Path {
			moved = append(moved, message.AssignReplicasToDirsRequestPartitionData{PartitionIndex: want.ID})
		}
	}
	return moved
}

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

// replicaMoved tells the controller where a log is now.
func (m *Manager) replicaMoved(p storage.TopicPartition) {
	img := m.meta.Image()
	if t := img.Topic(p.Topic); t != nil {
		m.AssignLogDirs(img, []*image.Topic{t})
	}
}

// assignedDir returns the log dir that the metadata names for a partition; zero if it names none.
func (m *Manager) assignedDir(p storage.TopicPartition) wire.UUID {
	want := m.member.Metadata.Image().Topic(p.Topic).Partition(p.Partition)
	if want == nil || unassigned(want.Directory(m.meta.NodeID)) {
		return wire.UUID{}
	}
	return want.Directory(m.meta.NodeID)
}

// moveRateConfig is set by kafka-reassign-partitions --replica-alter-log-dirs-throttle. It is dynamic only, and so in no table.
const moveRateConfig = "replica.alter.log.dirs.io.max.bytes.per.second"

// moveRate returns how many bytes a second moves between log dirs may copy.
func (m *Manager) moveRate() float64 { return m.rate(moveRateConfig) }
