package machine

import (
	"fmt"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/record"
)

// appendData appends a batch of record values without keys.
func appendData(dst []byte, base int64, epoch int32, timestamp int64, values [][]byte) []byte {
	start := len(dst)
	var b record.Builder
	b.Reset(dst)
	for _, v := range values {
		b.Append(timestamp, nil, v, nil)
	}
	return seal(&b, start, record.NoProducer(), base, epoch)
}

// Control is one control record: its type and its message, which is always written in version 0.
type Control struct {
	Kind record.ControlType
	Body wire.Message
}

// AppendControls appends one batch of control records. Unlike transactions, KRaft puts several into a batch.
func AppendControls(dst []byte, base int64, epoch int32, timestamp int64, controls ...Control) ([]byte, error) {
	start := len(dst)
	var b record.Builder
	b.Reset(dst)
	var key, value []byte
	for _, c := range controls {
		var err error
		value, err = c.Body.AppendTo(value[:0], 0)
		if err != nil {
			return dst, err
		}
		key = record.AppendControlKey(key[:0], c.Kind)
		b.Append(timestamp, key, value, nil)
	}
	stamp := record.NoProducer()
	stamp.Control = true
	return seal(&b, start, stamp, base, epoch), nil
}

func seal(b *record.Builder, start int, s record.Stamp, base int64, epoch int32) []byte {
	batch := b.Seal(s)
	record.PatchBase(batch, base, epoch)
	return b.Release()[:start+len(batch)]
}

// ReadBatches walks the batches in p: data batches go to yield, control records to controls; both may be nil.
func ReadBatches(p []byte, yield func(Batch) error, controls func(offset int64, kind record.ControlType, value []byte) error) error {
	for len(p) > 0 {
		one, rest, err := record.Next(p)
		if err != nil {
			return err
		}
		if err := readBatch(one, yield, controls); err != nil {
			return err
		}
		p = rest
	}
	return nil
}

func readBatch(p []byte, yield func(Batch) error, controls func(int64, record.ControlType, []byte) error) error {
	if err := record.Validate(p); err != nil {
		return err
	}
	it, err := record.Open(p, record.ReadOptions{})
	if err != nil {
		return err
	}
	h := it.Header()
	if h.Control() {
		for r := range it.All() {
			_, kind, err := record.ParseControlKey(r.Key)
			if err != nil {
				return err
			}
			if controls == nil {
				continue
			}
			if err := controls(r.Offset, kind, r.Value); err != nil {
				return fmt.Errorf("raft: control record %s at offset %d: %w", kind, r.Offset, err)
			}
		}
		return it.Err()
	}
	if yield == nil {
		return nil
	}
	b := Batch{BaseOffset: h.BaseOffset, Epoch: h.PartitionLeaderEpoch, Timestamp: h.MaxTimestamp, Values: make([][]byte, 0, h.Count)}
	for r := range it.All() {
		if r.Offset != b.BaseOffset+int64(len(b.Values)) {
			return fmt.Errorf("raft: metadata log has a gap before offset %d", r.Offset)
		}
		b.Values = append(b.Values, r.Value)
	}
	if err := it.Err(); err != nil {
		return err
	}
	return yield(b)
}
