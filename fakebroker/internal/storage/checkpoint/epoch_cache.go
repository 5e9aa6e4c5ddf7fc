package checkpoint

import (
	"sort"

	"github.com/ottla-kafka/ottla/wire/record"
)

// NoEpoch stands for an unknown leader epoch, on the wire too.
const NoEpoch = -1

// EpochCache maps leader epochs to the offsets at which they began: epochs
// and offsets rise strictly (reliability invariant P8). It is a value over an
// immutable slice: a change makes a new slice, so a copy stays as it was.
type EpochCache struct{ Entries []EpochEntry }

// assign notes that epoch begins at start. Entries that contradict it, left
// over from a truncated tail, are dropped. It reports whether anything changed.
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

// take brings the cache in line with a batch that recovery has found. Entries
// that it contradicts are about batches that were truncated before the crash.
func (c *EpochCache) Recover(h *record.BatchHeader) (changed bool) {
	for _, offset := range [2]int64{h.BaseOffset, h.LastOffset()} {
		if known := c.At(offset); known != NoEpoch && known != h.PartitionLeaderEpoch {
			changed = c.TruncateEnd(h.BaseOffset) || changed
		}
	}
	return c.Latest() < h.PartitionLeaderEpoch && c.Assign(h.PartitionLeaderEpoch, h.BaseOffset) || changed
}

// Latest returns the highest epoch, or NoEpoch.
func (c *EpochCache) Latest() int32 {
	if n := len(c.Entries); n > 0 {
		return c.Entries[n-1].Epoch
	}
	return NoEpoch
}

// at returns the epoch under which the record at offset was appended.
func (c *EpochCache) At(offset int64) int32 {
	i := sort.Search(len(c.Entries), func(i int) bool { return c.Entries[i].StartOffset > offset })
	if i == 0 {
		return NoEpoch
	}
	return c.Entries[i-1].Epoch
}

// EndOf answers OffsetForLeaderEpoch: the current epoch ends at the log end,
// a future one is unknown, one in a gap gives the largest below it and the
// start of the next above it, one older than all gives itself and the start
// of the first (KAFKA-7415, KIP-279).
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

// TruncateEnd drops epochs that begin at or behind the new log end.
func (c *EpochCache) TruncateEnd(end int64) bool {
	keep := sort.Search(len(c.Entries), func(i int) bool { return c.Entries[i].StartOffset >= end })
	if keep == len(c.Entries) {
		return false
	}
	c.Entries = c.Entries[:keep:keep]
	return true
}

// TruncateStart drops epochs that ended before the new log start; the one
// that the log now begins with begins there.
func (c *EpochCache) TruncateStart(start int64) bool {
	i := sort.Search(len(c.Entries), func(i int) bool { return c.Entries[i].StartOffset > start })
	if i == 0 || i == 1 && c.Entries[0].StartOffset == start {
		return false
	}
	kept := append([]EpochEntry(nil), c.Entries[i-1:]...)
	kept[0].StartOffset = start
	c.Entries = kept
	return true
}
