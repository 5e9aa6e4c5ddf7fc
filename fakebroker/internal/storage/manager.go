package storage

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/throttle"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// ManagerOptions configures a Manager. Intervals are in milliseconds, and 0 means Kafka's default.
type ManagerOptions struct {
	FS   vfs.FS
	Dirs []string // log.dirs; created if missing
	// ClusterID is written to meta.properties of a new log dir, and checked against that of an existing one. If it is
	// empty, it is read from the log dirs or generated.
	ClusterID string
	NodeID    int32
	// NewUUID returns random ids, for directory ids and for the names of deleted directories.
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
	FlushCheckMs           int64 // how often flush.ms and rolled segments are checked

	// TopicID returns the id of a partition's topic, or false if there is no such partition. LoadLogs renames the
	// directories of other topics to -stray. If it is nil, every directory is loaded.
	TopicID func(TopicPartition) (id wire.UUID, ok bool)

	// Copied is true if the log dirs were copied from a running broker after Settle. Logs are then recovered on first
	// use, not at startup.
	Copied bool
	// BeforeReset reports whether a batch was written before the cluster was reset. It may be nil.
	BeforeReset func(producerID int64, leaderEpoch int32) bool
	// MultiBroker is true if the cluster has other brokers. Topics may then have been deleted and recreated since the
	// last run.
	MultiBroker bool
	// TimeOfDay converts a time to this broker's wall clock, which decides the age of records. nil means no skew.
	TimeOfDay func(time.Time) time.Time

	// Cleaner returns the current configs of the log cleaner. nil means DefaultCleanerConfig.
	Cleaner func() CleanerConfig

	// DirsInUse returns the ids of the log dirs that partitions are assigned to. It may be nil.
	DirsInUse func() []wire.UUID

	// AssignedDir returns the id of the log dir that the metadata assigns to a partition, or zero. It may be nil.
	AssignedDir func(TopicPartition) wire.UUID

	// Cordoned reports whether a log dir takes no new logs, as cordoned.log.dirs says. nil: none.
	Cordoned func(path string) bool

	// MoveRate returns replica.alter.log.dirs.io.max.bytes.per.second, the limit for all moves together. nil means no
	// limit.
	MoveRate func() float64

	// OnMove is called when a log has moved to another log dir. It must not block.
	OnMove func(TopicPartition)

	// OnDirFailure is called once for each log dir that has a disk error, also during NewManager and LoadLogs. From
	// then on, its logs return KafkaStorageError. It must not block.
	OnDirFailure func(dir string, err error)

	// OnClosing is called repeatedly while Close makes progress, from any goroutine. It must not block.
	OnClosing func()
}

// Manager owns a broker's log dirs and their logs, like Kafka's LogManager. The metadata log is the exception: the
// quorum opens it with OpenLog. A Manager is safe for concurrent use.
//
//	NewManager                  locks the log dirs, reads or writes meta.properties
//	LoadLogs                    finds the existing logs
//	Create, Log, Logs, Delete   while serving
//	Tick                        periodic work, on one goroutine
//	Close                       clean shutdown
type Manager struct {
	opts      ManagerOptions
	codecs    *codecs
	dirs      []*logDir  // fixed after NewManager
	quota     *vfs.Quota // nil unless the logs are in memory
	tickQueue tickQueue

	mu          sync.Mutex // guards the fields below; never held during I/O
	logs        map[TopicPartition]*Log
	order       []*Log                           // logs sorted by topic and partition; nil if stale
	names       []TopicPartition                 // the partitions of the last sort, in order
	added       []TopicPartition                 // partitions added since the last sort
	making      map[TopicPartition]chan struct{} // being created or deleted
	retirements uint64                           // counts the calls of noteRetired
	loaded      bool                             // LoadLogs has succeeded
	closed      bool

	cleaners     cleaners
	movers       map[TopicPartition]*mover // guarded by mu
	moves        sync.WaitGroup
	moveThrottle throttle.Moves // of all moves
}

