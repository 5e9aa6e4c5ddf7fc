package storage

import (
	"log/slog"
	"math"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
)

// Log is the log of one partition. It is safe for concurrent use.
//
// Appends, truncation, roll and retention run one at a time on the caller's goroutine. They hold writeLock, also during
// disk I/O. Flushes have a lock of their own and do not block appends. Reads copy the published state under mu, which
// is never held during I/O.
//
// These rules hold for an open and usable log while writeLock is free. A truncation breaks the first three for a
// moment, because it lowers the end first.
//
//   - segments[0].base <= start <= highWatermark <= end, and the active segment does not begin after end.
//   - recoveryPoint and cleaned are at most end. Both may be below start.
//   - firstUnstable is noOffset, or lies between start and end. It may be above highWatermark; see lastStable.
//   - pendingDeleteCount is len(pendingDeletes).
//
// In an open log, only a truncation lowers start, highWatermark, end or recoveryPoint. Once ended is set, it does not
// change. While unopened is set, segments is empty, and the offsets come from the checkpoint files.
type Log struct {
	fs           vfs.FS
	partition    TopicPartition
	topicID      wire.UUID
	logger       *slog.Logger
	codecs       *codecs
	expirationMs int64                       // producer.id.expiration.ms
	jitter       func(n int64) int64         // for segment.jitter.ms
	failed       func(dir string, err error) // called on the first disk error
	space        *space                      // logs when the disk is full
	quota        *vfs.Quota                  // the memory limit; nil for a log on disk
	tickQueue    *tickQueue                  // nil without a Manager
	moved        atomic.Pointer[func()]      // see OnMove
	config       atomic.Pointer[LogConfig]
	unopened     atomic.Pointer[lazyOpen] // non-nil until the files are opened: log_lazy_open.go

	// Take several of these locks in this order.
	cleanLock  ioLock
	flushLock  ioLock
	writeLock  ioLock
	verifyLock ioLock // taken alone, or after the others

	topicIDPending atomic.Bool  // partition.metadata must be written before the first record
	uncleanable    atomic.Bool  // compaction found a damaged batch, and skips the log until it is reopened
	halts          atomic.Int64 // number of goroutines that wait for cleanLock and want compaction to stop

	purgeGuard atomic.Pointer[PurgeGuard]
	heldSince  time.Time // since when expired tombstones are kept for a follower; guarded by cleanLock

	cleanAgain int64 // ms; from then on a pass may remove more without new records; guarded by cleanLock

	queuedForTick atomic.Bool  // the log is in tickQueue
	listing       atomic.Int32 // whether checkpoint files may list the log: manager_retired.go

	mu sync.Mutex // guards the published state
	published
	unsyncedSnapshots []string // producer snapshot files; also guarded by mu

	// Guarded by writeLock. producers and epochs are also read under mu, so a change needs both locks.
	producers      *producerState
	rollJitter     int64
	pendingDeletes []deletedFiles
	released       bool // the files are closed
	syncsID        bool // partition.metadata must be durable before the next record

	pendingDeleteCount atomic.Int64 // len(pendingDeletes), readable without writeLock
	unflushed          atomic.Int64 // records since the last flush, for flush.messages
	verifying          atomic.Int64 // transactions that are being verified

	lowered    atomic.Bool               // the checkpoint files still have a higher recovery point or log start offset
	checkpoint func(logDir string) error // rewrites the checkpoint files; nil without a Manager

	epochsFile epochsFile

	// Guarded by flushLock.
	lastFlush   int64      // ms, for flush.ms
	unsyncedID  bool       // partition.metadata is not durable yet
	pendingSwap *swapState // a swap that a full disk has interrupted, or nil
}

// published is the state that readers see.
type published struct {
	dir           string
	segments      []*segment // sorted by base offset, never empty while open; copied on write
	start         int64      // log start offset
	end           int64      // log end offset
	activeSize    int64      // of the last segment, up to end; set in a view only
	highWatermark int64
	firstUnstable int64      // noOffset if there is none
	recoveryPoint int64      // everything below has been flushed
	cleaned       int64      // everything below has been compacted; 0 if nothing was
	removed       Compaction // changed under writeLock; see log_purge.go
	removedInFile Compaction // what the purge checkpoint says; changed under writeLock
	epochs        checkpoint.EpochCache
	ended         error // why the log can no longer be used; nil while it can
}

// deletedFiles are renamed files of deleted segments that wait for
// file.delete.delay.ms.
type deletedFiles struct {
	due   int64 // ms
	names []string
}

