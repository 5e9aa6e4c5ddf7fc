package storage

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/record"
)

// segmentIndex holds the three indexes of a segment. The log's writer adds entries, and any goroutine may look them up.
// Entries are saved on flush, roll and close, and when many have accumulated (segment.spills). An append saves none,
// because recovery rebuilds the indexes of unflushed segments anyway.
type segmentIndex struct {
	in place

	mu      sync.Mutex // guards the columns; never held during I/O
	offsets column[OffsetEntry]
	times   column[TimeEntry]
	txns    column[TxnEntry]

	// The largest timestamp so far, and the last offset of its batch. They may be newer than the last time index entry.
	maxTimestamp int64
	maxOffset    int64

	unverified atomic.Bool // txns was read from a file, and is not compared with the log yet
	fromFile   int         // number of entries of txns that came from the file
	damaged    atomic.Bool // the files do not match the log and must be rewritten
}

// newSegmentIndex returns an empty index. Saving it overwrites existing files.
func newSegmentIndex(in place) *segmentIndex {
	return &segmentIndex{
		in: in, maxTimestamp: noTimestamp, maxOffset: in.base,
		offsets: column[OffsetEntry]{form: &offsetFormat, filed: -1},
		times:   column[TimeEntry]{form: &timeFormat, filed: -1},
		txns:    column[TxnEntry]{form: &txnFormat, filed: -1},
	}
}

// addBatch indexes the batch at pos. *sinceIndex counts the bytes since the last entry, across calls.
func (x *segmentIndex) addBatch(h *record.BatchHeader, pos int64, sinceIndex *int, interval int32) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if h.MaxTimestamp > x.maxTimestamp {
		x.maxTimestamp, x.maxOffset = h.MaxTimestamp, h.LastOffset()
	}
	if *sinceIndex > int(interval) {
		x.offsets.add(OffsetEntry{RelativeOffset: int32(h.LastOffset() - x.in.base), Position: int32(pos)})
		x.addTime()
		*sinceIndex = 0
	}
	*sinceIndex += h.Size()
}

// addTime adds a time index entry if the largest timestamp has grown. The caller holds mu.
func (x *segmentIndex) addTime() {
	last := TimeEntry{Timestamp: noTimestamp, RelativeOffset: -1}
	if x.times.len() > 0 {
		last = x.times.last
	}
	e := TimeEntry{Timestamp: x.maxTimestamp, RelativeOffset: int32(x.maxOffset - x.in.base)}
	if e.Timestamp > last.Timestamp && e.RelativeOffset > last.RelativeOffset {
		x.times.add(e)
	}
}

// complete adds the final time index entry, when no more batches will follow.
func (x *segmentIndex) complete() {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.addTime()
}

func (x *segmentIndex) addTxn(e TxnEntry) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.txns.add(e)
}

// columns returns immutable copies of the three indexes.
func (x *segmentIndex) columns() (column[OffsetEntry], column[TimeEntry], column[TxnEntry]) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.offsets, x.times, x.txns
}

// floorOffset returns the last entry at or below the relative offset; the zero
// entry, which is the beginning of the log, if there is none. A scan for the
// offset begins there.
func (x *segmentIndex) floorOffset(relative int64) (OffsetEntry, error) {
	offsets, _, _ := x.columns()
	e, _, err := floorEntry(&offsets, &x.in, OffsetEntry.offset, relative)
	return e, x.tolerateCorrupt(err)
}

// floorPosition returns the last entry whose position is not above pos; the
// zero entry if there is none.
func (x *segmentIndex) floorPosition(pos int64) (OffsetEntry, error) {
	offsets, _, _ := x.columns()
	e, _, err := floorEntry(&offsets, &x.in, OffsetEntry.position, pos)
	return e, x.tolerateCorrupt(err)
}

// floorTimestamp returns the last entry that is not younger than ts; false if
// there is none. A search for ts begins at its offset.
func (x *segmentIndex) floorTimestamp(ts int64) (TimeEntry, bool, error) {
	_, times, _ := x.columns()
	e, ok, err := floorEntry(&times, &x.in, TimeEntry.timestamp, ts)
	return e, ok, x.tolerateCorrupt(err)
}

// tolerateCorrupt marks the index as damaged if err is an errCorruptIndex, and then returns nil. Lookups scan the log
// until the files are rewritten.
func (x *segmentIndex) tolerateCorrupt(err error) error {
	if errors.Is(err, errCorruptIndex) {
		x.damaged.Store(true)
		return nil
	}
	return err
}

