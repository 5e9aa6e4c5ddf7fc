package storage

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/record"
)

// segment is one file of record batches, with its indexes. Only the last segment of a log, the active one, grows.
//
// Readers use base, log, size and the index. The other fields belong to the holder of the log's writeLock. size is the
// number of visible bytes: it is set together with the log end offset, after the write.
type segment struct {
	place
	log  *handle
	size atomic.Int64
	idx  atomic.Pointer[segmentIndex] // loaded on first use

	config *atomic.Pointer[LogConfig] // for indexes that are rebuilt

	created    int64 // ms; rolling counts from here if there are no timestamps
	firstTime  int64 // largest timestamp of the first batch, see rollingBase
	knowsFirst bool
	sinceIndex int   // bytes since the last index entry
	torn       bool  // a failed append has left bytes after size
	reserved   bool  // the file is longer than size: preallocate.go
	next       int64 // offset after the last batch, cached while the log is opened; 0 if unknown

	needsSync atomic.Bool // the indexes changed since the last sync, and no append will cause another flush
}

// place locates the files of a segment.
type place struct {
	fs    vfs.FS
	dir   string
	base  int64 // no record has a smaller offset
	cache *indexCache
}

// file returns the path of the segment's file with a suffix.
func (p place) file(suffix string) string { return segmentFile(p.dir, p.base, suffix) }

// files returns the paths of the segment's .log and indexes, in the order of deletion. suffix is appended to each.
func (p place) files(suffix string) (paths []string) {
	for _, kind := range segmentSuffixes {
		paths = append(paths, p.file(kind+suffix))
	}
	return paths
}

// place returns the location of the segment that begins at base.
func (l *Log) place(base int64) place {
	return place{fs: l.fs, dir: l.dir, base: base, cache: l.codecs.indexes}
}

// createSegment creates an empty segment. Its .log exists at once. Its index files appear with the first batch, or in
// memory with the first flush.
func (l *Log) createSegment(base int64, now time.Time) (*segment, error) {
	s, err := openSegment(l, base, logSuffix, vfs.Create|vfs.Truncated, now) // a crash may have left something
	if err != nil {
		return nil, err
	}
	s.idx.Store(newSegmentIndex(s.place))
	if err := s.reserve(l.config.Load().preallocated()); err != nil {
		s.log.release()
		return nil, err
	}
	return s, nil
}

// openSegment opens the file with a segment's batches, whose name ends with suffix. It reads nothing yet.
func openSegment(l *Log, base int64, suffix string, flag vfs.Flag, now time.Time) (*segment, error) {
	at := l.place(base)
	f, err := at.fs.Open(at.file(suffix), flag)
	if err != nil {
		return nil, err
	}
	s := &segment{place: at, log: newHandle(f), config: &l.config, created: now.UnixMilli()}
	s.size.Store(f.Size())
	return s, nil
}

// index returns the indexes, and opens their files on first use. It rebuilds a missing or corrupt index from the log.
// Concurrent callers may both load them; the first result wins.
func (s *segment) index() (*segmentIndex, error) {
	if x := s.idx.Load(); x != nil {
		return x, nil
	}
	x, err := openSegmentIndex(s.place, s.size.Load())
	if err == nil && x.offsets.len() > 0 && !s.matchesOffsetEntry(x.offsets.last) {
		err = errCorruptIndex
	}
	if errors.Is(err, errCorruptIndex) {
		x, err = s.rebuildIndex()
	}
	if err != nil {
		return nil, err
	}
	s.idx.CompareAndSwap(nil, x)
	return s.idx.Load(), nil
}

// holdIndex loads the indexes into memory, for reads that continue after the files are removed.
func (s *segment) holdIndex() error {
	x, err := s.index()
	if err == nil {
		err = x.loadAll()
	}
	if errors.Is(err, errCorruptIndex) {
		x, err = s.rebuildIndex()
		if err == nil {
			s.idx.Store(x)
		}
	}
	return err
}

// rebuildIndex builds the offset index and the time index from the batches. The transaction index needs more than one
// segment: see Log.verifiedTxns.
func (s *segment) rebuildIndex() (*segmentIndex, error) {
	x := newSegmentIndex(s.place)
	x.unverified.Store(true)
	x.damaged.Store(true)
	interval := s.config.Load().IndexIntervalBytes
	c := s.cursorAt(0)
	defer c.release()
	since := 0
	if err := c.each(func(h *record.BatchHeader) { x.addBatch(h, c.pos, &since, interval) }); err != nil {
		return nil, err
	}
	x.complete()
	return x, nil
}

// append writes whole batches in one write. It returns the new size and does not publish it: see Log.publishAppend.
// After an error the file is truncated, at the latest before the next append. Until then, size hides the extra bytes
// from readers.
func (s *segment) append(p []byte, headers []record.BatchHeader, interval int32) (size int64, err error) {
	x, err := s.index()
	if err != nil {
		return 0, err
	}
	if err := s.trim(); err != nil {
		return 0, err
	}
	pos := s.size.Load()
	if _, err := s.log.file.Append(p); err != nil {
		s.torn = true
		_ = s.trim()
		return 0, err
	}
	if pos == 0 {
		s.createIndexFiles()
	}
	for i := range headers {
		h := &headers[i]
		s.note(x, h, pos, interval)
		pos += int64(h.Size())
	}
	return pos, nil
}

