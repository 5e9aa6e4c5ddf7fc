// Package ledger decides which records Run may set aside, and builds and reads the lists of package aside. It has no
// goroutine, lock or clock.
//
// When waiting keys fill a partition's buffer, Run moves their records out of it, and reads on. The committed offset stays
// at the first unfinished record, and its list lets the next owner skip the finished ones. When the memory or the list is
// full, the partition stops as it does without the option.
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

// A Ledger counts the records that one partition has set aside.
type Ledger struct {
	room      *Room
	groups    map[group][]kept // in the order of their offsets
	bytes     int
	listBytes int           // about what their entries need
	attempts  map[int64]int // that have failed, of all unfinished records
}

type kept struct {
	offset int64
	seq    uint64 // tells it from a record that has its offset after a truncation
	bytes  int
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
}

// The errors of Add.
var (
	ErrMemory = errors.New("the memory of SetAside is used up; raise it, or use RetryTopic")
	ErrList   = errors.New("more keys wait than the metadata of a commit can list; use RetryTopic, or Unavailable if all records fail")
)

// hashFrom is the number of a key's records from which one entry with its hash is shorter than their offsets.
const hashFrom = 3

// entryBytes returns what a record adds to a list that has so many others of its key.
func entryBytes(others int) int { return [...]int{3, 2, 2, 0}[min(others, hashFrom)] }

// Add sets a record aside, which has that sequence in machine.Work and takes so many bytes.
func (l *Ledger) Add(r Record, seq uint64, bytes int, limits Limits) error {
	reserve := l.room.Limit / 8 // in equal shares, so that one partition cannot stop the others
	inShare := l.bytes+bytes <= reserve/limits.Partitions && l.room.used+bytes <= l.room.Limit
	if l.room.used+bytes > l.room.Limit-reserve && !inShare {
		return ErrMemory
	}

	g := r.group()
	others := l.groups[g]
	forEntries := limits.Text * 3 / 5 // Base64 leaves three quarters, of which the buffer's records get a fifth
	more := entryBytes(len(others))
	if more > 0 && l.listBytes+more > forEntries {
		return ErrList
	}

	l.groups[g] = slices.Insert(others, firstFrom(others, r.Offset), kept{r.Offset, seq, bytes})
	l.count(bytes, more)
	return nil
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
	delete(l.attempts, r.Offset)
	if len(l.groups) == 0 {
		return
	}

	g := r.group()
	list := l.groups[g]
	i := slices.IndexFunc(list, func(k kept) bool { return k.seq == seq }) // a key finishes in order, so that is quick
	if i < 0 {
		return
	}
	l.count(-list[i].bytes, -entryBytes(len(list)-1))
	copy(list[1:], list[:i])
	l.groups[g] = list[1:]
	if len(list) == 1 {
		delete(l.groups, g)
	}
}

// Failed notes how many attempts of an unfinished record have failed.
func (l *Ledger) Failed(offset int64, attempts int) {
	if attempts > 0 {
		l.room.since.noteFailure(failure{l, offset}, l.attempts[offset] == 0)
	}
	l.noteAttempts(offset, attempts)
}

func (l *Ledger) noteAttempts(offset int64, attempts int) {
	if attempts > l.attempts[offset] {
		l.attempts[offset] = attempts
	}
}

// Inherit notes the attempts of a former owner, for a record that has arrived.
func (l *Ledger) Inherit(f *Filter, offset int64) { l.noteAttempts(offset, f.offsets[offset]) }

// Attempts returns how many attempts of an unfinished record have failed.
func (l *Ledger) Attempts(offset int64) int { return l.attempts[offset] }
