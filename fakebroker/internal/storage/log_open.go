package storage

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// LogOptions says how OpenLog opens a log.
type LogOptions struct {
	FS        vfs.FS
	Dir       string // the log's directory, e.g. DIR/__cluster_metadata-0; created if missing
	Partition TopicPartition
	// TopicID is checked against partition.metadata, or written to it if the log has none. Zero skips both.
	TopicID wire.UUID
	Config  LogConfig

	// Clean is true if the log was closed cleanly. Otherwise recovery scans the segments from RecoveryPoint on.
	Clean          bool
	RecoveryPoint  int64
	LogStartOffset int64 // of the checkpoint; the log starts here or later
	Compacted      bool  // the log was compacted at some time, whatever Config says now: offsets may be missing

	ProducerIDExpirationMs int64               // producer.id.expiration.ms; 0 means a day
	Jitter                 func(n int64) int64 // draws from [0, n) for segment.jitter.ms; nil: none
	Logger                 *slog.Logger        // nil: silent
	// OnFailure is called once, with the log dir and the disk error that took the log offline. It runs on the goroutine
	// that hit the error. It may be nil.
	OnFailure func(dir string, err error)

	probablyNew bool // try to create the directory first, which saves a listing
	multiBroker bool // the topic may be deleted and recreated while this broker is down
	beforeReset func(int64, int32) bool

	codecs *codecs // shared in a Manager
	space  *space  // shared in a log dir

	checkpoint func(logDir string) error // writes the recovery points of a log dir
}

const dayMs = 24 * 60 * 60 * 1000

// OpenLog opens or creates the log in a directory. It recovers a log that was not closed cleanly: see log_recover.go.
// It leaves other files alone, such as KRaft's quorum-state and snapshots. The high watermark starts at the log start
// offset.
func OpenLog(opts LogOptions, now time.Time) (*Log, error) {
	l := newLog(opts)
	fresh, err := l.open(opts, now)
	if err != nil {
		l.releaseFiles()
		return nil, fmt.Errorf("open log %s: %w", opts.Dir, err)
	}
	if err := l.checkTopicID(&opts, fresh); err != nil {
		l.releaseFiles()
		return nil, err
	}
	l.drawJitter()
	l.lastFlush = millis(now)
	return l, nil
}

func newLog(opts LogOptions) *Log {
	l := &Log{
		fs: opts.FS, partition: opts.Partition, logger: opts.Logger, codecs: opts.codecs,
		expirationMs: opts.ProducerIDExpirationMs, jitter: opts.Jitter, failed: opts.OnFailure,
		cleanLock: newIOLock(), flushLock: newIOLock(), writeLock: newIOLock(), verifyLock: newIOLock(),
		epochsFile: epochsFile{lock: newIOLock()},
		producers:  newProducerState(opts.Partition),
	}
	l.producers.beforeReset = opts.beforeReset
	l.checkpoint, l.syncsID = opts.checkpoint, opts.multiBroker && !opts.Clean && opts.RecoveryPoint == 0
	l.dir, l.firstUnstable = vfs.Clean(opts.Dir), noOffset
	if l.logger == nil {
		l.logger = slog.New(slog.DiscardHandler)
	}
	if l.codecs == nil {
		l.codecs = newCodecs()
	}
	l.space = opts.space
	if l.space == nil {
		l.space = &space{logger: l.logger}
	}
	if l.expirationMs == 0 {
		l.expirationMs = dayMs
	}
	l.quota = quotaOf(&opts)
	l.SetConfig(opts.Config)
	return l
}

// open finds the segments. fresh is true if the directory did not exist.
func (l *Log) open(opts LogOptions, now time.Time) (fresh bool, err error) {
	if opts.probablyNew {
		switch err := l.fs.Mkdir(l.dir); {
		case err == nil:
			return true, l.begin(opts.LogStartOffset, now)
		case errors.Is(err, vfs.ErrExist):
			if err := checkCase(l.fs, l.dir); err != nil {
				return false, err
			}
			if err := checkNotUsers(l.fs, l.dir); err != nil {
				return false, err
			}
		}
	}
	infos, err := l.fs.List(l.dir)
	if errors.Is(err, vfs.ErrNotExist) {
		if err := l.fs.MkdirAll(l.dir); err != nil {
			return false, err
		}
		return true, l.begin(opts.LogStartOffset, now)
	}
	if err != nil {
		return false, err
	}
	bases, err := l.removeLeftovers(infos)
	if err != nil {
		return false, err
	}
	if err := l.readCompaction(infos); err != nil {
		return false, err
	}
	for _, base := range bases {
		s, err := openSegment(l, base, logSuffix, vfs.ReadWrite, now)
		if err != nil {
			return false, err
		}
		l.segments = append(l.segments, s)
	}
	if len(l.segments) == 0 {
		// A crash interrupted a full truncation. Sync the removals, so that old files cannot reappear beside new
		// records.
		if err := errors.Join(l.removeStateFiles(), l.fs.SyncDir(l.dir)); err != nil {
			return false, err
		}
		l.lowered.Store(opts.RecoveryPoint > opts.LogStartOffset)
		return false, l.begin(opts.LogStartOffset, now)
	}
	return false, l.load(opts, snapshotsAmong(infos), now)
}

