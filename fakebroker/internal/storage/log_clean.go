package storage

import (
	"context"
	"errors"
	"io"
	"math"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/throttle"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/record"
)

// CleanerConfig holds the broker configs of the log cleaner.
type CleanerConfig struct {
	Threads           int     // log.cleaner.threads: how many logs are compacted at a time; 0 with log.cleaner.enable=false
	DedupeBufferBytes int64   // log.cleaner.dedupe.buffer.size: of all threads together, 24 bytes for a key
	LoadFactor        float64 // log.cleaner.io.buffer.load.factor: how full the dedupe buffer may get
	IOBufferBytes     int     // log.cleaner.io.buffer.size: of all threads together
	MaxBytesPerSecond float64 // log.cleaner.io.max.bytes.per.second: read and written, of all threads together
	BackoffMs         int64   // log.cleaner.backoff.ms: how often the cleaner looks for dirty logs
}

// DefaultCleanerConfig returns the defaults of Apache Kafka 4.4.
func DefaultCleanerConfig() CleanerConfig {
	return CleanerConfig{Threads: 1, DedupeBufferBytes: 128 << 20, LoadFactor: 0.9, IOBufferBytes: 512 << 10,
		MaxBytesPerSecond: math.MaxFloat64, BackoffMs: 15_000}
}

// errHalted means that a compaction pass stopped in favour of another operation, such as a truncation.
var errHalted = errors.New("storage: compaction was interrupted")

// Compact keeps the last record of each key; batchFilter has the exact rules. It cleans all segments except the active
// one, up to the last stable offset, and ignores min.cleanable.dirty.ratio. Appends, reads and retention continue
// meanwhile. It fails unless cleanup.policy contains compact, because other logs may have records without keys.
func (l *Log) Compact(ctx context.Context, c CleanerConfig, now time.Time) error {
	c.Threads = 1
	for {
		if err := context.Cause(ctx); err != nil {
			return err
		}
		more, err := l.clean(ctx, c, nil, now)
		failed := err != nil && !errors.Is(err, errHalted)
		finished := err == nil && !more
		if failed || finished {
			return err
		}
	}
}

// clean runs one pass, over as many keys as fit into the dedupe buffer. more is true if dirty records remain.
func (l *Log) clean(ctx context.Context, c CleanerConfig, t *throttle.Cleaner,
	now time.Time) (more bool, err error) {
	l.ensureOpen()
	l.cleanLock.acquire()
	defer l.cleanLock.release()
	if !l.config.Load().CleanupCompact {
		return false, refuse(errcode.PolicyViolation, "%s cannot be compacted: its cleanup.policy does not contain compact", l.partition)
	}
	if err := l.exclusive(l.finishSwap); err != nil {
		return false, err
	}
	d, err := l.measureDirty(now)
	if err != nil {
		return false, l.cleanFailed(err)
	}
	return newPass(ctx, l, d, c, t, now).complete()
}

// complete runs the pass, and marks its range as clean. The caller holds cleanLock.
func (p *pass) complete() (more bool, err error) {
	l := p.log
	// Newer records, markers and sequences must be durable before the records that they supersede are removed.
	if err := l.Flush(p.at); err != nil {
		return false, err
	}
	if err := p.run(); err != nil {
		return false, l.cleanFailed(err)
	}
	l.cleanAgain = p.again
	if p.after < p.before { // markers may have lost their last records
		l.cleanAgain = p.now
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.cleaned = p.mapped
	return p.mapped < p.dirty.stop, nil
}

// cleanFailed classifies an error of compaction, as readFailed does. A pass that another operation interrupted has not
// failed.
func (l *Log) cleanFailed(err error) error {
	switch ended := l.usable(); {
	case ended != nil:
		return ended
	case errors.Is(err, errVanished):
		return errHalted // retention deleted a segment
	case errors.Is(err, errHalted), errors.Is(err, errStopped):
		return err
	case vfs.IsFull(err):
		return l.failWrite("compaction", err)
	case errors.Is(err, errCorruptIndex):
		err = &Error{Code: errcode.CorruptMessage, Message: "compaction of " + l.partition.String(), Err: err}
	default:
		err = l.readFailed("compaction", err)
	}
	if !l.uncleanable.Swap(true) {
		l.partitionLogger().Warn("log cannot be compacted", "err", err)
	}
	return err
}

// withAllLocks stops a running compaction and runs f under all three locks. Use it to change segments that compaction
// may be reading.
func (l *Log) withAllLocks(f func() error) error {
	l.halts.Add(1)
	l.cleanLock.acquire()
	l.halts.Add(-1)
	defer l.cleanLock.release()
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

// closeCompacted ends the transactions that a producer snapshot lists as open, but whose markers were compacted away
// since. Compaction removes a marker only after all records of its transaction, and removes no record of an open
// transaction. So a transaction without records is over.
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

// hasDataOf reports whether a transaction has a data batch below an offset. For an open transaction, the first batch
// examined is a match.
func (l *Log) hasDataOf(t txnSpan, below int64) (bool, error) {
	var h record.BatchHeader
	for _, s := range l.segments[l.find(t.first):] {
		pos, err := s.position(t.first, s.size.Load(), &h)
		c := s.cursorAt(pos)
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

// adoptCleaned sets the first dirty offset from cleaner-offset-checkpoint. It ignores an offset after the log end,
// which dates from before a truncation.
func (l *Log) adoptCleaned(offset int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if offset <= l.end {
		l.cleaned = offset
	}
}

// dirtyFrom marks the log as dirty from offset on. The cleaner checkpoint must not claim more after a crash: a
// tombstone in a part that counts as clean would be removed before the older records of its key. So dirtyFrom deletes
// the file, which the next Tick rewrites. Without the file, all logs of the log dir count as dirty.
func (l *Log) dirtyFrom(offset int64) error {
	l.mu.Lock()
	less := offset < l.cleaned
	l.cleaned = min(l.cleaned, offset)
	l.mu.Unlock()
	if !less {
		return nil
	}
	if err := removeFiles(l.fs, vfs.Join(l.LogDir(), checkpoint.CleanerFile)); err != nil {
		return l.postpone("checkpoint", err)
	}
	return l.fs.SyncDir(l.LogDir())
}

// cleanerEntry returns the log's entry of the cleaner checkpoint. A log that was never compacted has none.
func (l *Log) cleanerEntry() (int64, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.cleaned, l.cleaned > 0
}
