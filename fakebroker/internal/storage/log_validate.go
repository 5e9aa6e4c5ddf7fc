package storage

import (
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/record"
)

// ValidateProduce runs the checks of a produce request that need no log, so their errors carry no log start offset.
// There must be exactly one batch, with magic 2. zstd needs version 7 or later (KIP-110).
func ValidateProduce(records []byte, version int16) error {
	batch, rest, err := record.Next(records)
	if errors.Is(err, record.ErrPartial) {
		return refuse(errcode.InvalidRecord, "produce requests with version %d must have at least one record batch per partition", version)
	}
	if err != nil {
		return &Error{Code: errcode.CorruptMessage, Message: "produce request", Err: err}
	}
	if _, magic, _ := record.Peek(batch); magic != 2 {
		return refuse(errcode.InvalidRecord,
			"produce requests with version %d are only allowed to contain record batches with magic version 2, not %d",
			version, magic)
	}
	h, err := record.ParseHeader(batch)
	if err != nil {
		return &Error{Code: errcode.CorruptMessage, Message: "produce request", Err: err}
	}
	if version < 7 && h.Codec() == compress.Zstd {
		return refuse(errcode.UnsupportedCompressionType, "produce requests with version %d are not allowed to use zstd compression", version)
	}
	if _, _, err := record.Next(rest); !errors.Is(err, record.ErrPartial) {
		return refuse(errcode.InvalidRecord, "produce requests with version %d are only allowed to contain exactly one record batch per partition", version)
	}
	return nil
}

// validated describes batches that passed every check except those that need the log's state: offsets and producers.
// Their bytes travel beside it. As a field they would move the headers to the heap, because they go to a vfs.File.
type validated struct {
	headers       []record.BatchHeader
	records       int32
	maxTimestamp  int64
	logAppendTime int64 // ms, noTimestamp with CreateTime
}

// validator checks and stamps batches before they are appended, like Kafka's LogValidator. It depends only on the
// config and the time.
type validator struct {
	partition TopicPartition
	config    *LogConfig
	codecs    *codecs
	origin    Origin
	epoch     int32
	now       int64 // ms
}

// run checks all batches of an append. Bytes after the last whole batch are dropped, as in Kafka. data is whole
// batches: the caller's bytes, or new ones after recompression. The caller can keep the space for headers on its stack.
func (v *validator) run(batches []byte, space []record.BatchHeader) (data []byte, out validated, err error) {
	out = validated{headers: space, maxTimestamp: noTimestamp, logAppendTime: noTimestamp}
	if v.config.MessageTimestampType == LogAppendTime {
		out.logAppendTime = v.now
	}
	for rest := batches; ; {
		batch, next, err := record.Next(rest)
		if errors.Is(err, record.ErrPartial) {
			break
		}
		if err != nil {
			return nil, out, badAppend(errcode.CorruptMessage, v.partition, err)
		}
		rest = next
		if v.origin == FromClient && len(out.headers) == 1 {
			return nil, out, refuse(errcode.InvalidRecord, "a produce request has one batch per partition, %s got more", v.partition)
		}
		batch, h, err := v.batch(batch)
		if err != nil {
			return nil, out, err
		}
		if len(out.headers) == 0 {
			data = batch[:len(batch):len(batch)] // not copied, so a produce request never is
		} else {
			data = append(data, batch...)
		}
		out.headers = append(out.headers, h)
		out.records += h.Count
		out.maxTimestamp = max(out.maxTimestamp, h.MaxTimestamp)
	}
	if len(out.headers) == 0 {
		return nil, out, refuse(errcode.InvalidRecord, "append to %s without a record batch", v.partition)
	}
	if int64(len(data)) > int64(v.config.SegmentBytes) {
		return nil, out, refuse(errcode.RecordListTooLarge, "%d bytes for %s do not fit into a segment: segment.bytes is %d",
			len(data), v.partition, v.config.SegmentBytes)
	}
	return data, out, nil
}

// batch checks one batch, and stamps it in place or recompresses it. It returns the batch to store, and its header.
func (v *validator) batch(batch []byte) ([]byte, record.BatchHeader, error) {
	h, err := v.header(batch)
	if err != nil {
		return nil, h, err
	}
	found, err := v.records(batch, &h)
	if err != nil {
		return nil, h, err
	}
	batch, err = v.recompress(batch, &h, &found)
	if err != nil {
		return nil, h, err
	}
	v.stamp(batch, &h, found.MaxTimestamp)
	if len(batch) > int(v.config.MaxMessageBytes) && v.origin == FromClient {
		return nil, h, v.tooLarge(len(batch)) // compression.type may have made it larger
	}
	h, err = record.ParseHeader(batch) // cannot fail: the header was parsed before
	return batch, h, err
}

