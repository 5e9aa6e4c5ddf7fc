package sharepartition

import (
	"slices"
	"time"
)

// State is the delivery state of a record, with the protocol's numbers. The package comment shows the transitions.
type State int8

// The states of a record.
const (
	Available    State = 0
	Acquired     State = 1
	Acknowledged State = 2
	Archiving    State = 3
	Archived     State = 4
)

func (s State) String() string {
	return [...]string{"available", "acquired", "acknowledged", "archiving", "archived"}[s]
}

func (s State) final() bool { return s == Acknowledged || s == Archived }

// A run is a range of records in the same state.
type run struct {
	first, last int64
	state       State
	count       int16     // deliveries so far
	owner       string    // member that has acquired it
	until       time.Time // end of its lock

	// These fields are set while a Write for the records is pending.
	write uint64 // its id; 0 for none
	to    State  // their state once it succeeds
	// rejected is set if a member rejected the records.
	rejected bool
}

// free reports whether the records can be acquired.
func (r *run) free() bool { return r.state == Available && r.write == 0 }

// done reports whether the records are finished, or are about to be.
func (r *run) done() bool { return (r.write == 0 && r.state.final()) || (r.write != 0 && r.to.final()) }

func (r *run) size() int64 { return r.last - r.first + 1 }

// mergeable reports whether two runs differ only in their offsets.
func (r *run) mergeable(o *run) bool {
	return r.state == o.state && r.count == o.count && r.owner == o.owner &&
		r.until.Equal(o.until) && r.write == o.write && r.to == o.to && r.rejected == o.rejected
}

// A batch is a range of records that were first acquired together. Near the delivery limit it is redelivered in
// fractions of its size.
type batch struct {
	first, last int64
	runs        []run // without gaps, up to last; what lies below the start offset may be missing
	apart       bool  // it has been split; each record now has its own lock
}

func newBatch(r run) *batch { return &batch{first: r.first, last: r.last, runs: []run{r}} }

func (b *batch) size() int64 { return b.last - b.first + 1 }

// locks splits s into the parts that have one acquisition lock each.
func (s Span) locks(apart bool) (all []Span) {
	if !apart || s.Last-s.First >= maxUpdates {
		return []Span{s}
	}
	for offset := s.First; offset <= s.Last; offset++ {
		all = append(all, Span{offset, offset})
	}
	return all
}

// change calls f for the runs from first to last. It splits runs at those offsets first, and merges equal neighbours
// afterwards.
func (b *batch) change(first, last int64, f func(*run)) {
	b.split(first)
	b.split(last + 1)
	for i := range b.runs {
		if r := &b.runs[i]; r.first >= first && r.last <= last {
			f(r)
		}
	}
	b.join()
}

// split divides the run that contains at, so that a run starts there.
func (b *batch) split(at int64) {
	i, _ := slices.BinarySearchFunc(b.runs, at, func(r run, at int64) int {
		if r.last < at {
			return -1
		}
		return 1
	})
	if i == len(b.runs) || b.runs[i].first >= at {
		return
	}
	b.apart = true
	left := b.runs[i]
	left.last = at - 1
	b.runs[i].first = at
	b.runs = slices.Insert(b.runs, i, left)
}

func (b *batch) join() {
	kept := b.runs[:0]
	for i := range b.runs {
		if n := len(kept); n > 0 && kept[n-1].mergeable(&b.runs[i]) {
			kept[n-1].last = b.runs[i].last
			continue
		}
		kept = append(kept, b.runs[i])
	}
	clear(b.runs[len(kept):])
	b.runs = kept
}

// trim forgets what is below an offset.
func (b *batch) trim(start int64) {
	b.split(start)
	b.runs = slices.DeleteFunc(b.runs, func(r run) bool { return r.last < start })
}