// createIndexFiles creates empty index files for a segment on disk, because Apache Kafka's tools expect them. The first
// flush writes their entries and reports any error.
func (s *segment) createIndexFiles() {
	if _, inMemory := vfs.AsSlicer(s.log.file); inMemory {
		return
	}
	for _, suffix := range []string{offsetFormat.suffix, timeFormat.suffix} {
		if f, err := s.fs.Open(s.file(suffix), vfs.Create); err == nil {
			_ = f.Close()
		}
	}
}

// trim truncates the bytes that a failed append has left.
func (s *segment) trim() error {
	if !s.torn {
		return nil
	}
	return s.releaseUnused()
}

// note brings the indexes up to date for a batch at pos.
func (s *segment) note(x *segmentIndex, h *record.BatchHeader, pos int64, interval int32) {
	if pos == 0 {
		s.firstTime, s.knowsFirst = h.MaxTimestamp, true
	}
	x.addBatch(h, pos, &s.sinceIndex, interval)
}

// position returns where the first batch begins whose last offset is at or
// above offset, and its header; io.EOF when there is none before end.
func (s *segment) position(offset, end int64, h *record.BatchHeader) (int64, error) {
	x, err := s.index()
	if err != nil {
		return 0, err
	}
	e, err := x.floorOffset(offset - s.base)
	if err != nil {
		return 0, err
	}
	c, fits := s.scanFrom(x, e, 0, end)
	pos, err := c.find(offset, h)
	c.release()
	if fits && errors.Is(err, errBadBatch) {
		// The entry points to bytes that only looked like a batch, so scan from the start.
		c = newCursor(s.log.file, 0, end)
		pos, err = c.find(offset, h)
		c.release()
	}
	return pos, err
}

// nextOffset returns the offset after the last batch, or base if the segment is empty.
func (s *segment) nextOffset() (int64, error) {
	if s.next > 0 {
		return s.next, nil
	}
	x, err := s.index()
	if err != nil {
		return 0, err
	}
	offsets, _, _ := x.columns()
	c := s.cursorAt(int64(offsets.last.Position))
	defer c.release()
	next := s.base
	if err := c.each(func(h *record.BatchHeader) { next = h.NextOffset() }); err != nil {
		return 0, fmt.Errorf("%s: %w", s.file(logSuffix), err)
	}
	return next, nil
}

// truncateTo removes the batches that reach offset.
func (s *segment) truncateTo(offset int64, now time.Time) error {
	x, err := s.index()
	if err != nil {
		return err
	}
	var h record.BatchHeader
	pos, err := s.position(offset, s.size.Load(), &h)
	if err == io.EOF {
		return nil // nothing at or after offset
	}
	if err != nil {
		return err
	}
	if err := x.truncate(h.BaseOffset); err != nil {
		return err
	}
	if err := s.log.file.Truncate(pos); err != nil {
		return err
	}
	s.size.Store(pos)
	s.sinceIndex, s.reserved = 0, false
	if pos == 0 {
		s.created, s.knowsFirst = now.UnixMilli(), false
	}
	return s.rescanMaxTimestamp(x)
}

// rescanMaxTimestamp updates the largest timestamp from the batches after the last index entry.
func (s *segment) rescanMaxTimestamp(x *segmentIndex) error {
	offsets, _, _ := x.columns()
	c, _ := s.scanFrom(x, offsets.last, 0, s.size.Load())
	defer c.release()
	return c.each(func(h *record.BatchHeader) {
		x.mu.Lock()
		defer x.mu.Unlock()
		if h.MaxTimestamp > x.maxTimestamp {
			x.maxTimestamp, x.maxOffset = h.MaxTimestamp, h.LastOffset()
		}
	})
}

// largestTimestamp returns the segment's age for retention: the largest record timestamp, or the file's modification
// time if the records have none.
func (s *segment) largestTimestamp() (int64, error) {
	x, err := s.index()
	if err != nil {
		return 0, err
	}
	if ts, _ := x.largest(); ts >= 0 {
		return ts, nil
	}
	info, err := s.fs.Stat(s.file(logSuffix))
	if errors.Is(err, vfs.ErrNotExist) {
		return 0, errVanished
	}
	if err != nil {
		return 0, err
	}
	return info.ModTime.UnixMilli(), nil
}

// rollingBase returns the time from which segment.ms counts: the largest
// timestamp of the first batch, if it has one.
func (s *segment) rollingBase() (int64, bool) {
	if !s.knowsFirst && s.size.Load() > 0 {
		if h, err := s.headerAt(0); err == nil {
			s.firstTime, s.knowsFirst = h.MaxTimestamp, true
		}
	}
	return s.firstTime, s.knowsFirst && s.firstTime >= 0
}

// sync makes the .log and the indexes durable. An index that was never loaded has not changed.
func (s *segment) sync() error {
	late := s.needsSync.Swap(false)
	x := s.idx.Load()
	err := s.log.file.Sync()
	if err == nil && x != nil {
		err = x.save(true)
	}
	if err != nil && late {
		s.needsSync.Store(true)
	}
	return err
}

// spillEntries is about how many index entries the active segment keeps in memory. By default they cover 4 MiB of log.
const spillEntries = 1024

// spills reports whether the indexes have so many entries in memory that they should be saved before the next flush.
func (s *segment) spills() bool {
	x := s.idx.Load()
	return x != nil && x.inMemory() >= spillEntries
}
