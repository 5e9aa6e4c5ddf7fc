package replication

import (
	"slices"
	"sort"

	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage/checkpoint"
	"github.com/ottla-kafka/ottla/wire/record"
)

// memlog is a storage.Log without files. It has what machine.Log reads, and what the machines' effects change.
type memlog struct {
	start, end, high int64
	batches          []stored
	epochs           []checkpoint.EpochEntry

	synced int64 // this much survives a power cut
	saved  int64 // replication-offset-checkpoint
}

type stored struct {
	base, next int64
	epoch      int32
	bytes      []byte
}

func (l *memlog) LogStartOffset() int64 { return l.start }
func (l *memlog) LogEndOffset() int64   { return l.end }
func (l *memlog) HighWatermark() int64  { return l.high }

// Compaction is in the trials of package harness, which have real logs.
func (l *memlog) Compaction() storage.Compaction { return storage.Compaction{} }

func (l *memlog) LatestEpoch() int32 {
	if n := len(l.epochs); n > 0 {
		return l.epochs[n-1].Epoch
	}
	return -1
}

func (l *memlog) EndOffsetForEpoch(epoch int32) storage.EpochEnd {
	i := sort.Search(len(l.epochs), func(i int) bool { return l.epochs[i].Epoch > epoch })
	switch {
	case epoch < 0 || i == len(l.epochs) && epoch > l.LatestEpoch():
		return storage.EpochEnd{Epoch: -1, EndOffset: -1}
	case i == len(l.epochs):
		return storage.EpochEnd{Epoch: epoch, EndOffset: l.end}
	case i == 0:
		return storage.EpochEnd{Epoch: epoch, EndOffset: l.epochs[0].StartOffset}
	}
	return storage.EpochEnd{Epoch: l.epochs[i-1].Epoch, EndOffset: l.epochs[i].StartOffset}
}

func (l *memlog) assign(epoch int32, start int64) {
	if l.LatestEpoch() < epoch {
		l.epochs = slices.DeleteFunc(l.epochs, func(e checkpoint.EpochEntry) bool { return e.StartOffset >= start })
		l.epochs = append(l.epochs, checkpoint.EpochEntry{Epoch: epoch, StartOffset: start})
	}
}

// append takes one batch with its offset and epoch.
func (l *memlog) append(batch []byte) {
	h, err := record.ParseHeader(batch)
	if err != nil {
		panic(err)
	}
	l.assign(h.PartitionLeaderEpoch, h.BaseOffset)
	l.end = h.NextOffset()
	l.batches = append(l.batches, stored{h.BaseOffset, l.end, h.PartitionLeaderEpoch, batch})
}

// truncate drops the batches that reach an offset.
func (l *memlog) truncate(offset int64) {
	offset = min(offset, l.end)
	l.batches = slices.DeleteFunc(l.batches, func(b stored) bool { return b.next > offset })
	l.epochs = slices.DeleteFunc(l.epochs, func(e checkpoint.EpochEntry) bool { return e.StartOffset >= offset })
	l.end, l.start, l.high = offset, min(l.start, offset), min(l.high, offset)
	l.synced, l.saved = min(l.synced, offset), min(l.saved, offset)
}

func (l *memlog) restartAt(offset int64) {
	*l = memlog{start: offset, end: offset, high: offset, synced: offset, saved: offset}
}

func (l *memlog) raiseStart(offset int64) {
	offset = min(offset, l.end)
	if offset <= l.start {
		return
	}
	l.start, l.high = offset, max(l.high, offset)
	l.batches = slices.DeleteFunc(l.batches, func(b stored) bool { return b.next <= offset })
	for len(l.epochs) > 1 && l.epochs[1].StartOffset <= offset {
		l.epochs = l.epochs[1:]
	}
	if len(l.epochs) > 0 {
		l.epochs[0].StartOffset = max(l.epochs[0].StartOffset, offset)
	}
}

// from returns the batches that reach behind an offset.
func (l *memlog) from(offset int64) []stored {
	i := sort.Search(len(l.batches), func(i int) bool { return l.batches[i].next > offset })
	return l.batches[i:]
}

// read returns what a Fetch gets: the batches from an offset on, the first one whole, the last one perhaps cut off.
func (l *memlog) read(from int64, limit int, atLeastOne bool) (out []byte) {
	for i := range l.batches {
		b := &l.batches[i]
		switch {
		case b.next <= from:
		case len(out) == 0 && atLeastOne, len(out)+len(b.bytes) <= limit:
			out = append(out, b.bytes...)
		case len(out) == 0:
			return nil
		default:
			return append(out, b.bytes[:max(limit-len(out), 0)]...)
		}
	}
	return out
}

// restart is what a new process finds. Without power, everything that was not synced is gone.
func (l *memlog) restart(power bool) {
	high := l.saved
	if !power {
		l.truncate(l.batchEnd(l.synced))
	}
	// The epochs come from the batches again: an epoch without records is forgotten.
	l.epochs = nil
	for _, b := range l.batches {
		l.assign(b.epoch, max(b.base, l.start))
	}
	l.high = max(min(high, l.end), l.start)
}

// batchEnd is an offset, or the end of the batch that it lies in.
func (l *memlog) batchEnd(offset int64) int64 {
	for i := range l.batches {
		if b := &l.batches[i]; b.base < offset && offset < b.next {
			return b.next
		}
	}
	return offset
}

func (l *memlog) flush() { l.synced, l.saved = l.end, l.high }

// batchOf makes a batch of some records, all of them new.
func (w *world) batchOf(records int, base int64, epoch int32) []byte {
	b := record.NewBuilder(nil)
	for range records {
		w.serial++
		b.Append(0, nil, []byte{byte(w.serial >> 24), byte(w.serial >> 16), byte(w.serial >> 8), byte(w.serial)}, nil)
	}
	batch := b.Seal(record.NoProducer())
	h, err := record.ParseHeader(batch)
	if err != nil {
		panic(err)
	}
	h.BaseOffset, h.PartitionLeaderEpoch = base, epoch
	h.Put(batch)
	return batch
}
