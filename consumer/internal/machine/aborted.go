package machine

import (
	"cmp"
	"slices"
)

// Aborted is one aborted transaction in a fetch response. It covers the producer's records from FirstOffset up to its
// next abort marker.
type Aborted struct {
	ProducerID  int64
	FirstOffset int64
}

// AbortedFilter finds the batches of one fetch response that a read_committed consumer must skip. Pass it all batches
// in order of offset, control batches too. The zero value skips nothing.
type AbortedFilter struct {
	pending []Aborted // transactions that the reader has not reached yet, by FirstOffset
	active  []int64   // producers whose batches are being skipped; few, so a slice
}

// NewAbortedFilter returns a filter for the aborted transactions of a response. It sorts them, because some brokers do
// not.
func NewAbortedFilter(list []Aborted) AbortedFilter {
	if !slices.IsSortedFunc(list, byFirstOffset) {
		list = slices.Clone(list)
		slices.SortStableFunc(list, byFirstOffset)
	}
	return AbortedFilter{pending: list}
}

func byFirstOffset(a, b Aborted) int { return cmp.Compare(a.FirstOffset, b.FirstOffset) }

// Batch reports whether to skip a producer's data batch that ends at lastOffset. transactional is the batch's
// attribute: batches outside a transaction are never skipped.
func (f *AbortedFilter) Batch(producerID, lastOffset int64, transactional bool) (skip bool) {
	f.advance(lastOffset)
	return transactional && slices.Contains(f.active, producerID)
}

// Marker records a transaction marker. An abort marker ends the skipping of that producer's batches. A commit marker is
// ignored, since it cannot occur inside an aborted transaction.
func (f *AbortedFilter) Marker(producerID, offset int64, abort bool) {
	f.advance(offset)
	if !abort {
		return
	}
	if i := slices.Index(f.active, producerID); i >= 0 {
		f.active = slices.Delete(f.active, i, i+1)
	}
}

// advance activates the aborted transactions that begin at or below lastOffset.
func (f *AbortedFilter) advance(lastOffset int64) {
	for len(f.pending) > 0 && f.pending[0].FirstOffset <= lastOffset {
		if id := f.pending[0].ProducerID; !slices.Contains(f.active, id) {
			f.active = append(f.active, id)
		}
		f.pending = f.pending[1:]
	}
}
