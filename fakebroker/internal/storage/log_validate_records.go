package storage

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/record"
)

// records checks the format, key and timestamp of every record of a batch.
func (v *validator) records(batch []byte, h *record.BatchHeader) (record.Found, error) {
	if v.origin == FromRaft || h.Control() {
		return record.Found{Count: h.Count, MaxTimestamp: h.MaxTimestamp}, nil
	}
	checks := record.Checks{Keys: v.config.CleanupCompact}
	if v.config.MessageTimestampType == CreateTime {
		checks.MinTimestamp, checks.MaxTimestamp = v.timestampBounds()
	}
	found, err := record.CheckRecords(batch, v.readOptions(), checks)
	switch {
	case errors.Is(err, compress.ErrCorrupt):
		return found, v.unreadable(err)
	case err != nil: // also compress.ErrTooLarge, whatever the topic allows
		return found, badAppend(errcode.InvalidRecord, v.partition, err)
	}
	if err := v.sizes(batch, h); err != nil {
		return found, err
	}
	if h.LogAppendTime() && v.config.MessageTimestampType == LogAppendTime {
		return found, v.stampedByProducer(h)
	}
	if len(found.Errors) > 0 {
		return found, v.recordErrors(batch, found.Errors)
	}
	return found, nil
}

// unreadable rejects records that cannot be decompressed. Apache Kafka has no error code for its codecs' exceptions,
// and responds with UNKNOWN_SERVER_ERROR and the log start offset. This does the same.
func (v *validator) unreadable(err error) error {
	return badAppend(errcode.UnknownServerError, v.partition, err)
}

// sizes rejects a compressed batch with a record larger than max.decompressed.message.bytes. As in Kafka, the limit
// does not apply to uncompressed batches.
func (v *validator) sizes(batch []byte, h *record.BatchHeader) error {
	limit := int(v.config.MaxDecompressedMessageBytes)
	if h.Codec() == compress.None || limit >= compress.BrokerLimit {
		return nil
	}
	larger := 0
	err := record.Outlines(batch, v.readOptions(), func(r *record.Outline) bool {
		if r.Size > limit {
			larger = r.Size
		}
		return larger == 0
	})
	if err != nil {
		return v.unreadable(err)
	}
	if larger > 0 {
		return refuse(errcode.InvalidRecord, "Invalid record size: %d exceeds the configured maximum record size of %d.", larger, limit)
	}
	return nil
}

// timestampBounds returns the range that message.timestamp.before.max.ms and .after.max.ms allow around now.
func (v *validator) timestampBounds() (lowest, highest int64) {
	lowest = v.now - v.config.MessageTimestampBeforeMaxMs // no overflow: both are >= 0
	return lowest, addMillis(v.now, v.config.MessageTimestampAfterMaxMs)
}

func (v *validator) stampedByProducer(h *record.BatchHeader) error {
	errs := make([]RecordError, 0, min(h.Count, 100))
	for i := range cap(errs) {
		errs = append(errs, RecordError{BatchIndex: int32(i),
			Message: "Invalid timestamp type in message. Producer should not set timestamp type to LogAppendTime."})
	}
	return refuseRecords(errs, true)
}

func (v *validator) recordErrors(batch []byte, found []*record.RecordError) error {
	faulty := v.faulty(batch, found)
	errs := make([]RecordError, len(found))
	anyTime := false
	for i, e := range found {
		errs[i].BatchIndex = e.Index
		r := faulty[e.Index]
		switch {
		case errors.Is(e.Err, record.ErrTimestamp):
			anyTime = true
			errs[i].Message = fmt.Sprintf("Timestamp %d of message with offset %d is out of range. The timestamp should be within [%d, %d]",
				r.Timestamp, r.Offset, v.now-v.config.MessageTimestampBeforeMaxMs, v.now+v.config.MessageTimestampAfterMaxMs)
			errs[i].Reason = v.timestampReason(r.Timestamp)
		case v.config.CleanupCompact && r.NullKey:
			errs[i].Message = "Compacted topic cannot accept message without key in topic partition " + v.partition.String()
		default:
			errs[i].Message = e.Err.Error()
		}
	}
	return refuseRecords(errs, anyTime)
}

func (v *validator) faulty(batch []byte, found []*record.RecordError) map[int32]record.Outline {
	records := make(map[int32]record.Outline, len(found))
	_ = record.Outlines(batch, v.readOptions(), func(r *record.Outline) bool {
		if found[len(records)].Index == r.Index {
			records[r.Index] = *r
		}
		return len(records) < len(found)
	})
	return records
}

func refuseRecords(errs []RecordError, anyTime bool) error {
	if anyTime {
		return &Error{Code: errcode.InvalidTimestamp, Message: "One or more records have been rejected due to invalid timestamp", Records: errs}
	}
	shown := make([]string, 0, 3)
	for _, e := range errs[:min(3, len(errs))] {
		shown = append(shown, fmt.Sprintf("RecordError(batchIndex=%d, message='%s')", e.BatchIndex, e.Message))
	}
	return &Error{Code: errcode.InvalidRecord, Records: errs, Message: fmt.Sprintf(
		"One or more records have been rejected due to %d record errors in total, and only showing the first three errors at most: [%s]",
		len(errs), strings.Join(shown, ", "))}
}

// timestampReason says in dates which limit a timestamp exceeds.
func (v *validator) timestampReason(timestamp int64) string {
	side, limit := "after", v.config.MessageTimestampAfterMaxMs
	if timestamp < v.now {
		side, limit = "before", v.config.MessageTimestampBeforeMaxMs
	}
	date := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }
	return fmt.Sprintf("the timestamp %s is too far %s the broker's time, %s: message.timestamp.%s.max.ms is %d",
		date(timestamp), side, date(v.now), side, limit)
}