// begin creates the first segment of an empty log.
func (l *Log) begin(start int64, now time.Time) error {
	s, err := l.createSegment(start, now)
	if err != nil {
		return err
	}
	l.segments = []*segment{s}
	l.start = start
	l.end = start
	l.highWatermark = start
	l.recoveryPoint = start
	l.producers.reset(start)
	l.producers.lastSnap = start
	l.epochsFile.optional.Store(true)
	return nil
}

// removeLeftovers completes or rolls back the operations that a crash interrupted. It returns the base offsets of the
// segments in ascending order.
//
//	.deleted  waiting for deletion: remove
//	.cleaned  an unfinished compaction: remove, after its files that are already .swap
//	.swap     a finished compaction: it replaces its source segments (log_swap.go)
//	.tmp      an unfinished checkpoint: remove
//	indexes without a log: remove
func (l *Log) removeLeftovers(infos []vfs.Info) ([]int64, error) {
	logs := make(map[int64]bool)
	var swaps, stale []string
	for _, info := range infos {
		switch ext := filepath.Ext(info.Name); ext {
		case deletedSuffix, cleanedSuffix, ".tmp":
			if IsLogFile(info.Name) {
				stale = append(stale, info.Name)
			}
		case swapSuffix:
			swaps = append(swaps, info.Name)
		case logSuffix:
			if base, suffix, ok := parseFileName(info.Name); ok && suffix == logSuffix {
				logs[base] = true
			}
		}
	}
	swaps, half := splitSwaps(swaps, stale)
	if err := l.removeNames(append(half, stale...)...); err != nil {
		return nil, err
	}
	if err := l.finishSwaps(swaps, logs); err != nil {
		return nil, err
	}
	stale = stale[:0]
	for _, info := range infos {
		base, suffix, ok := parseFileName(info.Name)
		isIndex := suffix == indexSuffix || suffix == timeIndexSuffix || suffix == txnIndexSuffix
		if ok && !logs[base] && isIndex {
			stale = append(stale, info.Name)
		}
	}
	if err := l.removeNames(stale...); err != nil {
		return nil, err
	}
	return slices.Sorted(maps.Keys(logs)), nil
}

// splitSwaps separates the .swap files of finished compactions from those of a compaction that crashed while renaming.
// The latter still has .cleaned files.
func splitSwaps(swaps, stale []string) (whole, half []string) {
	cleaned := int64(math.MaxInt64)
	for _, name := range stale {
		if base, _, ok := parseFileName(name); ok && strings.HasSuffix(name, cleanedSuffix) {
			cleaned = min(cleaned, base)
		}
	}
	for _, name := range swaps {
		if base, _, _ := parseFileName(name); base < cleaned {
			whole = append(whole, name)
		} else {
			half = append(half, name)
		}
	}
	return whole, half
}

