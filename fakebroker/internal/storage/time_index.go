package storage

import (
	"encoding/binary"
	"fmt"
)

// An entry of the time index (.timeindex) says that no record of the segment up to its offset has a later timestamp.
//
//	entry, 12 bytes, big endian
//	+---------------+----------------------+
//	| timestamp (8) | relative offset (4)  |
//	+---------------+----------------------+
//	 largest so far   last offset of the batch that has it
//
// Timestamps and offsets are strictly ascending. The last entry of a rolled segment has its largest timestamp, which
// retention uses.

// TimeEntry is one entry of a time index.
type TimeEntry struct {
	Timestamp      int64
	RelativeOffset int32
}

func (e TimeEntry) timestamp() int64 { return e.Timestamp }
func (e TimeEntry) offset() int64    { return int64(e.RelativeOffset) }

const timeEntrySize = 12

var timeFormat = entryFormat[TimeEntry]{suffix: timeIndexSuffix, size: timeEntrySize, put: AppendTimeIndex, get: timeEntry}

func timeEntry(b []byte) TimeEntry {
	return TimeEntry{Timestamp: int64(binary.BigEndian.Uint64(b)), RelativeOffset: int32(binary.BigEndian.Uint32(b[8:]))}
}

// AppendTimeIndex appends entries in the file's form.
func AppendTimeIndex(dst []byte, entries []TimeEntry) []byte {
	for _, e := range entries {
		dst = binary.BigEndian.AppendUint64(dst, uint64(e.Timestamp))
		dst = binary.BigEndian.AppendUint32(dst, uint32(e.RelativeOffset))
	}
	return dst
}

// ParseTimeIndex reads a time index. An entry that does not rise is an error;
// those before it are returned, too. Zeros at the end, left by Kafka's
// allocation, are dropped.
func ParseTimeIndex(b []byte) ([]TimeEntry, error) {
	if len(b)%timeEntrySize != 0 {
		return nil, fmt.Errorf("%w: %d bytes are no multiple of %d", errCorruptIndex, len(b), timeEntrySize)
	}
	b = trimZeros(b, timeEntrySize)
	entries := make([]TimeEntry, 0, len(b)/timeEntrySize)
	last := TimeEntry{Timestamp: noTimestamp, RelativeOffset: -1}
	for at := 0; at < len(b); at += timeEntrySize {
		e := timeEntry(b[at:])
		if e.Timestamp <= last.Timestamp || e.RelativeOffset <= last.RelativeOffset {
			return entries, fmt.Errorf("%w: entry %d (timestamp %d, relative offset %d) after (%d, %d)",
				errCorruptIndex, at/timeEntrySize, e.Timestamp, e.RelativeOffset, last.Timestamp, last.RelativeOffset)
		}
		entries, last = append(entries, e), e
	}
	return entries, nil
}
