package consumer

import (
	"slices"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire/record"
)

// This file has the two sources of runs. A Record is large and full of pointers, so it is built as late as possible, by
// the goroutine that needs it, and straight into the slice that a handler gets.

type (
	recordRun    = machine.Run[Record]
	recordSource = machine.Source[Record]
)

// recordIndex is records of one partition that are checked, and still the bytes of their batches.
type recordIndex struct {
	TopicPartition
	claim   *claims.TopicGeneration
	batches []indexedBatch
	entries []indexEntry
	headers []Headers // parallel to entries, up to the last record that has any

	bytes       int // by sizeOf
	headerCount int
}

type indexedBatch struct {
	data          []byte
	leaderEpoch   int32
	timestampType TimestampType
}

// An indexEntry has no pointers, so the garbage collector skips the index.
type indexEntry struct {
	offset, timestamp int64
	key, value        record.Span
	batch             int32
}

// openBatch must precede the first add for each batch.
func (x *recordIndex) openBatch(h *record.BatchHeader, it *record.Iterator) {
	x.batches = append(x.batches, indexedBatch{it.Data(), h.PartitionLeaderEpoch, timestampType(h)})
}

// add appends the iterator's record. It decodes the headers at once, with t, because their bytes are in the cache now.
func (x *recordIndex) add(it *record.Iterator, t *template) {
	key, value := it.Spans()
	x.bytes += key.Len() + value.Len()
	if h := it.Headers(); h.Len() > 0 {
		for len(x.headers) < len(x.entries) {
			x.headers = append(x.headers, nil)
		}
		x.headers = append(x.headers, t.headers(h))
		x.headerCount += h.Len()
	}
	x.entries = append(x.entries, indexEntry{it.Offset(), it.Timestamp(), key, value, int32(len(x.batches) - 1)})
}

// reset empties the index, which then keeps no fetch response in memory.
func (x *recordIndex) reset() {
	clear(x.batches)
	clear(x.headers)
	*x = recordIndex{batches: x.batches[:0], entries: x.entries[:0], headers: x.headers[:0]}
}

// The memory of one element, for the budget.
const (
	recordBytes  = 152
	entryBytes   = 40
	batchBytes   = 32
	headersBytes = 24
	headerBytes  = 40
)

// ownBytes returns the memory that the index takes beside its batches.
func (x *recordIndex) ownBytes() int {
	return len(x.entries)*entryBytes + len(x.batches)*batchBytes + len(x.headers)*headersBytes + x.headerCount*headerBytes
}

func (x *recordIndex) Fill(dst []Record, from int) {
	for i := range dst {
		r, e := &dst[i], &x.entries[from+i]
		b := &x.batches[e.batch]
		r.Topic, r.Partition = x.Topic, x.Partition
		r.LeaderEpoch, r.Offset = b.leaderEpoch, e.offset
		r.Timestamp, r.TimestampType = timestamp(e.timestamp, b.timestampType), b.timestampType
		r.Key, r.Value = e.key.Of(b.data), e.value.Of(b.data)
		r.claim, r.raw = x.claim, nil
		r.Headers = nil
		if from+i < len(x.headers) {
			r.Headers = x.headers[from+i]
		}
	}
}

func (x *recordIndex) Describe(i int) (key []byte, size int, next position) {
	e := &x.entries[i]
	b := &x.batches[e.batch]
	return e.key.Of(b.data), e.key.Len() + e.value.Len(), position{Offset: e.offset + 1, Epoch: b.leaderEpoch}
}

func (x *recordIndex) Clone() recordSource {
	own := *x
	own.batches, own.entries = slices.Clone(x.batches), slices.Clone(x.entries)
	own.headers = slices.Clone(x.headers)
	return &own
}

// recordList is records that had to be built early: for an interceptor, or to copy their bytes.
type recordList struct{ records []Record }

// appendFrom builds the records of an index, from one on, and returns them.
func (l *recordList) appendFrom(x *recordIndex, from int) []Record {
	first, n := len(l.records), len(x.entries)-from
	l.records = slices.Grow(l.records, n)[:first+n]
	x.Fill(l.records[first:], from)
	return l.records[first:]
}

func (l *recordList) Fill(dst []Record, from int)            { copy(dst, l.records[from:]) }
func (l *recordList) Describe(i int) ([]byte, int, position) { return describeRecord(&l.records[i]) }
func (l *recordList) Clone() recordSource                    { return &recordList{slices.Clone(l.records)} }
