package storage

import (
	"errors"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/record"
)

// Origin is the source of the batches in AppendAsLeader. It decides which checks apply.
type Origin uint8

// Origins of an append.
const (
	// FromClient is a produce request: one batch, base offset 0, no control
	// records, sequences checked.
	FromClient Origin = iota
	// FromCoordinator is a coordinator writing to its internal topic, or a
	// transaction marker.
	FromCoordinator
	// FromRaft is the leader of the metadata quorum: offsets and leader epochs
	// are in the batches already and are checked, not assigned.
	FromRaft
)

// AppendInfo is the result of an append.
type AppendInfo struct {
	FirstOffset   int64 // of the first record; -1 when nothing was appended
	LastOffset    int64 // of the last record
	LogAppendTime int64 // ms, with LogAppendTime or for a duplicate; -1 otherwise
	// LogStartOffset goes into the produce response, also with most errors. It is -1 where Kafka sends none: for
	// corrupt or oversized batches, and for disk errors.
	LogStartOffset int64
	LeaderEpoch    int32 // of the last batch
	// Duplicate is true if the batch was appended before. Offsets and time are those of the original. With acks=all the
	// response still waits for the high watermark.
	Duplicate bool
	// MissedMarker is true if a follower has an open transaction whose marker the leader has compacted away. The
	// follower received only the marker's empty batch.
	MissedMarker bool
}

// Bound is the upper limit of a read, like Kafka's fetch isolation.
type Bound uint8

// Bounds of reads and of searches by time.
const (
	BoundLogEnd        Bound = iota // the log end offset, for followers
	BoundHighWatermark              // read_uncommitted
	BoundStable                     // read_committed: below the last stable offset
)

// AbortedTxn is one aborted transaction in a read_committed fetch response.
type AbortedTxn struct {
	ProducerID  int64
	FirstOffset int64
}

// FetchData is the result of Log.Read.
type FetchData struct {
	Records Records
	// NextOffset is the offset after the last whole batch in Records, where the next read begins. If there is no batch,
	// it is the requested offset.
	NextOffset       int64
	LogStartOffset   int64
	HighWatermark    int64
	LastStableOffset int64
	LogEndOffset     int64
	Readable         int64 // the value of Log.Readable at the time of the read
	// Aborted lists the aborted transactions that overlap Records, in the order of their markers. It is nil unless the
	// bound is BoundStable.
	Aborted []AbortedTxn
	// TooLarge is true if the first batch was not returned because it is larger than maxBytes and minOne was false.
	TooLarge bool
}

// AppendBatches appends the whole batches to dst and releases the records. It drops a partial batch at the end; the
// next read from NextOffset returns that batch.
func (d *FetchData) AppendBatches(dst []byte) ([]byte, error) {
	all, err := d.Records.AppendTo(dst)
	d.Records.Release()
	if err != nil {
		return dst, err
	}
	for at := len(dst); ; {
		batch, _, err := record.Next(all[at:])
		if errors.Is(err, record.ErrPartial) {
			return all[:at], nil
		}
		if err != nil {
			return dst, err
		}
		at += len(batch)
	}
}

// Records is a sequence of stored batches, as slices of memory or as a region of a file. The last batch may be partial.
// The zero value is empty.
type Records struct {
	// Mem holds the stored bytes. The caller may keep them but must not change them. It is empty if the bytes are in
	// File.
	Mem [][]byte
	// File holds the bytes, from Pos on. It is nil if they are in Mem. It stays open until Release, even if the log is
	// deleted. Use vfs.AsDescriptor for sendfile.
	File vfs.File
	Pos  int64
	Len  int // bytes

	handle *handle
}

// Release drops the reference to the file. Call it once, after the response was written or discarded. It does nothing
// for bytes in memory.
func (r *Records) Release() {
	if r.handle != nil {
		r.handle.release()
		r.handle = nil
	}
}

// AppendTo appends the records to dst, including a partial batch at the end.
func (r *Records) AppendTo(dst []byte) ([]byte, error) {
	if r.File == nil {
		dst = slices.Grow(dst, r.Len)
		for _, b := range r.Mem {
			dst = append(dst, b...)
		}
		return dst, nil
	}
	at := len(dst)
	dst = append(dst, make([]byte, r.Len)...)
	if err := vfs.ReadFull(r.File, dst[at:], r.Pos); err != nil {
		return dst[:at], err
	}
	return dst, nil
}

// TimestampOffset is the result of a search by timestamp.
type TimestampOffset struct {
	Timestamp   int64 // ms; -1 when nothing was found
	Offset      int64 // -1 when nothing was found
	LeaderEpoch int32 // under which the record was appended; -1 unknown
}

// EpochEnd is the result of OffsetForLeaderEpoch.
type EpochEnd struct {
	Epoch     int32 // largest known epoch that is not above the requested one; -1 if unknown
	EndOffset int64 // first offset of the epoch after it, or the log end; -1 unknown
}

// ActiveProducer is one entry of a DescribeProducers response.
type ActiveProducer struct {
	ProducerID       int64
	ProducerEpoch    int16
	LastSequence     int32
	LastTimestamp    int64
	CoordinatorEpoch int32
	TxnStartOffset   int64 // -1 when no transaction is open
}
