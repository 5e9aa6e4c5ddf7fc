package storage

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// After a clean stop the checkpoint files say where each log begins and ends, and most logs of a broker are not used for hours.
// So a start opens none of them. A log is asleep until somebody needs its files:
//
//	asleep                                      awake
//	names, topic id, configs            ──►     everything else
//	the offsets for the checkpoint files
//	a new leader epoch, high watermark          wake opens the files, as the start would have done, and
//	retention, compaction, size: survey         makes up for what the log was told meanwhile
//
// A log that cannot be opened says so whenever it is used, and once in the broker's log. If the disk is at fault, its log dir
// has failed, as it would have at the start.

// sleep is what a log that is asleep needs to wake up.
type sleep struct {
	open func(LogOptions, time.Time) (*Log, error)
	opts LogOptions
	at   time.Time // of the start: expiry counts from then

	// What it was told meanwhile.
	epoch     int32 // the last leader's, NoEpoch if there was none; of whoever holds the writing slot
	watermark int64 // guarded by Log.mu

	found atomic.Pointer[survey]
}

// sleepingLog returns a log that will be opened when it is needed. The options must have a topic id, and the recovery point must
// be the log end.
func sleepingLog(opts LogOptions, watermark, cleaned int64, now time.Time, open func(LogOptions, time.Time) (*Log, error)) *Log {
	l := newLog(opts)
	l.topicID = opts.TopicID
	l.start, l.end, l.recoveryPoint, l.cleaned = opts.LogStartOffset, opts.RecoveryPoint, opts.RecoveryPoint, cleaned
	l.highWatermark = min(max(watermark, l.start), l.end)
	l.asleep.Store(&sleep{open: open, opts: opts, at: now, epoch: checkpoint.NoEpoch, watermark: watermark})
	return l
}

// wake opens the log if that has not been done yet. The caller holds no slot. If it fails, the log has ended.
func (l *Log) wake() {
	if l.asleep.Load() == nil {
		return
	}
	l.writing <- struct{}{}
	defer func() { <-l.writing }()
	s := l.asleep.Load()
	if s == nil || l.usable() != nil {
		return
	}
	s.opts.Config = l.Config()
	opened, err := s.openAgain()
	for end := time.Now().Add(wakePatience); vfs.IsOutOfFiles(err) && time.Now().Before(end); opened, err = s.openAgain() {
		l.space.refused(l.LogDir(), "opening of "+l.partition.String(), 0, err)
		time.Sleep(wakePause)
	}
	if err == nil && s.opts.Clean && opened.end != s.opts.RecoveryPoint {
		l.logger.Warn("the log does not end where it did when it was closed", "partition", l.partition.String(),
			"end", opened.end, "was", s.opts.RecoveryPoint)
	}
	if err != nil {
		l.logger.Error("the log cannot be opened; its partition is offline until the next start", "partition", l.partition.String(), "dir", l.Dir(), "err", err)
		l.finish(&Error{Code: errcode.KafkaStorageError, Message: "the log of " + l.partition.String() + " in " + l.Dir() + " cannot be opened", Err: err})
		if l.failed != nil && !ofTheLog(err) {
			l.failed(l.LogDir(), err)
		}
		return
	}
	l.awaken(opened, s)
	l.stir()
}

// With too many open files, wake tries again for a while: its callers cannot.
const (
	wakePatience = 30 * time.Second
	wakePause    = 100 * time.Millisecond
)

// awaken takes over the state of a log that was opened for this one. The writing slot is held.
func (l *Log) awaken(opened *Log, s *sleep) {
	for _, segment := range opened.segments {
		segment.config = &l.config
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	opened.cleaned = l.cleaned
	if opened.cleaned > opened.end {
		opened.cleaned = 0 // from before the log was cut
	}
	opened.ended = l.ended // the log dir may have failed meanwhile
	l.published, l.producers, l.unsyncedSnapshots = opened.published, opened.producers, opened.unsyncedSnapshots
	l.rollJitter, l.lastFlush, l.unsyncedID = opened.rollJitter, opened.lastFlush, opened.unsyncedID
	l.owesID.Store(opened.owesID.Load())
	if l.epochs.Assign(s.epoch, l.end) || opened.epochsFile.outdated() {
		l.epochsFile.outdate()
	}
	l.epochsFile.evident.Store(opened.epochsFile.evident.Load())
	l.setHighWatermark(s.watermark)
	l.asleep.Store(nil)
}

// ofTheLog tells whether a log alone is at fault when it cannot be opened. Otherwise it is the disk, with all logs on it.
func ofTheLog(err error) bool {
	var refused *Error
	return errors.Is(err, vfs.ErrNotExist) || lacksRoom(err) || errors.Is(err, errBadBatch) || errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, &refused)
}

// dismiss ends a log that is asleep and has to stay so, for the reason given; false if it is awake. Its files are as the last
// stop has left them.
func (l *Log) dismiss(reason error) bool {
	if l.asleep.Load() == nil {
		return false
	}
	l.writing <- struct{}{}
	defer func() { <-l.writing }()
	if l.asleep.Load() == nil {
		return false
	}
	l.finish(reason)
	return true
}

// survey is what the folder of a log says without being opened. It does not change while the log is asleep.
type survey struct {
	segments int
	size     int64
	second   int64 // where the second segment begins
	oldest   int64 // largest timestamp of the first segment; noTimestamp if it has none
}

func (s *sleep) survey() (*survey, error) {
	if found := s.found.Load(); found != nil {
		return found, nil
	}
	infos, err := s.opts.FS.List(s.opts.Dir)
	if err != nil {
		return nil, err
	}
	found := &survey{oldest: noTimestamp}
	for _, info := range infos { // by name, and so by offset
		base, suffix, ok := parseFileName(info.Name)
		if !ok || suffix != logSuffix {
			continue
		}
		found.size += info.Size
		switch found.segments++; found.segments {
		case 1:
			times, err := openColumn(&place{fs: s.opts.FS, dir: s.opts.Dir, base: base}, &timeForm)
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

// stirs tells whether retention or compaction might find something to do in a log that is asleep.
func (l *Log) stirs(now time.Time) bool {
	s := l.asleep.Load()
	if s == nil {
		return true
	}
	f, err := s.survey()
	if err != nil {
		return true // opening it will say why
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
	return cfg.RetentionBytes >= 0 && f.size > cfg.RetentionBytes ||
		cfg.RetentionMs >= 0 && (f.oldest < 0 || millis(now)-f.oldest > cfg.RetentionMs)
}

// openAgain opens the log as the start would have done.
func (s *sleep) openAgain() (*Log, error) {
	if _, err := s.opts.FS.Stat(s.opts.Dir); err != nil { // else it would begin anew
		return nil, fmt.Errorf("its folder was there at the start: %w", err)
	}
	return s.open(s.opts, s.at)
}