// Partition returns the partition whose log this is.
func (l *Log) Partition() TopicPartition { return l.partition }

// TopicID returns the id of the topic; zero if partition.metadata is missing.
func (l *Log) TopicID() wire.UUID { return l.topicID }

// Dir returns the directory of the log.
func (l *Log) Dir() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dir
}

// LogDir returns the entry of log.dirs that contains the log.
func (l *Log) LogDir() string { return vfs.Dir(l.Dir()) }

// Config returns the configs in force.
func (l *Log) Config() LogConfig { return *l.config.Load() }

// SetConfig replaces the configs. Appends in progress finish with the old ones.
func (l *Log) SetConfig(cfg LogConfig) {
	if l.quota != nil {
		cfg = cfg.inMemory()
	}
	l.config.Store(l.codecs.shared(cfg))
	l.queueTick()
}

// OnMove registers f, which is called when the log start offset moves, or the log is truncated or becomes unusable.
// Retention can cause that at any time. f must not block, and may only read the log.
func (l *Log) OnMove(f func()) { l.moved.Store(&f) }

func (l *Log) notifyMoved() {
	if f := l.moved.Load(); f != nil {
		(*f)()
	}
}

// LogStartOffset returns the offset of the first record that can be read.
func (l *Log) LogStartOffset() int64 { start, _, _, _ := l.Offsets(); return start }

// LogEndOffset returns the offset that the next record will get.
func (l *Log) LogEndOffset() int64 { _, _, _, end := l.Offsets(); return end }

// HighWatermark returns the offset below which all in-sync replicas have everything.
func (l *Log) HighWatermark() int64 { _, _, hw, _ := l.Offsets(); return hw }

// LastStableOffset returns the offset below which every transaction is decided. It is at most the high watermark. A
// read_committed consumer gets the records below it.
func (l *Log) LastStableOffset() int64 { _, stable, _, _ := l.Offsets(); return stable }

// Readable returns how many of the bytes appended since the log was opened are visible under bound. A delayed fetch
// waits for this number to grow.
func (l *Log) Readable(bound Bound) int64 {
	l.ensureOpen()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.readable(bound)
}

func (l *Log) readable(bound Bound) int64 {
	switch bound {
	case BoundStable:
		return l.producers.stableBytes()
	case BoundHighWatermark:
		return l.producers.visible
	}
	return l.producers.written
}

// Offsets returns a consistent snapshot of the log's four offsets.
func (l *Log) Offsets() (logStart, lastStable, highWatermark, logEnd int64) {
	l.ensureOpen()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.start, l.lastStable(), l.highWatermark, l.end
}

func (p *published) lastStable() int64 {
	if p.firstUnstable != noOffset && p.firstUnstable < p.highWatermark {
		return p.firstUnstable
	}
	return p.highWatermark
}

// SetHighWatermark raises the high watermark to offset, at most to the log end. It ignores a smaller offset. It reports
// whether the high watermark or the last stable offset changed.
func (l *Log) SetHighWatermark(offset int64) (moved bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := l.unopened.Load(); s != nil {
		s.watermark = max(s.watermark, offset)
	}
	return l.setHighWatermark(offset)
}

func (l *Log) setHighWatermark(offset int64) bool {
	offset = min(max(offset, l.start, l.highWatermark), l.end)
	stable := l.lastStable()
	moved := offset != l.highWatermark
	l.highWatermark = offset
	l.producers.highWatermark(offset)
	l.noteUnstable()
	return moved || stable != l.lastStable()
}

// noteUnstable publishes the first unstable offset. mu is held.
func (l *Log) noteUnstable() {
	l.firstUnstable = l.producers.firstUnstable()
	if l.firstUnstable != noOffset {
		l.firstUnstable = max(l.firstUnstable, l.start)
	}
}

// RecoveryPoint returns the offset below which everything has been flushed.
func (l *Log) RecoveryPoint() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.recoveryPoint
}

// LatestEpoch returns the newest leader epoch in the log; -1 if there is none.
func (l *Log) LatestEpoch() int32 {
	l.ensureOpen()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.epochs.Latest()
}

// EpochForOffset returns the leader epoch of the record at offset; -1 unknown.
func (l *Log) EpochForOffset(offset int64) int32 {
	l.ensureOpen()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.epochs.At(offset)
}

// EndOffsetForEpoch returns the result of OffsetForLeaderEpoch; see checkpoint.EpochCache.EndOf.
func (l *Log) EndOffsetForEpoch(epoch int32) EpochEnd {
	l.ensureOpen()
	l.mu.Lock()
	defer l.mu.Unlock()
	epoch, end := l.epochs.EndOf(epoch, l.end)
	return EpochEnd{Epoch: epoch, EndOffset: end}
}

