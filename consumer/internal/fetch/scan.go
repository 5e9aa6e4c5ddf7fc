package fetch

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/wire/record"
)

// scan returns the prefix of b that consists of whole batches, and the position after it. It reads only batch headers.
// A partial batch at the end is no error. err says why the rest cannot be split into batches.
func scan(b []byte) (whole []byte, next machine.Position, err error) {
	n, next := 0, nowhere
	for n < len(b) {
		size, magic, err := record.Peek(b[n:])
		if errors.Is(err, record.ErrPartial) || (err == nil && size > len(b)-n) {
			break
		}
		if err != nil {
			return b[:n], next, err
		}
		end, err := batchEnd(b[n:n+size], magic)
		if err == nil && end.Offset <= next.Offset {
			err = fmt.Errorf("%w: offset %d after offset %d", record.ErrCorrupt, end.Offset-1, next.Offset-1)
		}
		if err != nil {
			return b[:n], next, err
		}
		n, next = n+size, end
	}
	return b[:n], next, nil
}

// batchEnd returns the offset after a batch, and its leader epoch. It uses the batch's last offset, which compaction
// does not change.
func batchEnd(batch []byte, magic int8) (machine.Position, error) {
	if magic < 2 {
		// The outer message of a compressed set has the offset of the last one inside.
		offset := int64(binary.BigEndian.Uint64(batch))
		if offset < 0 {
			return nowhere, fmt.Errorf("%w: offset %d", record.ErrCorrupt, offset)
		}
		return machine.Position{Offset: offset + 1, Epoch: -1}, nil
	}
	h, err := record.ParseHeader(batch)
	if err != nil {
		if errors.Is(err, record.ErrPartial) {
			err = fmt.Errorf("%w: %d bytes are less than a header", record.ErrCorrupt, len(batch))
		}
		return nowhere, err
	}
	if h.BaseOffset < 0 || h.LastOffsetDelta < 0 || h.NextOffset() < 0 {
		return nowhere, fmt.Errorf("%w: base offset %d, last offset delta %d", record.ErrCorrupt, h.BaseOffset, h.LastOffsetDelta)
	}
	return machine.Position{Offset: h.NextOffset(), Epoch: h.PartitionLeaderEpoch}, nil
}

// secondBaseOffset returns the base offset of the second batch in b, or -1 if there is none.
func secondBaseOffset(b []byte) int64 {
	size, _, err := record.Peek(b)
	if err != nil || size > len(b) {
		return -1
	}
	return baseOffset(b[size:])
}

// baseOffset returns the base offset of the first batch in b, or -1 if there is no whole batch.
func baseOffset(b []byte) int64 {
	if size, _, err := record.Peek(b); err != nil || size > len(b) {
		return -1
	}
	return max(int64(binary.BigEndian.Uint64(b)), -1)
}