// finishSwaps deletes the segments that begin in the range of a compacted segment, and gives that segment its final
// name. A log is renamed before its indexes. So while the .log.swap exists, every file with a final name belongs to the
// old segment.
func (l *Log) finishSwaps(names []string, logs map[int64]bool) error {
	for _, name := range names {
		base, suffix, ok := parseFileName(strings.TrimSuffix(name, swapSuffix))
		if !ok || suffix != logSuffix {
			continue
		}
		next, err := l.endOfSwap(name, base)
		if err != nil {
			return err
		}
		logs[base] = true
		for old := range logs {
			if old < base || old >= next {
				continue
			}
			if err := removeFiles(l.fs, l.place(old).files("")...); err != nil {
				return err
			}
			delete(logs, old)
		}
		logs[base] = true
		if err := l.nameSwap(name); err != nil {
			return err
		}
	}
	for _, name := range names {
		base, suffix, ok := parseFileName(strings.TrimSuffix(name, swapSuffix))
		if !ok || suffix == logSuffix {
			continue
		}
		var err error
		if logs[base] {
			err = l.nameSwap(name)
		} else {
			err = l.removeNames(name) // an index without a log
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (l *Log) nameSwap(name string) error {
	from := vfs.Join(l.dir, name)
	return l.fs.Rename(from, strings.TrimSuffix(from, swapSuffix))
}

// endOfSwap returns the offset after the last batch of a .log.swap file.
func (l *Log) endOfSwap(name string, base int64) (int64, error) {
	f, err := l.fs.Open(vfs.Join(l.dir, name), vfs.ReadOnly)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	r := batchReader{f: f, end: f.Size()}
	next := base + 1
	for {
		h, _, err := r.next()
		if err == io.EOF || errors.Is(err, errBadBatch) {
			return next, nil
		}
		if err != nil {
			return 0, err
		}
		next = h.NextOffset()
	}
}

// removeNames is removeFiles for names in the log's directory.
func (l *Log) removeNames(names ...string) error {
	for _, name := range names {
		if err := removeFiles(l.fs, vfs.Join(l.dir, name)); err != nil {
			return err
		}
	}
	return nil
}

// checkTopicID verifies partition.metadata, or arranges for it to be written.
//
// The file must exist before the first record. A new log writes it with that record or on the next tick, because after
// a crash Apache Kafka treats a log without it as a stray, even an empty one. The first flush makes it durable together
// with the first records. If a power cut makes it unreadable before that, it counts as missing.
func (l *Log) checkTopicID(opts *LogOptions, fresh bool) error {
	want := opts.TopicID
	name := l.dir + vfs.Separator(l.dir) + checkpoint.PartitionMetadataFile
	if !fresh {
		b, err := vfs.ReadFile(l.fs, name)
		if err != nil && !errors.Is(err, vfs.ErrNotExist) {
			return err
		}
		if err == nil {
			l.topicID, err = checkpoint.ParsePartitionMetadata(b)
			if err != nil && (opts.Clean || opts.RecoveryPoint > 0) {
				if want.IsZero() {
					return err
				}
				l.partitionLogger().Warn("the topic id is unreadable and written anew", "id", want, "err", err)
			}
		}
		l.unsyncedID = opts.RecoveryPoint == 0 && !opts.Clean
	}
	switch {
	case want.IsZero() || l.topicID == want:
		return nil
	case !l.topicID.IsZero():
		return refuse(errcode.InconsistentTopicId, "the log of %s in %s belongs to topic id %s, not %s", l.partition, l.dir, l.topicID, want)
	}
	l.topicID, l.unsyncedID = want, true
	l.topicIDPending.Store(true)
	if fresh {
		return nil
	}
	if err := removeFiles(l.fs, name); err != nil {
		return err
	}
	return l.writeTopicID()
}

// writeTopicID writes partition.metadata if that is still pending.
func (l *Log) writeTopicID() error {
	if !l.topicIDPending.Load() || !l.topicIDPending.Swap(false) {
		return nil
	}
	f, err := l.fs.Open(l.dir+vfs.Separator(l.dir)+checkpoint.PartitionMetadataFile, vfs.Create|vfs.Exclusive)
	if errors.Is(err, vfs.ErrExist) {
		return nil
	}
	if err == nil {
		_, err = f.Append(checkpoint.AppendPartitionMetadata(nil, l.topicID))
		err = errors.Join(err, f.Close())
	}
	return l.postpone("topic id", err)
}

// syncTopicID makes partition.metadata durable before the first record, in a cluster of several brokers. Otherwise a
// power cut could leave records without a topic id, and a newer topic of the same name would adopt them. The caller
// holds writeLock.
func (l *Log) syncTopicID() error {
	if !l.syncsID {
		return nil
	}
	f, err := l.fs.Open(vfs.Join(l.dir, checkpoint.PartitionMetadataFile), vfs.ReadWrite)
	if errors.Is(err, vfs.ErrNotExist) { // the disk was full, or a flush writes it now
		return nil
	}
	if err == nil {
		err = errors.Join(f.Sync(), f.Close(), l.fs.SyncDir(l.dir))
	}
	l.syncsID = err != nil
	return err
}
