package storage

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// After a clean shutdown the checkpoint files hold each log's start and end, and most logs of a broker stay unused for
// hours. So startup opens no log. ensureOpen opens the files on first use. These operations work on an unopened log:
//
//	reading the name, topic id and configs
//	reading the offsets for the checkpoint files
//	setting a leader epoch or a high watermark, which ensureOpen applies later
//	Size, and checking whether retention or compaction is needed, from a directory listing
//
// A log that cannot be opened returns an error on every use, and logs it once. If the disk is at fault, the log dir
// goes offline, as it would have at startup.

// lazyOpen holds what an unopened log needs to open its files later.
type lazyOpen struct {
	open func(LogOptions, time.Time) (*Log, error)
	opts LogOptions
	at   time.Time // the time of startup, from which producer expiry counts

	// Updates that arrived before the log was opened.
	epoch     int32 // the latest leader epoch, or NoEpoch; guarded by writeLock
	watermark int64 // guarded by Log.mu

	found atomic.Pointer[dirSummary]
}

// unopenedLog returns a log that opens its files on first use. The options must have a topic id, and the recovery point
// must be the log end.
func unopenedLog(opts LogOptions, watermark, cleaned int64, now time.Time, open func(LogOptions, time.Time) (*Log, error)) *Log {
	l := newLog(opts)
	l.topicID = opts.TopicID
	l.start = opts.LogStartOffset
	l.end = opts.RecoveryPoint
	l.recoveryPoint = opts.RecoveryPoint
	l.cleaned = cleaned
	l.highWatermark = min(max(watermark, l.start), l.end)
	l.unopened.Store(&lazyOpen{open: open, opts: opts, at: now, epoch: checkpoint.NoEpoch, watermark: watermark})
	return l
}

// ensureOpen opens the log's files if they are not open yet. If that fails, the log becomes unusable. The caller must
// hold no lock.
func (l *Log) ensureOpen() {
	if l.unopened.Load() == nil {
		return
	}
	l.writeLock.acquire()
	defer l.writeLock.release()
	s := l.unopened.Load()
	if s == nil || l.usable() != nil {
		return
	}
	s.opts.Config = l.Config()
	opened, err := s.openNow()
	for end := time.Now().Add(openTimeout); vfs.IsOutOfFiles(err) && time.Now().Before(end); opened, err = s.openNow() {
		l.space.refused(l.LogDir(), "opening of "+l.partition.String(), 0, err)
		time.Sleep(openBackoff)
	}
	if err == nil && s.opts.Clean && opened.end != s.opts.RecoveryPoint {
		l.partitionLogger().Warn("the log does not end where it did when it was closed",
			"end", opened.end, "was", s.opts.RecoveryPoint)
	}
	if err != nil {
		l.partitionLogger().Error("the log cannot be opened; its partition is offline until the next start", "dir", l.Dir(), "err", err)
		l.finish(storageError("the log of "+l.partition.String()+" in "+l.Dir()+" cannot be opened", err))
		if l.failed != nil && !isLogError(err) {
			l.failed(l.LogDir(), err)
		}
		return
	}
	l.adoptOpened(opened, s)
	l.queueTick()
}

// With too many open files, ensureOpen retries for a while, because its callers cannot.
const (
	openTimeout = 30 * time.Second
	openBackoff = 100 * time.Millisecond
)

// adoptOpened copies the state of a freshly opened log into l. The caller holds writeLock.
func (l *Log) adoptOpened(opened *Log, s *lazyOpen) {
	for _, segment := range opened.segments {
		segment.config = &l.config
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	opened.cleaned = l.cleaned
	if opened.cleaned > opened.end {
		opened.cleaned = 0 // the offset dates from before a truncation
	}
	opened.ended = l.ended // the log dir may have failed meanwhile
	l.published = opened.published
	l.producers = opened.producers
	l.unsyncedSnapshots = opened.unsyncedSnapshots
	l.rollJitter = opened.rollJitter
	l.lastFlush = opened.lastFlush
	l.unsyncedID = opened.unsyncedID
	l.topicIDPending.Store(opened.topicIDPending.Load())
	if l.epochs.Assign(s.epoch, l.end) || opened.epochsFile.outdated() {
		l.epochsFile.outdate()
	}
	if s.epoch != checkpoint.NoEpoch { // as in AssignEpochStart
		l.removed = l.removed.upTo(l.end)
	}
	l.epochsFile.optional.Store(opened.epochsFile.optional.Load())
	l.setHighWatermark(s.watermark)
	l.unopened.Store(nil)
}

// isLogError reports whether a failure to open a log concerns only that log. Any other error is the disk's, and affects
// all logs on it.
func isLogError(err error) bool {
	var refused *Error
	return errors.Is(err, vfs.ErrNotExist) || isExhausted(err) || errors.Is(err, errBadBatch) || errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, &refused)
}

// finishUnopened makes an unopened log unusable without touching its files. It returns false if the log is open.
func (l *Log) finishUnopened(reason error) bool {
	if l.unopened.Load() == nil {
		return false
	}
	l.writeLock.acquire()
	defer l.writeLock.release()
	if l.unopened.Load() == nil {
		return false
	}
	l.finish(reason)
	return true
}

// dirSummary is what a directory listing shows of an unopened log. It does not change until the log is opened.
type dirSummary struct {
	segments int
	size     int64
	second   int64 // where the second segment begins
	oldest   int64 // largest timestamp of the first segment; noTimestamp if it has none
}

func (s *lazyOpen) summarize() (*dirSummary, error) {
	if found := s.found.Load(); found != nil {
		return found, nil
	}
	infos, err := s.opts.FS.List(s.opts.Dir)
	if err != nil {
		return nil, err
	}
	found := &dirSummary{oldest: noTimestamp}
	for _, info := range infos { // by name, and so by offset
		base, suffix, ok := parseFileName(info.Name)
		if !ok || suffix != logSuffix {
			continue
		}
		found.size += info.Size
		found.segments++
		switch found.segments {
		case 1:
			times, err := openColumn(&place{fs: s.opts.FS, dir: s.opts.Dir, base: base}, &timeFormat)
			if err != nil && !errors.Is(err, errCorruptIndex) {
				return nil, err
			}
			if times.len() > 0 {
				found.oldest = times.last.Timestamp
			}
		case 2:
			found.second = base
		}
	}
	s.found.Store(found)
	return found, nil
}

// mayNeedCleanup reports whether retention or compaction might have work in the log. It does not open the log.
func (l *Log) mayNeedCleanup(now time.Time) bool {
	s := l.unopened.Load()
	if s == nil {
		return true
	}
	f, err := s.summarize()
	if err != nil {
		return true // opening the log reports the error
	}
	cfg := l.config.Load()
	switch {
	case f.size == 0:
		return f.segments != 1
	case cfg.CleanupCompact && f.segments > 1, f.segments > 1 && f.second <= s.opts.LogStartOffset:
		return true
	case !cfg.CleanupDelete:
		return false
	}
	return (cfg.RetentionBytes >= 0 && f.size > cfg.RetentionBytes) ||
		(cfg.RetentionMs >= 0 && (f.oldest < 0 || millis(now)-f.oldest > cfg.RetentionMs))
}

// openNow opens the log as startup would have.
func (s *lazyOpen) openNow() (*Log, error) {
	if _, err := s.opts.FS.Stat(s.opts.Dir); err != nil { // else OpenLog would create an empty log
		return nil, fmt.Errorf("its directory was there at the start: %w", err)
	}
	return s.open(s.opts, s.at)
}
