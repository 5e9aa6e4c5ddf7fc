package aside

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"strings"
)

// MaxText is the default of offset.metadata.max.bytes.
const MaxText = 4096

const (
	prefix    = "aside1="
	marked    = prefix + "!" // see List.Transactional
	withRuns  = "aside2="    // see List.Runs
	maxOffset = 1 << 60      // so that no sum overflows
	crcBytes  = 4

	// maxEntries bounds the memory of a list of version 2. Version 1 cannot have as many.
	maxEntries = 1 << 16

	// The entry with List.Breaker has the sum of breakerMark and that count as its hash.
	breakerMark = 0xE71D << 16
	maxBreaker  = 1<<16 - 1
)

// The lowest bits of an entry.
const (
	hasHash  = 1 << iota
	hasCount // of attempts, or in version 2 of further entries
	flagBits = iota
)

// Text returns the metadata to commit with the offset Start, in at most room bytes. If the entries do not fit, the list
// ends at the first one that is left out, and whole is false.
func (l *List) Text(room int) (text string, whole bool) {
	if l != nil {
		l = l.From(l.Start) // a sorted copy
	}
	if l == nil {
		return "", true
	}

	start := prefix
	if l.Transactional {
		start = marked
	} else if l.Runs {
		start = withRuns
	}
	forEntries := base64.RawStdEncoding.DecodedLen(room-len(start)) - len(l.header()) - crcBytes
	var entries []byte
	previous, whole := l.Start, true
	for i := 0; i < len(l.Entries); {
		e, further := l.Entries[i], l.runAfter(i)
		longer := e.append(entries, previous, further)
		if len(longer) > forEntries || i+further >= maxEntries {
			l.End, whole = e.Offset, false
			l.Waiting = min(max(l.Waiting-int64(len(l.Entries)-i), 0), l.End-l.Start)
			break
		}
		entries, previous = longer, e.Offset+int64(further)
		i += 1 + further
	}
	if l.End == l.Start || forEntries < 0 {
		return "", false
	}

	if l.Breaker > 0 {
		count := Entry{Offset: l.End, Keyed: true, Hash: breakerMark + uint32(min(l.Breaker, maxBreaker))}
		if longer := count.append(entries, previous, 0); len(longer) <= forEntries {
			entries = longer
		}
	}

	b := append(l.header(), entries...)
	b = binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b))
	return start + base64.RawStdEncoding.EncodeToString(b), whole
}

// runAfter returns how many entries version 2 writes together with the one at an index.
func (l *List) runAfter(i int) (n int) {
	for first := l.Entries[i].Offset; l.Runs && i+n+1 < len(l.Entries); n++ {
		if l.Entries[i+n+1] != (Entry{Offset: first + int64(n) + 1}) {
			break
		}
	}
	return n
}

func (l *List) header() []byte {
	b := binary.BigEndian.AppendUint32(nil, l.Log)
	for _, n := range []int64{l.Start, l.End - l.Start, int64(l.Epoch) + 1, l.Waiting} {
		b = binary.AppendUvarint(b, uint64(n))
	}
	return b
}

func (e Entry) append(b []byte, previous int64, further int) []byte {
	head := uint64(e.Offset-previous) << flagBits
	var rest []byte
	if e.Keyed {
		head |= hasHash
		rest = binary.BigEndian.AppendUint32(rest, e.Hash)
	}
	if count := e.Attempts + further; count > 0 { // a list has only one of the two
		head |= hasCount
		rest = binary.AppendUvarint(rest, uint64(count))
	}
	return append(binary.AppendUvarint(b, head), rest...)
}

// IsList reports whether the metadata of an offset is meant as a list.
func IsList(metadata string) bool {
	return strings.HasPrefix(metadata, prefix) || strings.HasPrefix(metadata, withRuns)
}

// IsTransactional reports whether the metadata of an offset is meant as a list with List.Transactional.
func IsTransactional(metadata string) bool { return strings.HasPrefix(metadata, marked) }

var errDamaged = errors.New("the list is damaged or cut off")

// Parse reads the metadata of a committed offset. Both results are nil if that is no list. An error says why a list must
// be ignored. The caller still has to compare Log.
func Parse(offset int64, metadata string) (*List, error) {
	if !IsList(metadata) {
		return nil, nil
	}
	encoded, transactional := strings.CutPrefix(metadata, marked)
	if !transactional {
		encoded = metadata[len(prefix):]
	}
	b, err := base64.RawStdEncoding.DecodeString(encoded)
	n := len(b) - crcBytes
	if err != nil || n < 0 || crc32.ChecksumIEEE(b[:n]) != binary.BigEndian.Uint32(b[n:]) {
		return nil, errDamaged
	}

	r := reader{rest: b[:n]}
	l := r.list(strings.HasPrefix(metadata, withRuns))
	l.Transactional = transactional
	switch {
	case r.failed:
		return nil, errDamaged
	case l.Start != offset:
		return nil, fmt.Errorf("the list was written for offset %d, and the group's offset is %d", l.Start, offset)
	}
	return l.From(offset), nil
}

// reader returns zeros once it has failed.
type reader struct {
	rest   []byte
	failed bool
}

func (r *reader) list(runs bool) *List {
	l := &List{Log: r.fixed(), Runs: runs}
	l.Start = r.number(maxOffset)
	l.End = l.Start + r.number(maxOffset)
	l.Epoch = int32(r.number(math.MaxInt32) - 1)
	l.Waiting = r.number(maxOffset)

	for at := l.Start; len(r.rest) > 0; {
		head := r.number((l.End-at)<<flagBits | hasHash | hasCount)
		at += head >> flagBits
		e := Entry{Offset: at, Keyed: head&hasHash != 0}
		if e.Keyed {
			e.Hash = r.fixed()
		}
		if at == l.End && e.Hash&^maxBreaker == breakerMark {
			l.Breaker = int(e.Hash - breakerMark)
		}
		var further int64
		switch {
		case head&hasCount == 0:
		case runs:
			further = r.number(max(min(l.End-at, int64(maxEntries-len(l.Entries))), 0))
		default:
			e.Attempts = int(r.number(math.MaxInt32))
		}
		l.Entries = append(l.Entries, e)
		for range further {
			at++
			l.Entries = append(l.Entries, Entry{Offset: at})
		}
	}
	return l
}

func (r *reader) number(most int64) int64 {
	v, size := binary.Uvarint(r.rest)
	if size <= 0 || v > uint64(most) {
		*r = reader{failed: true}
		return 0
	}
	r.rest = r.rest[size:]
	return int64(v)
}

func (r *reader) fixed() uint32 {
	if len(r.rest) < 4 {
		*r = reader{failed: true}
		return 0
	}
	v := binary.BigEndian.Uint32(r.rest)
	r.rest = r.rest[4:]
	return v
}
