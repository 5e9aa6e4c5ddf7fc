// Package ledger decides which records Run may set aside, and builds and reads the lists of package aside. It has no
// goroutine, lock or clock.
//
// When waiting records keep a partition's buffer full, Run moves them out of it, and reads on. The committed offset stays
// at the first unfinished record, and its list lets the next owner skip the finished ones. When the memory or the list is
// full, the partition stops.
package ledger

import (
	"cmp"
	"errors"
	"slices"

	"github.com/ottla-kafka/ottla/wire/hash"
)

// A Record is an unfinished record, as a list needs it.
type Record struct {
	Offset int64
	Key    []byte // as Kafka has it, because the next owner may have other interceptors
}

// A group is the records that one entry can cover: those with one hash, or a single one without a key.
type group struct {
	keyed bool
	id    int64 // the hash, or else the offset
}

func (r Record) group() group {
	if r.Key == nil {
		return group{false, r.Offset}
	}
	return group{true, int64(hash.Murmur2(r.Key))}
}

// Room is the memory that all partitions share.
type Room struct {
	Limit int
	used  int
	since sinceSuccess
}

// Used returns the memory of all records that are set aside.
func (r *Room) Used() int { return r.used }

// A Ledger counts the records that one partition has set aside.
type Ledger struct {
	room      *Room
	groups    map[group][]kept // in the order of their offsets
	bytes     int
	listBytes int           // about what their entries need
	newest    int64         // the offset that was last set aside
	inRun     bool          // the offset before that one was set aside too
	attempts  map[int64]int // that have failed, of all unfinished records; zero if a failure has not counted as one
}

type kept struct {
	offset int64
	seq    uint64 // tells it from a record that has its offset after a truncation
	bytes  int
	entry  int // the bytes that it needs in a list if its group is small; see entryBytes
}

// New returns an empty ledger.
func New(room *Room) *Ledger {
	return &Ledger{room: room, groups: map[group][]kept{}, attempts: map[int64]int{}}
}

// Bytes returns the memory of the records that are set aside.
func (l *Ledger) Bytes() int { return l.bytes }

// Clear forgets all records.
func (l *Ledger) Clear() {
	l.room.used -= l.bytes
	*l = *New(l.room)
}

// Limits are what changes with the number of a consumer's partitions.
type Limits struct {
	Partitions int
	Text       int // bytes of one list
	// Compact says that the list is committed as aside.List.Compact returns it, so close records need less room.
	Compact bool
}

// The errors of Add.
var (
	ErrMemory = errors.New("the memory of SetAside is used up; raise it, or use RetryTopic")
	ErrList   = errors.New("more keys wait than the metadata of a commit can list; use RetryTopic, or Unavailable if all records fail")
)

// hashFrom is the number of a key's records from which one entry with its hash is shorter than their offsets.
const hashFrom = 3

const (
	// nearOffsets is the distance to the entry before, below which an entry without attempts takes one byte.
	nearOffsets = 32
	usualEntry  = 3 // bytes
)

// entryFor returns about what a record needs for an entry of its own.
func (l *Ledger) entryFor(r Record, limits Limits) int {
	switch distance := r.Offset - l.newest; {
	case !limits.Compact || distance >= nearOffsets || distance < 1:
		return usualEntry
	case distance == 1 && l.inRun: // the second record has paid for the run's length
		return 0
	}
	return 1
}

// entryBytes returns about what the records of a group need in a list.
func entryBytes(records []kept) (n int) {
	if len(records) >= hashFrom {
		return 7
	}
	for _, k := range records {
		n += k.entry
	}
	return min(n, 5)
}

// Add sets a record aside, which has that sequence in machine.Work and takes so many bytes.
func (l *Ledger) Add(r Record, seq uint64, bytes int, limits Limits) error {
	reserve := l.room.Limit / 8 // in equal shares, so that one partition cannot stop the others
	inShare := l.bytes+bytes <= reserve/limits.Partitions && l.room.used+bytes <= l.room.Limit
	if l.room.used+bytes > l.room.Limit-reserve && !inShare {
		return ErrMemory
	}

	g := r.group()
	others := l.groups[g]
	k := kept{r.Offset, seq, bytes, l.entryFor(r, limits)}
	forEntries := limits.Text * 3 / 5 // Base64 leaves three quarters, of which the buffer's records get a fifth
	more := 0
	if len(others) < hashFrom {
		more = entryBytes(append(slices.Clone(others), k)) - entryBytes(others)
	}
	if more > 0 && l.listBytes+more > forEntries {
		return ErrList
	}

	l.groups[g] = slices.Insert(others, firstFrom(others, r.Offset), k)
	l.newest, l.inRun = r.Offset, r.Offset == l.newest+1
	l.count(bytes, more)
	return nil
}

// MostOfOneKey returns the highest number of records that one key has set aside.
func (l *Ledger) MostOfOneKey() (n int) {
	for _, records := range l.groups {
		n = max(n, len(records))
	}
	return n
}

// firstFrom returns the index of the first record at or after an offset.
func firstFrom(list []kept, offset int64) int {
	i, _ := slices.BinarySearchFunc(list, offset, func(k kept, offset int64) int { return cmp.Compare(k.offset, offset) })
	return i
}

func (l *Ledger) count(bytes, listBytes int) {
	l.room.used += bytes
	l.bytes += bytes
	l.listBytes += listBytes
}

// Finish takes any record that is finished.
func (l *Ledger) Finish(r Record, seq uint64) {
	if l.Failing() { // most calls find nothing to do here, and must cost next to nothing
		delete(l.attempts, r.Offset)
	}
	if len(l.groups) == 0 {
		return
	}

	g := r.group()
	list := l.groups[g]
	i := slices.IndexFunc(list, func(k kept) bool { return k.seq == seq }) // a key finishes in order, so that is quick
	if i < 0 {
		return
	}
	bytes, before := list[i].bytes, entryBytes(list)
	copy(list[1:], list[:i])
	l.count(-bytes, entryBytes(list[1:])-before)
	l.groups[g] = list[1:]
	if len(list) == 1 {
		delete(l.groups, g)
	}
}

// Failed notes that a call for a record has failed, and how many of its attempts have.
func (l *Ledger) Failed(offset int64, attempts int) {
	if attempts > 0 {
		l.room.since.noteFailure(failure{l, offset}, l.attempts[offset] == 0)
	}
	l.attempts[offset] = max(attempts, l.attempts[offset])
}

// Failing reports whether a call has failed for any unfinished record.
func (l *Ledger) Failing() bool { return len(l.attempts) > 0 }

// HasFailed is Failing for one record.
func (l *Ledger) HasFailed(offset int64) bool {
	_, failed := l.attempts[offset]
	return failed
}

// Inherit notes the attempts of a former owner, up to most, for a record that has arrived.
func (l *Ledger) Inherit(f *Filter, offset int64, most int) {
	if attempts := min(f.offsets[offset], most); attempts > l.attempts[offset] {
		l.attempts[offset] = attempts
	}
}

// Attempts returns how many attempts of an unfinished record have failed.
func (l *Ledger) Attempts(offset int64) int { return l.attempts[offset] }
