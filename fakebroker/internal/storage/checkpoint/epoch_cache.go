package checkpoint

import (
	"sort"

	"github.com/ottla-kafka/ottla/wire/record"
)

// NoEpoch stands for an unknown leader epoch, on the wire too.
const NoEpoch = -1

// EpochCache maps leader epochs to their start offsets. Both are strictly ascending (invariant P8 of replication).
// Changes copy the slice, so a copy of the cache does not change.
type EpochCache struct{ Entries []EpochEntry }

// Assign records that epoch begins at start. It drops contradicting entries, which a truncation has left over. It
// reports whether anything changed.
func (c *EpochCache) Assign(epoch int32, start int64) bool {
	if epoch < 0 || start < 0 {
		return false
	}
	if n := len(c.Entries); n > 0 && c.Entries[n-1].Epoch == epoch && c.Entries[n-1].StartOffset <= start {
		return false
	}
	keep := len(c.Entries)
	for keep > 0 && (c.Entries[keep-1].Epoch >= epoch || c.Entries[keep-1].StartOffset >= start) {
		keep--
	}
	c.Entries = append(c.Entries[:keep:keep], EpochEntry{Epoch: epoch, StartOffset: start})
	return true
}

// Recover updates the cache for a batch that recovery has found. Entries that contradict the batch belong to records
// that were truncated before the crash.
func (c *EpochCache) Recover(h *record.BatchHeader) (changed bool) {
	for _, offset := range [2]int64{h.BaseOffset, h.LastOffset()} {
		if known := c.At(offset); known != NoEpoch && known != h.PartitionLeaderEpoch {
			changed = c.TruncateEnd(h.BaseOffset) || changed
		}
	}
	return (c.Latest() < h.PartitionLeaderEpoch && c.Assign(h.PartitionLeaderEpoch, h.BaseOffset)) || changed
}

// Latest returns the highest epoch, or NoEpoch.
func (c *EpochCache) Latest() int32 {
	if n := len(c.Entries); n > 0 {
		return c.Entries[n-1].Epoch
	}
	return NoEpoch
}

// At returns the leader epoch of the record at offset, or NoEpoch.
func (c *EpochCache) At(offset int64) int32 {
	i := sort.Search(len(c.Entries), func(i int) bool { return c.Entries[i].StartOffset > offset })
	if i == 0 {
		return NoEpoch
	}
	return c.Entries[i-1].Epoch
}

// EndOf returns the result of OffsetForLeaderEpoch (KIP-279, KAFKA-7415):
//
//	the latest epoch      that epoch, and the log end
//	a later epoch         NoEpoch and -1
//	before all entries    the requested epoch, and the start of the first entry
//	any other             the largest known epoch up to it, and the start of the next known one
func (c *EpochCache) EndOf(epoch int32, logEnd int64) (foundEpoch int32, endOffset int64) {
	if epoch < 0 {
		return NoEpoch, -1
	}
	if epoch == c.Latest() {
		return epoch, logEnd
	}
	i := sort.Search(len(c.Entries), func(i int) bool { return c.Entries[i].Epoch > epoch })
	switch {
	case i == len(c.Entries):
		return NoEpoch, -1
	case i == 0:
		return epoch, c.Entries[0].StartOffset
	default:
		return c.Entries[i-1].Epoch, c.Entries[i].StartOffset
	}
}

// TruncateEnd drops the epochs that begin at or after the new log end. It reports whether there were any.
func (c *EpochCache) TruncateEnd(end int64) bool {
	keep := sort.Search(len(c.Entries), func(i int) bool { return c.Entries[i].StartOffset >= end })
	if keep == len(c.Entries) {
		return false
	}
	c.Entries = c.Entries[:keep:keep]
	return true
}

// TruncateStart drops the epochs that end before the new log start, and moves the first remaining one to that offset.
// It reports whether anything changed.
func (c *EpochCache) TruncateStart(start int64) bool {
	i := sort.Search(len(c.Entries), func(i int) bool { return c.Entries[i].StartOffset > start })
	if i == 0 || (i == 1 && c.Entries[0].StartOffset == start) {
		return false
	}
	kept := append([]EpochEntry(nil), c.Entries[i-1:]...)
	kept[0].StartOffset = start
	c.Entries = kept
	return true
}
