package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

// The offset index (.index) maps offsets to file positions, for some batches of a segment.
//
//	entry, 8 bytes, big endian
//	+----------------------+------------------+
//	| relative offset (4)  | position (4)     |
//	+----------------------+------------------+
//	 last offset of a batch  where that batch
//	 minus base offset       begins in the .log
//
// Both columns are strictly ascending. Apache Kafka preallocates the active segment's index and trims it on close, so
// zeros may follow after an unclean shutdown. This package writes only valid entries.

// OffsetEntry is one entry of an offset index.
type OffsetEntry struct {
	RelativeOffset int32
	Position       int32
}

func (e OffsetEntry) offset() int64   { return int64(e.RelativeOffset) }
func (e OffsetEntry) position() int64 { return int64(e.Position) }

const offsetEntrySize = 8

var offsetFormat = entryFormat[OffsetEntry]{suffix: indexSuffix, size: offsetEntrySize, put: AppendOffsetIndex, get: offsetEntry}

func offsetEntry(b []byte) OffsetEntry {
	return OffsetEntry{RelativeOffset: int32(binary.BigEndian.Uint32(b)), Position: int32(binary.BigEndian.Uint32(b[4:]))}
}

// errCorruptIndex marks an index that contradicts itself or its log and has
// to be rebuilt.
var errCorruptIndex = errors.New("storage: corrupt index")

// AppendOffsetIndex appends entries in the file's form.
func AppendOffsetIndex(dst []byte, entries []OffsetEntry) []byte {
	for _, e := range entries {
		dst = binary.BigEndian.AppendUint32(dst, uint32(e.RelativeOffset))
		dst = binary.BigEndian.AppendUint32(dst, uint32(e.Position))
	}
	return dst
}

// ParseOffsetIndex parses an offset index. logSize is the size of the segment's .log. An entry that points past it, or
// is not ascending, is an error; the entries before it are still returned. Trailing zeros from Kafka's preallocation
// are dropped.
func ParseOffsetIndex(b []byte, logSize int64) ([]OffsetEntry, error) {
	if len(b)%offsetEntrySize != 0 {
		return nil, fmt.Errorf("%w: %d bytes are no multiple of %d", errCorruptIndex, len(b), offsetEntrySize)
	}
	b = trimZeros(b, offsetEntrySize)
	entries := make([]OffsetEntry, 0, len(b)/offsetEntrySize)
	last := OffsetEntry{RelativeOffset: -1, Position: -1}
	for at := 0; at < len(b); at += offsetEntrySize {
		e := offsetEntry(b[at:])
		if e.RelativeOffset <= last.RelativeOffset || e.Position <= last.Position || int64(e.Position) >= logSize {
			return entries, fmt.Errorf("%w: entry %d (relative offset %d, position %d) after (%d, %d) in a log of %d bytes",
				errCorruptIndex, at/offsetEntrySize, e.RelativeOffset, e.Position, last.RelativeOffset, last.Position, logSize)
		}
		entries, last = append(entries, e), e
	}
	return entries, nil
}

// trimZeros removes trailing entries that are all zeros. It keeps a file's only entry, which is a real one.
func trimZeros(b []byte, size int) []byte {
	if len(b) == size {
		return b
	}
	end := len(bytes.TrimRight(b, "\x00"))
	return b[:(end+size-1)/size*size]
}

// fitsRelative reports whether offset fits into an index entry of a segment that begins at base.
func fitsRelative(base, offset int64) bool {
	return offset >= base && offset-base <= math.MaxInt32
}
