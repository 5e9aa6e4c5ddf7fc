package retry

import "slices"

// A partition's new owner skips the records that the former owner has finished. So it gets the bad records of a list
// without the successes between them. After a burst, it would have almost no evidence, and would need hours for the dead
// letters. So the skipped records count, each for one failed record with a lower offset:
//
//	offsets    a b ··········  ··········  ··········  c ······
//	               for a       for b       unused        too few for c
//
// The list does not say whether they succeeded after that record's first failure. The record may have waited for its
// key, and then met an outage. So they count only together with a success in this process.

// Handover is the evidence in the list of one partition.
type Handover struct {
	failed  []int64 // the offsets of the records that have failed for the former owner, in order
	proven  int     // how many of them have their successes
	credits int     // the successes of the next one
}

// NewHandover takes the offsets of the list's failed records, in order.
func NewHandover(failed []int64) *Handover { return &Handover{failed: failed} }

// Skipped counts a finished record. The offsets of the calls must rise.
func (h *Handover) Skipped(offset int64) {
	if h.proven == len(h.failed) || offset < h.failed[h.proven] {
		return
	}
	h.credits++
	if h.credits == successesPerRecord {
		h.proven, h.credits = h.proven+1, 0
	}
}

// Blame notes in the doubt of a record whether the list has evidence against it. h may be nil.
func (h *Handover) Blame(offset int64, d *Doubt) {
	if h != nil {
		_, d.listed = slices.BinarySearch(h.failed[:h.proven], offset)
	}
}

// provenByList reports whether the evidence of a Handover suffices to give a record up. It never does for the records of
// a batch that has failed as a whole, because the list has the good ones too.
func (d *Doubt) provenByList() bool { return d.listed && !d.batched && d.To > d.from }