// aborted appends the aborted transactions that overlap [from, to). complete is true if later segments cannot hold
// more.
func (x *segmentIndex) aborted(dst []AbortedTxn, from, to int64) (_ []AbortedTxn, complete bool, err error) {
	_, _, txns := x.columns()
	if txns.len() == 0 {
		return dst, false, nil
	}
	err = eachEntry(&txns, &x.in, TxnEntry.marker, from-1, func(e TxnEntry) bool {
		if e.FirstOffset < to {
			dst = append(dst, AbortedTxn{ProducerID: e.ProducerID, FirstOffset: e.FirstOffset})
		}
		complete = e.LastStableOffset >= to
		return !complete
	})
	return dst, complete, err
}

// verifyTxns replaces the aborted transactions below end with txns, which were found in the log. It reports whether
// they differed.
func (x *segmentIndex) verifyTxns(txns []TxnEntry, end int64) (changed bool, err error) {
	for {
		_, _, c := x.columns()
		have, err := allEntries(&c, &x.in)
		known := min(x.fromFile, len(have))
		if errors.Is(err, errCorruptIndex) {
			have = c.tail
			known = 0
			err = nil
		}
		if err != nil {
			return false, err
		}
		x.mu.Lock()
		if x.txns.len() != c.len() {
			x.mu.Unlock()
			continue // a transaction was aborted meanwhile
		}
		defer x.mu.Unlock()
		defer x.unverified.Store(false)
		for known < len(have) && have[known].LastOffset < end { // entries added since startup are correct, but txns covers those below end
			known++
		}
		if slices.Equal(have[:known], txns) {
			return false, nil
		}
		x.replaceTxns(append(slices.Clip(txns), have[known:]...))
		x.damaged.Store(true)
		return true, nil
	}
}

// lacksTxns reports whether the transaction index file is invalid and has not been rebuilt from the log yet.
func (x *segmentIndex) lacksTxns() bool {
	_, _, txns := x.columns()
	return x.unverified.Load() && (txns.filed < 0 || txns.hasExcess)
}

// replaceTxns replaces the aborted transactions, and the next save rewrites the file. The caller holds mu, or is the
// only user of the index.
func (x *segmentIndex) replaceTxns(txns []TxnEntry) {
	x.txns = column[TxnEntry]{form: &txnFormat, filed: -1, tail: txns}
	if n := len(txns); n > 0 {
		x.txns.last = txns[n-1]
	}
}

// truncate drops the entries at or after offset. It must not run concurrently with an add or a save.
func (x *segmentIndex) truncate(offset int64) error {
	relative := offset - x.in.base
	offsets, times, txns := x.columns()
	err := errors.Join(
		truncateColumn(&offsets, &x.in, OffsetEntry.offset, relative-1),
		truncateColumn(&times, &x.in, TimeEntry.offset, relative-1),
		truncateColumn(&txns, &x.in, TxnEntry.marker, offset-1))
	x.mu.Lock()
	defer x.mu.Unlock()
	x.offsets = offsets
	x.times = times
	x.txns = txns
	x.fromFile = min(x.fromFile, txns.len())
	x.resetMaxTimestamp()
	return err
}

// forgetTimes drops the time entries after the last entry of the offset index. Recovery scans those batches again, and
// a torn write may look like an entry.
func (x *segmentIndex) forgetTimes() error {
	offsets, times, _ := x.columns()
	last := int64(-1)
	if offsets.len() > 0 {
		last = offsets.last.offset()
	}
	err := truncateColumn(&times, &x.in, TimeEntry.offset, last)
	x.mu.Lock()
	defer x.mu.Unlock()
	x.times = times
	x.resetMaxTimestamp()
	return err
}

// resetMaxTimestamp takes the largest timestamp from the time index. The caller holds mu, or is the only user of the
// index.
func (x *segmentIndex) resetMaxTimestamp() {
	x.maxTimestamp, x.maxOffset = noTimestamp, x.in.base
	if x.times.len() > 0 {
		x.maxTimestamp, x.maxOffset = x.times.last.Timestamp, x.in.base+int64(x.times.last.RelativeOffset)
	}
}

// full reports whether another entry would make an index file larger than maxBytes.
func (x *segmentIndex) full(maxBytes int32) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.offsets.len() >= int(maxBytes)/offsetEntrySize || x.times.len() >= int(maxBytes)/timeEntrySize-1
}

// inMemory counts the entries that take up memory.
func (x *segmentIndex) inMemory() int {
	x.mu.Lock()
	defer x.mu.Unlock()
	return max(len(x.offsets.tail), len(x.times.tail), len(x.txns.tail))
}

func (x *segmentIndex) largest() (timestamp, offset int64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.maxTimestamp, x.maxOffset
}

