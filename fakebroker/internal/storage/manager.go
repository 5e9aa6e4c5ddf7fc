package storage

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// ManagerOptions says where a broker keeps its logs. Intervals are
// milliseconds; 0 takes Kafka's default.
type ManagerOptions struct {
	FS   vfs.FS
	Dirs []string // log.dirs; made if need be
	// ClusterID is written to meta.properties of a new log dir, or checked
	// against an old one. Empty takes what the log dirs say, or a new random id.
	ClusterID string
	NodeID    int32
	// NewUUID makes random ids: directory ids, names of folders to be removed.
	NewUUID func() wire.UUID
	// Jitter draws from [0, n) for segment.jitter.ms; nil means none.
	Jitter func(n int64) int64
	Logger *slog.Logger // nil: silent

	ProducerIDExpirationMs int64 // producer.id.expiration.ms
	RetentionCheckMs       int64 // log.retention.check.interval.ms
	ProducerCheckMs        int64 // producer.id.expiration.check.interval.ms
	RecoveryCheckpointMs   int64 // log.flush.offset.checkpoint.interval.ms
	StartCheckpointMs      int64 // log.flush.start.offset.checkpoint.interval.ms
	HighWatermarkCheckMs   int64 // replica.high.watermark.checkpoint.interval.ms
	FlushCheckMs           int64 // how often flush.ms and finished segments are looked at

	// TopicID tells LoadLogs which topic a partition belongs to; false if there is none. The folders of other topics are
	// set aside. nil: all folders are logs.
	TopicID func(TopicPartition) (id wire.UUID, ok bool)

	// Copied says that the log dirs were copied from a running broker behind Settle. Then logs are recovered when they are
	// needed, not all at the start.
	Copied bool
	// AmongOthers says that there are other brokers. So topics may have been deleted and made again since the last run.
	AmongOthers bool
	// TimeOfDay returns what the clock shows at a time, for the age of records. Nil: the same.
	TimeOfDay func(time.Time) time.Time

	// Cleaner returns the present configs of compaction; nil: DefaultCleanerConfig.
	Cleaner func() CleanerConfig

	// DirsInUse returns the ids of the log dirs that partitions are assigned to. nil: nobody knows.
	DirsInUse func() []wire.UUID

	// AssignedDir returns the id of the log dir that the metadata names for a partition; zero if it names none. nil: nobody knows.
	AssignedDir func(TopicPartition) wire.UUID

	// Cordoned reports whether a log dir takes no new logs, as cordoned.log.dirs says. nil: none.
	Cordoned func(path string) bool

	// MoveRate returns how many bytes a second moves between log dirs may copy, all together
	// (replica.alter.log.dirs.io.max.bytes.per.second). nil: any number.
	MoveRate func() float64

	// OnMove is told when a log has moved to another log dir. It must not wait.
	OnMove func(TopicPartition)

	// OnDirFailure is told once about each log dir that had a disk error, also during NewManager and LoadLogs. All logs in it
	// answer KafkaStorageError from then on. It must not wait.
	OnDirFailure func(dir string, err error)

	// OnClosing is called again and again while Close makes progress, from any goroutine. It must not wait.
	OnClosing func()
}

// Manager owns the log dirs of a broker and all logs in them but that of the
// metadata topic, which belongs to the quorum (OpenLog). All methods may be
// called from any goroutine.
//
//	NewManager   locks the log dirs, reads or writes meta.properties
//	LoadLogs     finds the logs that are there
//	Create, Log, Logs, Delete   while serving
//	Tick         timed work, by one goroutine
//	Close        clean stop
type Manager struct {
	opts    ManagerOptions
	codecs  *codecs
	dirs    []*logDir  // fixed after NewManager
	quota   *vfs.Quota // nil unless the logs are in memory
	stirred stirred

	mu          sync.Mutex // guards what follows, for memory work only
	logs        map[TopicPartition]*Log
	order       []*Log                           // logs by topic and partition; nil when that has to be found out again
	names       []TopicPartition                 // of the last order
	added       []TopicPartition                 // since then
	making      map[TopicPartition]chan struct{} // being created or deleted
	retirements uint64                           // counts the calls of noteRetired
	closed      bool

	cleaners cleaners
	movers   map[TopicPartition]*mover // guarded by mu
	moves    sync.WaitGroup
	pace     pace // of all moves
}

