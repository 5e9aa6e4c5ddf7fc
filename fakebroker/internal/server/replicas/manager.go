package replicas

import (
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/purgatory"
	"github.com/ottla-kafka/ottla/fakebroker/internal/replica"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/async"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/cluster"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Options configure a Manager.
type Options struct {
	Metadata *cluster.Metadata
	Tasks    *async.Tasks
	Logger   *slog.Logger

	// Brokers finds the leaders, and Leaders carries the fetches to them. Leaders is nil if there are no other brokers.
	Brokers *cluster.Brokers
	Leaders *channel.Channel

	// These are explained at server.Options.
	FS              vfs.FS
	Dirs            []string
	ClusterID       string
	Copied          bool
	NewUUID         func() wire.UUID
	Random          func(n int64) int64
	Skew            func() time.Duration
	Halt            func(error)
	Closing         func()
	ReplicaObserver replica.Observer

	// BeforeReset is explained at storage.ManagerOptions.
	BeforeReset func(producerID int64, leaderEpoch int32) bool
	// OnChange is called when a partition with several replicas has changed: its high watermark may have moved.
	OnChange func(*replica.Partition)
	// OnOnline is called when this broker leads a partition whose log it could not create earlier, for lack of space.
	OnOnline func(topic string, partition, leaderEpoch int32)
	// OnDirFailure is called when a log dir has failed and the broker keeps running. None of the three may block.
	OnDirFailure func()
}

// Manager owns the partitions of a broker: their logs, their replication, and the operations that wait for them.
// Start it with OpenLogDirs, LoadLogs and StartUpkeep, in that order.
type Manager struct {
	opts    Options
	meta    *cluster.Metadata
	tasks   *async.Tasks
	log     *slog.Logger
	member  *cluster.Membership
	storage *storage.Manager

	*partitionTable

	defaultConfig atomic.Pointer[cachedConfig]
	replication   *replication
	pendingLogs   pendingLogs
	waiting       purgatory.Purgatory[*replica.Partition] // delayed fetch, produce and delete; AwaitOffset
	awaiting      purgatory.Purgatory[string]             // AwaitTopic, by topic name
	upkeep        []chan struct{}                         // for each log dir: wakes its goroutine
}

// New returns a manager that has not touched the disk yet.
func New(o Options) *Manager {
	return &Manager{opts: o, meta: o.Metadata, tasks: o.Tasks, log: o.Logger, partitionTable: newPartitionTable(),
		waiting: purgatory.New[*replica.Partition](), awaiting: purgatory.New[string]()}
}

// OpenLogDirs locks the log dirs and reads their meta.properties. The caller closes the result, last of all.
func (m *Manager) OpenLogDirs(now time.Time) (*storage.Manager, error) {
	logs, err := storage.NewManager(m.storageOptions(), now)
	if err != nil {
		return nil, fmt.Errorf("open log dirs %s: %w", strings.Join(m.opts.Dirs, ","), err)
	}
	m.storage = logs
	return logs, nil
}

// LoadLogs opens and recovers the logs, with the topic configs of an image. From here on a log dir may fail.
func (m *Manager) LoadLogs(member *cluster.Membership, img *image.Image, now time.Time) error {
	m.member = member
	m.replication = newReplication(m)
	logConfig := func(topic string) storage.LogConfig { return m.topicConfig(img, topic).log }
	if err := m.storage.LoadLogs(logConfig, now); err != nil {
		return fmt.Errorf("load logs: %w", err)
	}
	return nil
}

// Registered gives the replicas the broker epoch for their Fetch and AlterPartition requests.
func (m *Manager) Registered(brokerEpoch int64) { m.replication.epoch.Store(brokerEpoch) }

// StartISRShrink begins to remove lagging followers from the in-sync replicas, until the tasks stop.
func (m *Manager) StartISRShrink() { m.tasks.Go(m.replication.watch) }

// CloseWaits ends all delayed operations, and those that begin later.
func (m *Manager) CloseWaits() {
	m.waiting.Close()
	m.awaiting.Close()
}

// CloseFetchers ends replication. No image may be applied after it.
func (m *Manager) CloseFetchers() {
	if m.replication != nil {
		m.replication.close()
	}
}

// Find returns the topic that a request gives by name or by id, or else the error code for the response.
func (m *Manager) Find(byID bool, name string, id wire.UUID) (*Topic, errcode.Code) {
	if byID {
		if t := m.TopicByID(id); t != nil {
			return t, errcode.None
		}
		return nil, errcode.UnknownTopicId
	}
	if t := m.Topic(name); t != nil {
		return t, errcode.None
	}
	return nil, errcode.UnknownTopicOrPartition
}

// Watch puts an operation into the purgatory. It is tried again when one of the keys is woken.
func (m *Manager) Watch(op *purgatory.Operation, timeout time.Duration, keys ...*replica.Partition) {
	m.waiting.Watch(op, timeout, keys...)
}

// Wake tries the operations that wait for a key.
func (m *Manager) Wake(key *replica.Partition) { m.waiting.Check(key) }

// TimeOfDay returns this broker's wall clock at a time, with Options.Skew applied.
func (m *Manager) TimeOfDay(now time.Time) time.Time {
	if m.opts.Skew == nil {
		return now
	}
	return now.Add(m.opts.Skew())
}

// Storage returns the broker's logs.
func (m *Manager) Storage() *storage.Manager { return m.storage }

// Hosted returns a partition if this broker has an online replica of it, or else the error code for the response. t may
// be nil.
func (m *Manager) Hosted(t *Topic, index int32) (*Partition, errcode.Code) {
	p := t.Partition(index)
	switch {
	case p == nil:
		return nil, errcode.UnknownTopicOrPartition
	case p.elsewhere:
		return p, errcode.NotLeaderOrFollower
	case p.Log == nil || p.offline.Load():
		return nil, errcode.KafkaStorageError
	}
	return p, errcode.None
}

// Leader returns a partition if this broker leads it in the given leader epoch (-1 for any), or else the error code for
// the response. An append checks the leadership again.
func (m *Manager) Leader(t *Topic, index, epoch int32) (*Partition, errcode.Code) {
	p, code := m.Hosted(t, index)
	if code == errcode.None {
		code = p.MayRead(epoch, true)
	}
	return p, code
}

// Changed wakes everything that waits for a partition: delayed fetches, produces with acks=all, coordinators and
// AwaitOffset.
func (m *Manager) Changed(p *replica.Partition) {
	p.Notify()
	m.waiting.Check(p)
	if !p.Shared() { // with one replica an append commits at once, and the coordinators know
		return
	}
	for _, id := range p.Awaited() {
		c := m.FollowerSignal(id)
		c.last.Store(time.Now().UnixNano())
		c.count.Add(1)
		m.waiting.Check(&c.key)
	}
	m.opts.OnChange(p)
}