func (v *validator) tooLarge(size int) error {
	return refuse(errcode.MessageTooLarge, "the batch for %s has %d bytes, max.message.bytes is %d", v.partition, size, v.config.MaxMessageBytes)
}

// header does the checks on the batch as a whole, in Kafka's order.
func (v *validator) header(batch []byte) (record.BatchHeader, error) {
	h, err := record.ParseHeader(batch)
	if err != nil || h.Magic != 2 {
		return h, badAppend(errcode.CorruptMessage, v.partition, errors.Join(err, fmt.Errorf("magic %d", h.Magic)))
	}
	if v.origin == FromClient && h.BaseOffset != 0 {
		return h, refuse(errcode.InvalidRecord, "the base offset of the record batch in the append to %s should be 0, but it is %d", v.partition, h.BaseOffset)
	}
	if v.origin == FromRaft && h.PartitionLeaderEpoch != v.epoch {
		return h, refuse(errcode.InvalidRecord,
			"append from raft leader did not set the batch epoch correctly, expected %d but the batch has %d",
			v.epoch, h.PartitionLeaderEpoch)
	}
	if len(batch) > int(v.config.MaxMessageBytes) && v.origin != FromRaft {
		return h, v.tooLarge(len(batch))
	}
	if err := record.Validate(batch); err != nil {
		return h, badAppend(errcode.CorruptMessage, v.partition, err)
	}
	if v.origin == FromClient {
		if !h.Codec().Valid() {
			return h, v.unreadable(fmt.Errorf("%s in attributes", h.Codec()))
		}
		if err := h.CheckProduced(); err != nil {
			return h, badAppend(errcode.InvalidRecord, v.partition, err)
		}
	}
	return h, nil
}

func (v *validator) readOptions() record.ReadOptions {
	return record.ReadOptions{
		Decompressor: v.codecs.decompressor,
		Limit:        compress.BrokerLimit,
		SkipCRC:      true,
	}
}

// stamp sets the batch's max timestamp: to the broker's time with LogAppendTime, otherwise to the largest record
// timestamp. It recomputes the checksum only if something changes.
func (v *validator) stamp(batch []byte, h *record.BatchHeader, largest int64) {
	switch {
	case v.origin == FromRaft:
	case v.config.MessageTimestampType == LogAppendTime:
		h.MaxTimestamp = v.now
		record.PatchTimestamp(batch, true, v.now)
	case h.LogAppendTime() || h.MaxTimestamp != largest:
		h.MaxTimestamp = largest
		record.PatchTimestamp(batch, false, largest)
	}
}

// recompress converts the batch to the codec of compression.type, and renumbers its offset deltas to 0, 1, 2 and so on.
// It streams the records, so few of them are in memory at a time.
//
// As in Apache Kafka, an uncompressed batch that needs no conversion keeps gaps in its deltas. In a compressed batch
// that needs none, gaps are an UNKNOWN_SERVER_ERROR.
func (v *validator) recompress(batch []byte, h *record.BatchHeader, found *record.Found) ([]byte, error) {
	if h.Control() || v.origin == FromRaft {
		return batch, nil
	}
	if v.config.CompressionType == CompressionProducer || h.Codec() == v.config.Compression {
		if h.Codec() != compress.None && !found.Consecutive {
			return nil, v.unreadable(errors.New("offset deltas are not consecutive"))
		}
		return batch, nil
	}
	if v.config.Compression == compress.None && v.origin == FromClient && record.HeaderSize+found.Bytes > int(v.config.MaxMessageBytes) {
		return nil, v.tooLarge(record.HeaderSize + found.Bytes) // the uncompressed size is known without decompressing
	}
	c, err := v.codecs.compressor(v.config.Compression, v.config.CompressionLevel)
	if err != nil {
		return nil, &Error{Code: errcode.InvalidConfig, Message: "compression.type of " + v.partition.Topic, Err: err}
	}
	stamp := record.Stamp{ProducerID: h.ProducerID, ProducerEpoch: h.ProducerEpoch, BaseSequence: h.BaseSequence, Transactional: h.Transactional()}
	packed, err := record.Recompress(batch, v.readOptions(), stamp, c)
	if err != nil {
		return nil, badAppend(errcode.InvalidRecord, v.partition, err)
	}
	return packed, nil
}

func newValidator(l *Log, origin Origin, epoch int32, now time.Time) *validator {
	return &validator{partition: l.partition, config: l.config.Load(), codecs: l.codecs, origin: origin, epoch: epoch, now: millis(now)}
}