// NewManager takes possession of the log dirs. It fails if one is in use, or
// belongs to another cluster or node, or if the first cannot be read. Logs are
// not opened yet.
func NewManager(opts ManagerOptions, now time.Time) (*Manager, error) {
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.DiscardHandler)
	}
	m := &Manager{
		opts: opts, codecs: newCodecs(), quota: vfs.QuotaOf(opts.FS),
		logs: make(map[TopicPartition]*Log), making: make(map[TopicPartition]chan struct{}), movers: make(map[TopicPartition]*mover),
	}
	m.cleaners.busy, m.pace.limit = make(map[*Log]bool), opts.MoveRate
	if err := m.adoptClusterID(); err != nil {
		return nil, err
	}
	for _, path := range opts.Dirs {
		if err := m.takeDir(path, now); err != nil {
			m.unlock()
			return nil, fmt.Errorf("log.dirs: %s: %w", path, err)
		}
	}
	return m, nil
}

// adoptClusterID takes the cluster id of the first log dir that has one.
func (m *Manager) adoptClusterID() error {
	for _, path := range m.opts.Dirs {
		if m.opts.ClusterID != "" {
			return nil
		}
		p, err := ReadMetaProperties(m.opts.FS, path)
		if err != nil && !errors.Is(err, vfs.ErrNotExist) && path == m.opts.Dirs[0] {
			return fmt.Errorf("log.dirs: %s: %w", path, err)
		}
		m.opts.ClusterID = p.ClusterID
	}
	if m.opts.ClusterID == "" {
		m.opts.ClusterID = m.newDirectoryID().String()
	}
	return nil
}

func (m *Manager) unlock() {
	for _, d := range m.dirs {
		_ = d.unlock()
	}
}

// ReadMetaProperties returns what the meta.properties of a log dir says, for a
// broker that has to learn its cluster id before it makes a Manager; the error
// is vfs.ErrNotExist for a log dir that is new.
func ReadMetaProperties(fs vfs.FS, dir string) (checkpoint.MetaProperties, error) {
	b, err := vfs.ReadFile(fs, vfs.Join(dir, checkpoint.MetaPropertiesFile))
	if err != nil {
		return checkpoint.MetaProperties{}, err
	}
	return checkpoint.ParseMetaProperties(b)
}

// OfZooKeeper reports whether a log dir is that of a broker with ZooKeeper. One that was migrated to KRaft may still have the old
// meta.properties, but it has a metadata log.
func OfZooKeeper(fs vfs.FS, dir string) bool {
	text, _ := vfs.ReadFile(fs, vfs.Join(dir, checkpoint.MetaPropertiesFile)) // NewManager reports errors
	if values, _ := checkpoint.ParseProperties(text); values["version"] != "0" {
		return false
	}
	_, err := fs.Stat(vfs.Join(dir, TopicPartition{Topic: MetadataTopic}.String()))
	return errors.Is(err, vfs.ErrNotExist)
}

// ClusterID returns the cluster that the log dirs belong to.
func (m *Manager) ClusterID() string { return m.opts.ClusterID }

// PreviousBrokerEpoch returns the broker epoch of the last run if it ended
// cleanly in all log dirs, else -1 (BrokerRegistrationRequest, KIP-966).
func (m *Manager) PreviousBrokerEpoch() int64 {
	epoch := int64(checkpoint.UnknownBrokerEpoch)
	for i, d := range m.dirs {
		if !d.clean || i > 0 && d.previousEpoch != epoch {
			return checkpoint.UnknownBrokerEpoch
		}
		epoch = d.previousEpoch
	}
	return epoch
}

// Log returns the log of a partition.
func (m *Manager) Log(p TopicPartition) (*Log, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	l, ok := m.logs[p]
	return l, ok
}

// Create makes the log of a partition, in the log dir that has the fewest, or
// returns the one that is there. A log of another topic id is
// InconsistentTopicId: the broker deletes it first.
func (m *Manager) Create(p TopicPartition, topicID wire.UUID, cfg LogConfig, now time.Time) (*Log, error) {
	return m.CreateIn(wire.UUID{}, p, topicID, cfg, now)
}

