package storage

import (
	"context"
	"errors"
	"io"
	"math"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/record"
)

// CleanerConfig holds the broker configs of compaction, which the comments name.
type CleanerConfig struct {
	Threads           int     // log.cleaner.threads: how many logs are compacted at a time; 0 with log.cleaner.enable=false
	DedupeBufferBytes int64   // log.cleaner.dedupe.buffer.size: of all threads together, 24 bytes for a key
	LoadFactor        float64 // log.cleaner.io.buffer.load.factor: how full that gets
	IOBufferBytes     int     // log.cleaner.io.buffer.size: of all threads together
	MaxBytesPerSecond float64 // log.cleaner.io.max.bytes.per.second: read and written, of all threads together
	BackoffMs         int64   // log.cleaner.backoff.ms: how often logs are looked at
}

// DefaultCleanerConfig returns the defaults of Apache Kafka 4.4.
func DefaultCleanerConfig() CleanerConfig {
	return CleanerConfig{Threads: 1, DedupeBufferBytes: 128 << 20, LoadFactor: 0.9, IOBufferBytes: 512 << 10,
		MaxBytesPerSecond: math.MaxFloat64, BackoffMs: 15_000}
}

// errHalted says that a pass gave way to somebody who changes what has been written.
var errHalted = errors.New("storage: compaction was interrupted")

// Compact keeps, of all records with the same key, the last one; see sweeper for the exact rules. It works on all segments
// but the active one, up to the last stable offset, whatever min.cleanable.dirty.ratio says. Appends, reads and retention go on
// meanwhile. A log whose cleanup.policy is not compact is refused: its records may have no keys.
func (l *Log) Compact(ctx context.Context, c CleanerConfig, now time.Time) error {
	c.Threads = 1
	for {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		more, err := l.clean(ctx, c, nil, now)
		if err != nil && !errors.Is(err, errHalted) || err == nil && !more {
			return err
		}
	}
}

// clean is one pass. It takes as many keys as fit into the buffer; more says that there are others.
func (l *Log) clean(ctx context.Context, c CleanerConfig, t *throttle, now time.Time) (more bool, err error) {
	l.wake()
	l.cleaning <- struct{}{}
	defer func() { <-l.cleaning }()
	if !l.config.Load().CleanupCompact {
		return false, refuse(errcode.PolicyViolation, "%s cannot be compacted: its cleanup.policy does not contain compact", l.partition)
	}
	if err := l.exclusive(l.finishSwap); err != nil {
		return false, err
	}
	d, err := l.dirt(now)
	if err != nil {
		return false, l.cleanFailed(err)
	}
	p := newPass(ctx, l, d, c, t, now)
	// What makes older records superfluous has to survive a power cut before they go: younger records, markers, sequences.
	if err := l.Flush(now); err != nil {
		return false, err
	}
	if err := p.run(); err != nil {
		return false, l.cleanFailed(err)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cleaned = p.mapped
	return p.mapped < d.upTo, nil
}

// cleanFailed decides what an error of compaction means: see readFailed. That somebody else was quicker is none.
func (l *Log) cleanFailed(err error) error {
	switch ended := l.usable(); {
	case ended != nil:
		return ended
	case errors.Is(err, errVanished):
		return errHalted // retention took a segment
	case errors.Is(err, errHalted), errors.Is(err, errStopped):
		return err
	case vfs.IsFull(err):
		return l.failWrite("compaction", 0, err)
	case errors.Is(err, errCorruptIndex):
		err = &Error{Code: errcode.CorruptMessage, Message: "compaction of " + l.partition.String(), Err: err}
	default:
		err = l.readFailed("compaction", err)
	}
	if !l.spoilt.Swap(true) {
		l.logger.Warn("log cannot be compacted", "partition", l.partition.String(), "err", err)
	}
	return err
}

// alone is exclusive, but compaction stops too: for changes of segments that it may be reading.
func (l *Log) alone(f func() error) error {
	l.halts.Add(1)
	l.cleaning <- struct{}{}
	l.halts.Add(-1)
	defer func() { <-l.cleaning }()
	return l.exclusive(f)
}

func (l *Log) liveProducers() map[int64]liveProducer {
	l.mu.Lock()
	defer l.mu.Unlock()
	live := make(map[int64]liveProducer, len(l.producers.entries))
	for id, e := range l.producers.entries {
		last, _ := e.last()
		live[id] = liveProducer{lastOffset: last.lastOff, epoch: e.epoch}
	}
	return live
}

// closeCompacted ends the transactions that are open in a producer snapshot although their markers were compacted away since.
// A marker goes only when nothing is left of its transaction, and nothing goes of an open one.
func (l *Log) closeCompacted(snapshot int64) error {
	if !l.config.Load().CleanupCompact {
		return nil
	}
	for _, t := range slices.Clone(l.producers.open) {
		t.first = max(t.first, l.segments[0].base)
		left, err := l.hasDataOf(t, snapshot)
		if err != nil {
			return err
		}
		if !left {
			l.mu.Lock()
			l.producers.close(t.producer)
			l.mu.Unlock()
		}
	}
	return nil
}

// hasDataOf looks for a batch of a transaction below an offset. That of an open one is the first that it looks at.
func (l *Log) hasDataOf(t txnSpan, below int64) (bool, error) {
	var h record.BatchHeader
	for _, s := range l.segments[l.find(t.first):] {
		pos, err := s.position(t.first, s.size.Load(), &h)
		c := newCursor(s.log.file, pos, s.size.Load())
		for ; err == nil && h.BaseOffset < below; err = c.peek(&h) {
			if h.ProducerID == t.producer && h.Transactional() && !h.Control() {
				c.release()
				return true, nil
			}
			c.skip(&h)
		}
		c.release()
		if err != io.EOF {
			return false, err
		}
	}
	return false, nil
}

// adoptCleaned takes what the last run has compacted, as cleaner-offset-checkpoint says. An offset behind the log end is from
// before the log was cut.
func (l *Log) adoptCleaned(offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if offset <= l.end {
		l.cleaned = offset
	}
}

// dirtyFrom notes that what comes at an offset from now on has not been compacted. The checkpoint must not say otherwise after
// a crash: a tombstone in a part that counts as compacted goes without the older records of its key. Without the file, which
// the next Tick writes again, all logs of the log dir count as dirty.
func (l *Log) dirtyFrom(offset int64) error {
	l.mu.Lock()
	less := offset < l.cleaned
	l.cleaned = min(l.cleaned, offset)
	l.mu.Unlock()
	if !less {
		return nil
	}
	if err := l.fs.Remove(vfs.Join(l.LogDir(), checkpoint.CleanerFile)); err != nil && !errors.Is(err, vfs.ErrNotExist) {
		return l.postpone("checkpoint", err)
	}
	return l.fs.SyncDir(l.LogDir())
}

// cleanedToCheck leaves out logs that were never compacted.
func (l *Log) cleanedToCheck() (int64, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.cleaned, l.cleaned > 0
}