// loadAll reads the entries that are only in the files into memory.
func (x *segmentIndex) loadAll() error {
	offsets, times, txns := x.columns()
	err := errors.Join(loadAllEntries(&offsets, &x.in), loadAllEntries(&times, &x.in), loadAllEntries(&txns, &x.in))
	if err != nil {
		return err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.offsets = offsets
	x.times = times
	x.txns = txns
	return nil
}

// openSegmentIndex opens the index files of a segment and reads their last
// entries. A missing or corrupt offset or time index is an errCorruptIndex: the
// caller rebuilds all three.
func openSegmentIndex(in place, logSize int64) (x *segmentIndex, err error) {
	x = newSegmentIndex(in)
	x.offsets, err = openColumn(&in, &offsetFormat)
	if err != nil {
		return nil, err
	}
	if last := x.offsets.last; int64(last.Position) >= max(logSize, 1) || last.Position < 0 || last.RelativeOffset < 0 {
		return nil, fmt.Errorf("%w: last entry (relative offset %d, position %d) in a log of %d bytes",
			errCorruptIndex, last.RelativeOffset, last.Position, logSize)
	}
	x.times, err = openColumn(&in, &timeFormat)
	if err != nil {
		return nil, err
	}
	if (logSize > 0 && x.times.last == (TimeEntry{})) || x.times.last.RelativeOffset < 0 {
		return nil, fmt.Errorf("%w: no timestamps", errCorruptIndex) // or the records have no timestamps
	}
	x.resetMaxTimestamp()
	return x, x.openTxns()
}

// openTxns counts the entries of the transaction index file. They are read on first use: see Log.verifiedTxns.
func (x *segmentIndex) openTxns() error {
	txns, err := openColumn(&x.in, &txnFormat)
	switch {
	case errors.Is(err, vfs.ErrNotExist):
		x.txns.filed = 0
		return nil
	case errors.Is(err, errCorruptIndex):
		x.unverified.Store(true) // verification rewrites the file
		return nil
	case err != nil:
		return err
	}
	x.txns, x.fromFile = txns, txns.len()
	x.unverified.Store(txns.len() > 0 || txns.hasExcess)
	return nil
}

// loadSegmentIndex reads the index files of a segment into memory, each up to
// the first entry that contradicts those before it or the log. If the offset or
// the time index has none, it is an errCorruptIndex.
func loadSegmentIndex(in place, logSize int64) (*segmentIndex, error) {
	x := newSegmentIndex(in)
	err := errors.Join(
		loadColumn(&x.offsets, &in, func(b []byte) ([]OffsetEntry, error) { return ParseOffsetIndex(b, logSize) }),
		loadColumn(&x.times, &in, ParseTimeIndex))
	if err == nil && logSize > 0 && x.times.last == (TimeEntry{}) {
		err = fmt.Errorf("%w: no timestamps", errCorruptIndex)
	}
	if err != nil {
		return nil, err
	}
	err = loadColumn(&x.txns, &in, func(b []byte) ([]TxnEntry, error) { return ParseTxnIndex(b, in.base) })
	if err != nil && !errors.Is(err, vfs.ErrNotExist) {
		return nil, err
	}
	x.unverified.Store(err == nil)
	x.fromFile = x.txns.len()
	x.resetMaxTimestamp()
	return x, nil
}

// save brings the index files up to date, syncs them if durable is set, and frees the saved entries. The caller holds
// the log's flushLock.
func (x *segmentIndex) save(durable bool) error { return x.saveAs("", durable) }

// saveAs is like save, but appends suffix to the file names.
func (x *segmentIndex) saveAs(suffix string, durable bool) error {
	offsets, times, txns := x.columns()
	offsets, err := saveColumn(offsets, &x.in, suffix, durable)
	if err == nil {
		times, err = saveColumn(times, &x.in, suffix, durable)
	}
	hasTxns := err == nil && txns.len() > 0
	if hasTxns && txns.filed < 0 && suffix == "" {
		txns, err = replaceColumn(txns, &x.in, durable)
	} else if hasTxns {
		txns, err = saveColumn(txns, &x.in, suffix, durable)
	} else if err == nil && (txns.filed != 0 || txns.hasExcess) {
		err = removeFiles(x.in.fs, x.in.file(txnIndexSuffix)+suffix)
		if err == nil {
			txns.filed, txns.hasExcess = 0, false
		}
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	markSaved(&x.offsets, offsets)
	markSaved(&x.times, times)
	markSaved(&x.txns, txns)
	return x.tolerateCorrupt(err)
}
