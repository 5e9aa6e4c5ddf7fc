package storage

import (
	"cmp"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
)

// dirtyRange describes the part of a log that compaction has not cleaned yet.
type dirtyRange struct {
	from  int64 // first dirty offset: everything below has been compacted
	upTo  int64 // base offset of the first segment that must not be compacted
	stop  int64 // first offset that must not be compacted; below upTo only for Manager.Reclaim
	clean int64 // bytes of the segments below from
	dirty int64 // bytes of the segments between from and upTo
	// overdue is true if a dirty record is older than max.compaction.lag.ms.
	overdue bool
}

func (d dirtyRange) ratio() float64 {
	if d.dirty == 0 {
		return 0
	}
	return float64(d.dirty) / float64(d.clean+d.dirty)
}

// due reports whether the log cleaner should compact the log.
func (d dirtyRange) due(cfg *LogConfig) bool {
	return d.ratio() > cfg.MinCleanableDirtyRatio || (d.overdue && d.dirty > 0)
}

// measureDirty finds the range that can be compacted. It excludes the active segment, segments that reach the last
// stable offset, and segments with a record younger than min.compaction.lag.ms.
func (l *Log) measureDirty(now time.Time) (dirtyRange, error) {
	l.ensureOpen()
	cfg, p := l.config.Load(), l.view()
	if p.ended != nil {
		return dirtyRange{}, p.ended
	}
	d := dirtyRange{from: p.firstDirty()}
	stay := min(p.find(p.lastStable()), len(p.segments)-1)
	for i, s := range p.segments[:stay] {
		if p.segmentEnd(i) <= d.from {
			d.clean += s.size.Load()
			continue
		}
		if cfg.MinCompactionLagMs > 0 {
			youngest, err := s.largestTimestamp()
			if err != nil {
				return d, err
			}
			if youngest > millis(now)-cfg.MinCompactionLagMs {
				stay = i
				break
			}
		}
		d.dirty += s.size.Load()
	}
	d.upTo = p.segments[stay].base
	d.stop = d.upTo

	var err error
	d.overdue, err = p.overdue(d.from, cfg.MaxCompactionLagMs, now)
	return d, err
}

// overdue reports whether a closed segment from firstDirty on begins with a record that is older than maxLagMs. As in
// Kafka, that includes the segments that cannot be compacted yet.
func (p *published) overdue(firstDirty, maxLagMs int64, now time.Time) (bool, error) {
	if maxLagMs == math.MaxInt64 {
		return false, nil
	}
	for i, s := range p.segments[:len(p.segments)-1] {
		if p.segmentEnd(i) <= firstDirty {
			continue
		}
		first, err := s.firstTimestamp()
		if err != nil {
			return false, err
		}
		if first > 0 && first < millis(now)-maxLagMs {
			return true, nil
		}
	}
	return false, nil
}

func (p *published) firstDirty() int64 {
	if p.cleaned < p.start || p.cleaned > p.end {
		return p.start // records were deleted or truncated since the last pass
	}
	return p.cleaned
}

// firstTimestamp returns the largest timestamp of the first batch. rollingBase caches the same value, but only the
// writer may call that.
func (s *segment) firstTimestamp() (int64, error) {
	if s.size.Load() == 0 {
		return noTimestamp, nil
	}
	if !s.log.acquire() {
		return 0, errVanished
	}
	defer s.log.release()
	h, err := s.headerAt(0)
	return h.MaxTimestamp, err
}

// segmentSize has the sizes that limit how many segments compaction merges into one.
type segmentSize struct {
	base, next            int64 // offsets
	bytes, offsets, times int64 // sizes of the log and of the two indexes
}

// countMergeable returns how many of the first segments are compacted into one. The result fits the segment limits even
// if no record is removed.
func countMergeable(segments []segmentSize, cfg *LogConfig) int {
	sum := segments[0]
	for n, s := range segments[1:] {
		sum.bytes += s.bytes
		sum.offsets += s.offsets
		sum.times += s.times
		tooLarge := sum.bytes > cfg.segmentLimit() || max(sum.offsets, sum.times) > int64(cfg.SegmentIndexBytes)
		if tooLarge || (s.bytes > 0 && !fitsRelative(sum.base, s.next-1)) {
			return n + 1
		}
	}
	return len(segments)
}

// segmentSizes returns the sizes of the segments that begin below an offset. The last of segments only marks the end.
func segmentSizes(segments []*segment, below int64) ([]segmentSize, error) {
	var weights []segmentSize
	for i, s := range segments[:len(segments)-1] {
		if s.base >= below {
			break
		}
		w := segmentSize{base: s.base, next: segments[i+1].base, bytes: s.size.Load()}
		for kind, size := range map[string]*int64{indexSuffix: &w.offsets, timeIndexSuffix: &w.times} {
			info, err := s.fs.Stat(s.file(kind))
			if err != nil && !errors.Is(err, vfs.ErrNotExist) {
				return nil, err
			}
			*size = info.Size
		}
		weights = append(weights, w)
	}
	return weights, nil
}

// abortedBelow returns the aborted transactions that begin below upTo, sorted by first offset. It verifies the
// transaction indexes against the log first: a wrong entry would make compaction delete committed records.
func (l *Log) abortedBelow(p *published, upTo int64) ([]TxnEntry, error) {
	var found []TxnEntry
	for i, s := range p.segments {
		if s.idx.Load() == nil {
			info, err := s.fs.Stat(s.file(txnIndexSuffix))
			if errors.Is(err, vfs.ErrNotExist) || (err == nil && info.Size == 0) {
				continue
			}
		}
		x, err := l.verifiedTxns(p, i)
		if err != nil {
			return nil, err
		}
		_, _, txns := x.columns()
		entries, err := allEntries(&txns, &x.in)
		if err != nil {
			return nil, err
		}
		for _, e := range entries {
			if e.FirstOffset < upTo {
				found = append(found, e)
			}
		}
		if n := len(entries); n > 0 && entries[n-1].LastStableOffset >= upTo {
			break
		}
	}
	slices.SortFunc(found, func(a, b TxnEntry) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) })
	return found, nil
}
