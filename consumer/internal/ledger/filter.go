package ledger

import (
	"slices"

	"github.com/ottla-kafka/ottla/client/seam/aside"
	"github.com/ottla-kafka/ottla/wire/hash"
)

// A Filter looks records up in the list of a partition's former owner. It is never changed, and nil is an empty one.
type Filter struct {
	list    *aside.List
	offsets map[int64]int    // the records that an entry names, with their failed attempts
	keys    map[uint32]int64 // from which offset on the records with a hash are unfinished
	proven  []int64          // see Proven; in order
}

// NewFilter returns nil for nil.
func NewFilter(l *aside.List) *Filter {
	if l == nil {
		return nil
	}
	f := &Filter{list: l, offsets: map[int64]int{}, keys: map[uint32]int64{}, proven: provenIn(l)}
	for _, e := range l.Entries {
		if !e.Keyed || e.Attempts > 0 { // the offset of a key's entry may be that of another key's record
			f.offsets[e.Offset] = e.Attempts
		}
		if from, known := f.keys[e.Hash]; e.Keyed && (!known || e.Offset < from) {
			f.keys[e.Hash] = e.Offset
		}
	}
	return f
}

// List returns the filter's list.
func (f *Filter) List() *aside.List {
	if f == nil {
		return nil
	}
	return f.list
}

// End returns the offset from which no record is finished, or zero for an empty filter.
func (f *Filter) End() int64 {
	if f == nil {
		return 0
	}
	return f.list.End
}

// provenIn returns the offsets of the records that get a list's evidence, in order. The list has only a count, so those are
// the oldest that have failed. A long list has no room for attempts, and a new owner begins them again, so any other
// entry may stand for a failed record too.
func provenIn(l *aside.List) []int64 {
	if l.Proven == 0 {
		return nil
	}
	var failed, others []int64
	for _, e := range l.Entries {
		if hasAttempts(e) {
			failed = append(failed, e.Offset)
		} else {
			others = append(others, e.Offset)
		}
	}
	offsets := append(failed, others...)[:min(l.Proven, len(l.Entries))]
	slices.Sort(offsets)
	return offsets
}

// StillProven returns how many entries of a later list are for records that are Proven.
func (f *Filter) StillProven(later *aside.List) (n int) {
	for _, e := range later.Entries {
		if f.Proven(e.Offset) {
			n++
		}
	}
	return n
}

// Proven reports whether a former owner has had the evidence that the dead letter of a record needs.
func (f *Filter) Proven(offset int64) bool {
	if f == nil {
		return false
	}
	_, found := slices.BinarySearch(f.proven, offset)
	return found
}

// MostlyFinished reports whether the list has more finished records than unfinished ones.
func (f *Filter) MostlyFinished() bool { return f != nil && 2*f.list.Waiting < f.list.End-f.list.Start }

// Finished reports whether a former owner has finished a record. key is as Kafka has it.
func (f *Filter) Finished(offset int64, key []byte) bool {
	if offset >= f.End() || offset < f.list.Start {
		return false
	}
	if _, named := f.offsets[offset]; named {
		return false
	}
	from, waits := f.keys[hash.Murmur2(key)]
	return key == nil || !waits || offset < from
}
