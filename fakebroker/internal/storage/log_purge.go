package storage

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/record"
)

// To purge is to remove a tombstone or a transaction marker. After that, the log no longer shows that a key was deleted
// or how a transaction ended. A replica that has the older records and fetches the rest later would keep them for ever.
// So a log remembers how far it may have been purged, and the leader makes such a replica start over (package
// replica/machine).
//
// A follower cannot know what was in the offset gaps that it fetches, so it treats each gap as a purge. The
// reason for a gap may be any record or marker below the leader's high watermark. So Reached may be after its log end.
//
// The file is in the log's directory, and exists only after compaction. Apache Kafka ignores it. It is durable before
// the log has the gap.
//
//	0         the version
//	1         one entry
//	57 120    purged below 57, compacted below 120
const purgeCheckpointFile = "purged-offset-checkpoint"

// Compaction says how far a log was compacted, on this broker or on the leaders that it fetched from.
type Compaction struct {
	Purged  int64 // tombstones and markers may be missing below this offset
	Reached int64 // below this offset, records may have been removed because of records or markers below it
}

func (c Compaction) upTo(end int64) Compaction {
	return Compaction{Purged: min(c.Purged, end), Reached: min(c.Reached, end)}
}

// within is upTo for a log that lacks the end of what it was fetching. Its gaps still depend on that part.
func (c Compaction) within(start, end int64) Compaction {
	if start == end || c.Reached == math.MaxInt64 { // it has no gap, or the file is damaged
		return c.upTo(end)
	}
	return Compaction{Purged: min(c.Purged, end), Reached: c.Reached}
}

// Compaction returns how far the log is compacted. Both offsets were committed at some time.
func (l *Log) Compaction() Compaction {
	l.ensureOpen()
	return l.lockedCompaction()
}

func (l *Log) lockedCompaction() Compaction {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cleaned > l.removed.Reached { // by Apache Kafka, or by a release without the file
		return Compaction{Purged: l.cleaned, Reached: l.cleaned}
	}
	return l.removed
}

// A PurgeGuard is called before compaction removes tombstones or markers below an offset. It returns the lowest log end
// offset of the active followers, or math.MaxInt64. Nothing from that offset on is purged. It is called without a lock
// of the log.
type PurgeGuard func(below int64) (needed int64)

// SetPurgeGuard replaces the guard. A log without one purges whatever has expired.
func (l *Log) SetPurgeGuard(g PurgeGuard) { l.purgeGuard.Store(&g) }

func (l *Log) neededFrom(purging int64) int64 {
	if g := l.purgeGuard.Load(); g != nil {
		return (*g)(purging)
	}
	return math.MaxInt64
}

// recordCompaction records how far a pass has compacted, before the result becomes visible. The purge guard is called
// last. So a follower that arrives in between is either seen by the guard, or sees the new offset.
func (l *Log) recordCompaction(c Compaction) error {
	err := l.write(func() error {
		old := l.lockedCompaction()
		next := Compaction{Purged: max(c.Purged, old.Purged), Reached: max(c.Reached, old.Reached)}
		return l.noteCompaction(next, next)
	})
	if err == nil && c.Purged > 0 && l.neededFrom(c.Purged) < c.Purged {
		return errHalted
	}
	return err
}

// noteGaps updates the purge checkpoint for batches that are about to be written. While a follower fetches gaps, the
// file holds the leader's high watermark, so it is rewritten only when that moves. The caller holds writeLock.
func (l *Log) noteGaps(headers []record.BatchHeader, by appender) error {
	gap, next := int64(0), l.end
	if by.origin == fromLeader {
		for i := range headers {
			h := &headers[i]
			if int64(h.Count) <= int64(h.LastOffsetDelta) {
				gap = h.NextOffset()
			} else if h.BaseOffset > next {
				gap = h.BaseOffset
			}
			next = h.NextOffset()
		}
	}
	if gap == 0 {
		if l.removed == l.removedInFile {
			return nil
		}
		return l.noteCompaction(l.removed, l.removed) // the file is ahead, or the log was truncated
	}
	ahead := l.removedInFile.Purged
	if ahead < gap || ahead > by.leaderHigh {
		ahead = max(gap, by.leaderHigh)
	}
	reached := max(gap, by.leaderHigh, l.removed.Reached)
	return l.noteCompaction(Compaction{gap, reached}, Compaction{ahead, reached})
}

// noteCompaction stores c, and writes inFile to the purge checkpoint if it has changed. The caller holds writeLock.
func (l *Log) noteCompaction(c, inFile Compaction) error {
	if inFile != l.removedInFile {
		text := fmt.Appendf(nil, "%d\n1\n%d %d\n", checkpoint.Version, inFile.Purged, inFile.Reached)
		if err := vfs.WriteFileAtomic(l.fs, vfs.Join(l.dir, purgeCheckpointFile), text, true); err != nil {
			return err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.removed, l.removedInFile = c, inFile
	return nil
}

// forgetCompactionFrom lowers the compacted offsets to a new log end. The next append corrects the file. The caller
// holds writeLock.
func (l *Log) forgetCompactionFrom(end int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.removed = l.removed.upTo(end)
}

// readCompaction reads the purge checkpoint, if there is one. If it is damaged, the whole log counts as purged.
func (l *Log) readCompaction(infos []vfs.Info) error {
	if !slices.ContainsFunc(infos, func(info vfs.Info) bool { return info.Name == purgeCheckpointFile }) {
		return nil
	}
	b, err := vfs.ReadFile(l.fs, vfs.Join(l.dir, purgeCheckpointFile))
	if err != nil {
		return err
	}
	purged, reached, err := checkpoint.ParsePurged(b)
	l.removedInFile = Compaction{purged, reached}
	if err != nil {
		l.logger.Warn("checkpoint is unreadable; followers that are behind will copy the partition again",
			"dir", l.dir, "file", purgeCheckpointFile, "err", err)
		l.removedInFile = Compaction{math.MaxInt64, math.MaxInt64}
	}
	return nil
}

// heldTooLong is how long a follower may delay the removal of expired tombstones before the log warns.
const heldTooLong = time.Hour

// noteHeld warns if consecutive passes keep expired tombstones and markers for a follower. The caller holds cleanLock.
func (l *Log) noteHeld(held int, needed int64, now time.Time) {
	switch {
	case held == 0:
		l.heldSince = time.Time{}
	case l.heldSince.IsZero():
		l.heldSince = now
	case now.Sub(l.heldSince) >= heldTooLong:
		l.partitionLogger().Warn("compaction keeps expired tombstones and markers for a follower that does not catch up; "+
			"repair that broker, stop it, or reassign the partition",
			"followerOffset", needed, "batches", held, "since", l.heldSince)
		l.heldSince = now
	}
}