// Epochs returns the leader epochs and their start offsets.
func (l *Log) Epochs() []checkpoint.EpochEntry {
	l.ensureOpen()
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.epochs.Entries)
}

// ActiveProducers lists the producers that the log knows, by id.
func (l *Log) ActiveProducers() []ActiveProducer {
	l.ensureOpen()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.producers.producers()
}

// Size returns the bytes of all batches that are stored.
func (l *Log) Size() int64 {
	if s := l.unopened.Load(); s != nil {
		if found, err := s.summarize(); err == nil {
			return found.size
		}
		l.ensureOpen() // opening reports the error
	}
	var n int64
	for _, s := range l.view().segments {
		n += s.size.Load()
	}
	return n
}

// Segments returns the base offsets of the segments.
func (l *Log) Segments() []int64 {
	l.ensureOpen()
	segments := l.view().segments
	bases := make([]int64, len(segments))
	for i, s := range segments {
		bases[i] = s.base
	}
	return bases
}

// view returns a copy of the published state.
func (l *Log) view() published {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.viewLocked()
}

// viewLocked is view for a caller that holds mu.
func (l *Log) viewLocked() published {
	p := l.published
	if len(p.segments) > 0 {
		p.activeSize = p.active().size.Load()
	}
	return p
}

// active returns the segment that is written.
func (p *published) active() *segment { return p.segments[len(p.segments)-1] }

// find returns the index of the segment that would hold offset.
func (p *published) find(offset int64) int {
	i := sort.Search(len(p.segments), func(i int) bool { return p.segments[i].base > offset })
	return max(i-1, 0)
}

// usable returns why the log cannot be used, or nil.
func (l *Log) usable() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.ended
}

// write runs f under writeLock, unless the log is unusable.
func (l *Log) write(f func() error) error {
	l.writeLock.acquire()
	start, end := l.start, l.end // they change only under writeLock
	defer func() {
		moved := l.start != start || l.end < end
		l.writeLock.release()
		l.queueTick()
		if moved {
			l.notifyMoved()
		}
	}()
	if err := l.usable(); err != nil {
		return err
	}
	return f()
}

// exclusive runs f under flushLock and writeLock. Use it to change data that is already written.
func (l *Log) exclusive(f func() error) error {
	l.flushLock.acquire()
	defer l.flushLock.release()
	return l.write(f)
}

// fail makes the log unusable after a disk error. The content of the disk is unknown, so nothing is written until the
// log is reopened and recovered. The whole log dir goes offline, as in Kafka. With too many open files the disk is
// fine: then only this log goes offline, because its files are half changed.
func (l *Log) fail(op string, err error) error {
	e := storageError(op+" of "+l.partition.String()+" in "+l.Dir(), err)
	switch first := l.finish(e); {
	case first && vfs.IsOutOfFiles(err):
		l.partitionLogger().Error("the partition is offline until the next start: "+vfs.Lack(err), "op", op, "err", err)
	case first:
		l.partitionLogger().Error("disk error, the log is given up", "op", op, "err", err)
		if l.failed != nil {
			l.failed(l.LogDir(), err)
		}
	}
	return e
}

// finish makes the log unusable for a reason. Only the first reason is kept; finish reports whether this is it.
func (l *Log) finish(reason error) bool {
	l.mu.Lock()
	first := l.ended == nil
	if first {
		l.ended = reason
	}
	l.mu.Unlock()
	if first {
		l.notifyMoved()
	}
	return first
}

// publish makes a truncation or roll visible in one step: the segments, the log end, the size of the active segment and
// the offsets that depend on them.
func (l *Log) publish(segments []*segment, end, activeSize int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.segments, l.end = segments, end
	l.active().size.Store(activeSize)
	l.highWatermark = min(l.highWatermark, end)
	l.noteUnstable()
}

// millis returns t as a Kafka timestamp.
func millis(t time.Time) int64 { return t.UnixMilli() }

// addMillis returns the time that is ms after now, or math.MaxInt64 on overflow. Configs use that number for "never".
func addMillis(now, ms int64) int64 {
	if ms > 0 && now > math.MaxInt64-ms {
		return math.MaxInt64
	}
	return now + ms
}

// partitionLogger returns a logger that names the partition. It is made for each line, because most logs write none.
func (l *Log) partitionLogger() *slog.Logger { return l.logger.With("partition", l.partition.String()) }
