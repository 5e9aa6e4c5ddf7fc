package raft

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/wire/record"
)

// Log is the log that a quorum writes to. Package storage implements it as an ordinary partition log. Reads may run
// concurrently with the other methods.
type Log interface {
	// Append appends batches that already have their offsets and leader epochs. It does not sync them.
	Append(batches []byte, now time.Time) error
	// Flush makes everything up to the end durable.
	Flush(now time.Time) error
	// Read appends whole batches to dst, beginning with the one that contains the offset from. It reads about maxBytes,
	// but at least one batch if there is any.
	Read(dst []byte, from int64, maxBytes int) ([]byte, error)
	StartOffset() int64
	EndOffset() int64
	// Epochs are the leader epochs in the log, by rising offset.
	Epochs() []machine.EpochStart
	// SetHighWatermark sets the committed offset, which limits retention and reads.
	SetHighWatermark(offset int64)
	// Size is how many bytes the log has on the disk.
	Size() int64
	// DeleteBefore deletes the segments that lie wholly below offset, which a snapshot covers.
	DeleteBefore(offset int64) error
	// Truncate drops everything from an offset on, durably.
	Truncate(offset int64, now time.Time) error
	// RestartAt drops everything, durably; the log begins at offset.
	RestartAt(offset int64, now time.Time) error
	Close(now time.Time) error
}

// readSize is how much of the log is read at a time.
const readSize = 1 << 20

// ReplayLog calls yield for each batch of a log in the offset range [from, end).
func ReplayLog(log Log, from, end int64, yield func(batch []byte, h *record.BatchHeader) error) error {
	for from < end {
		data, err := log.Read(nil, from, readSize)
		if err != nil {
			return err
		}
		if len(data) == 0 {
			return fmt.Errorf("raft: nothing to read at offset %d of the metadata log, which ends at %d", from, end)
		}
		for len(data) > 0 && from < end {
			one, rest, err := record.Next(data)
			if err != nil {
				return err
			}
			h, err := record.ParseHeader(one)
			if err != nil {
				return err
			}
			if h.LastOffset() >= from {
				if err := yield(one, &h); err != nil {
					return err
				}
			}
			from, data = max(from, h.NextOffset()), rest
		}
	}
	return nil
}