// NewManager locks the log dirs, and opens no log yet. It fails if a log dir is in use or belongs to another cluster or
// node, or if the first one cannot be read.
func NewManager(opts ManagerOptions, now time.Time) (*Manager, error) {
	if opts.Logger == nil {
		opts.Logger = slog.New(slog.DiscardHandler)
	}
	m := &Manager{
		opts: opts, codecs: newCodecs(), quota: vfs.QuotaOf(opts.FS),
		logs: make(map[TopicPartition]*Log), making: make(map[TopicPartition]chan struct{}), movers: make(map[TopicPartition]*mover),
	}
	m.cleaners.busy, m.moveThrottle.Limit = make(map[*Log]bool), opts.MoveRate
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

// ReadMetaProperties reads the meta.properties of a log dir. A broker uses it to learn its cluster id before it creates
// a Manager. For a new log dir the error is vfs.ErrNotExist.
func ReadMetaProperties(fs vfs.FS, dir string) (checkpoint.MetaProperties, error) {
	b, err := vfs.ReadFile(fs, vfs.Join(dir, checkpoint.MetaPropertiesFile))
	if err != nil {
		return checkpoint.MetaProperties{}, err
	}
	return checkpoint.ParseMetaProperties(b)
}

// OfZooKeeper reports whether a log dir belongs to a broker in ZooKeeper mode. A log dir that was migrated to KRaft may
// still have the old meta.properties, but it has a metadata log.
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
		if !d.clean || (i > 0 && d.previousEpoch != epoch) {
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

// Create returns the existing log of a partition, or creates it in the log dir with the fewest logs. If the existing
// log has another topic id, the error is InconsistentTopicId: delete that log first.
func (m *Manager) Create(p TopicPartition, topicID wire.UUID, cfg LogConfig, now time.Time) (*Log, error) {
	return m.CreateIn(wire.UUID{}, p, topicID, cfg, now)
}

// CreateIn is Create for a partition that is assigned to a log dir. It fails if that log dir is offline, because the
// records are there.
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
		if !errors.Is(err, errOtherCase) && !errors.Is(err, errUsersDir) { // the disk is fine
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
		multiBroker: m.opts.MultiBroker, beforeReset: m.opts.BeforeReset,
	}
}

// reserve excludes concurrent creation and deletion of one partition's log. It waits until an earlier reservation is
// released.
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

// Delete makes a log unusable at once and renames its directory. SyncDeleted makes that durable. Tick removes the files
// after file.delete.delay.ms; in memory they are removed at once.
func (m *Manager) Delete(p TopicPartition, now time.Time) error {
	return m.retire(p, deleteDirSuffix, func(d *logDir, l *Log, path string) {
		if m.quota != nil && m.opts.FS.RemoveAll(path) == nil {
			return
		}
		m.mu.Lock()
		defer m.mu.Unlock()
		d.pendingDeletes = append(d.pendingDeletes, deletedDir{due: addMillis(millis(now), l.Config().FileDeleteDelayMs), path: path})
	})
}

// retire makes a log unusable, renames its directory with the suffix, and then calls renamed.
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
	inCheckpoints := l.listing.Swap(retired) == listed
	if inCheckpoints { // a new log of this partition must not inherit the offsets there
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

// retire makes the log unusable and renames its directory.
func (l *Log) retire(unique wire.UUID, suffix string) (path string, err error) {
	path = vfs.Join(l.LogDir(), retiredDirName(l.partition, unique, suffix))
	rename := func() error {
		l.finish(errDeleted(l.partition))
		if err := l.dirtyFrom(0); err != nil { // a new topic of this name must not inherit the cleaner offset
			return storageError("delete of "+l.partition.String(), err)
		}
		err := l.fs.Rename(l.dir, path)
		if vfs.IsFull(err) && suffix == deleteDirSuffix {
			err = l.fs.RemoveAll(l.dir) // no space for the new name; removing the directory frees some
		}
		if err != nil {
			return storageError("delete of "+l.partition.String(), err)
		}
		l.mu.Lock()
		l.dir = path
		l.mu.Unlock()
		return nil
	}
	if l.finishUnopened(errDeleted(l.partition)) {
		return path, rename()
	}
	err = l.withAllLocks(rename)
	l.releaseFiles()
	return path, err
}