// CreateIn is Create for a partition that is assigned to a log dir. It fails if that has failed: the records are there.
func (m *Manager) CreateIn(dir wire.UUID, p TopicPartition, topicID wire.UUID, cfg LogConfig, now time.Time) (*Log, error) {
	release, err := m.reserve(p)
	if err != nil {
		return nil, err
	}
	defer release()
	if l, ok := m.Log(p); ok {
		if have := l.TopicID(); !topicID.IsZero() && !have.IsZero() && have != topicID {
			return nil, refuse(errcode.InconsistentTopicId, "the log of %s belongs to topic id %s, not %s", p, have, topicID)
		}
		if err := l.usable(); err != nil {
			return nil, err
		}
		return l, nil
	}
	d, err := m.place(dir)
	if err != nil {
		return nil, err
	}
	if err := m.forgetRetired(d, p); err != nil {
		return nil, err
	}
	opts := m.logOptions(d, vfs.Join(d.path, p.String()), p, topicID, cfg)
	opts.probablyNew = true
	l, err := m.openNew(opts, now)
	if err != nil {
		if !errors.Is(err, errOtherCase) { // the disk is fine
			m.failWrite(d, "new log of "+p.String(), err)
		}
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.put(l)
	d.count++
	return l, nil
}

func (m *Manager) logOptions(d *logDir, dir string, p TopicPartition, id wire.UUID, cfg LogConfig) LogOptions {
	return LogOptions{
		FS: m.opts.FS, Dir: dir, Partition: p, TopicID: id, Config: cfg,
		ProducerIDExpirationMs: m.opts.ProducerIDExpirationMs, Jitter: m.opts.Jitter,
		Logger: m.opts.Logger, OnFailure: m.fail, codecs: m.codecs, space: &d.space, checkpoint: m.checkpointDir,
		amongOthers: m.opts.AmongOthers,
	}
}

// reserve keeps others from creating or deleting the same log meanwhile; it
// waits for one who is about to.
func (m *Manager) reserve(p TopicPartition) (release func(), err error) {
	for {
		m.mu.Lock()
		busy := m.making[p]
		if m.closed {
			m.mu.Unlock()
			return nil, refuse(errcode.KafkaStorageError, "the log manager is closed")
		}
		if busy == nil {
			done := make(chan struct{})
			m.making[p] = done
			m.mu.Unlock()
			return func() {
				m.mu.Lock()
				delete(m.making, p)
				m.mu.Unlock()
				close(done)
			}, nil
		}
		m.mu.Unlock()
		<-busy
	}
}

// Delete takes a log out of use: at once nobody can read or write it, and its
// folder has another name, which SyncDeleted makes durable. Its files are
// removed file.delete.delay.ms later, by Tick; in memory at once.
func (m *Manager) Delete(p TopicPartition, now time.Time) error {
	return m.retire(p, deleteDirSuffix, func(d *logDir, l *Log, path string) {
		if m.quota != nil && m.opts.FS.RemoveAll(path) == nil {
			return
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		d.doomed = append(d.doomed, doomedDir{due: millis(now) + l.Config().FileDeleteDelayMs, path: path})
	})
}

// retire takes a log out of use, gives its folder a name with the suffix, and then calls renamed.
func (m *Manager) retire(p TopicPartition, suffix string, renamed func(d *logDir, l *Log, path string)) error {
	release, err := m.reserve(p)
	if err != nil {
		return err
	}
	defer release()
	l, ok := m.Log(p)
	if !ok {
		return refuse(errcode.UnknownTopicOrPartition, "there is no log of %s", p)
	}
	m.stopMove(p, nil)
	d := m.dir(l.LogDir())
	m.mu.Lock()
	delete(m.logs, p)
	d.count--
	d.unsynced = true
	if l.listing.Swap(retired) == listed {
		m.noteRetired(p)
	}
	m.reorder()
	m.mu.Unlock()
	path, err := l.retire(m.opts.NewUUID(), suffix)
	if err == nil {
		renamed(d, l, path)
	}
	return err
}

// retire ends the log and renames its folder.
func (l *Log) retire(unique wire.UUID, suffix string) (path string, err error) {
	path = vfs.Join(l.LogDir(), retiredDirName(l.partition, unique, suffix))
	rename := func() error {
		l.finish(errDeleted(l.partition))
		if err := l.dirtyFrom(0); err != nil { // the next topic of that name is another one
			return &Error{Code: errcode.KafkaStorageError, Message: "delete of " + l.partition.String(), Err: err}
		}
		err := l.fs.Rename(l.dir, path)
		if vfs.IsFull(err) && suffix == deleteDirSuffix {
			err = l.fs.RemoveAll(l.dir) // no room for another name, and some is made
		}
		if err != nil {
			return &Error{Code: errcode.KafkaStorageError, Message: "delete of " + l.partition.String(), Err: err}
		}
		l.mu.Lock()
		l.dir = path
		l.mu.Unlock()
		return nil
	}
	if l.dismiss(errDeleted(l.partition)) {
		return path, rename()
	}
	err = l.alone(rename)
	l.releaseFiles()
	return path, err
}
