package output

import (
	"encoding/binary"
	"math"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/producer"
)

// An Output keeps its records as plain bytes. That is a copy, so a small output keeps no fetch response alive, and the
// garbage collector has no pointers to follow in it. The format never leaves the process:
//
//	record  timestamp (8 bytes), partition (4), number of headers (4), topic, key, value, headers
//	header  key, value
//	field   its length plus one (4), or zero for null; its bytes
//	input   offset (8), zero (4), inputMark (4); it precedes the records of each input that was merged

const (
	fixedBytes  = 8 + 4 + 4
	lengthBytes = 4
	noTimestamp = math.MinInt64
	inputMark   = math.MaxUint32
)

var order = binary.LittleEndian

// Add appends a copy of a record.
func (o *Output) Add(r *producer.Record) {
	payload := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		payload += len(h.Key) + len(h.Value)
	}
	timestamp := int64(noTimestamp)
	if !r.Timestamp.IsZero() {
		timestamp = r.Timestamp.UnixMilli()
	}
	partition, _ := r.Partition() // -1 if there is none, also for Record.To

	fields := 3 + 2*len(r.Headers)
	b := slices.Grow(o.data, fixedBytes+fields*lengthBytes+len(r.Topic)+payload)
	b = order.AppendUint64(b, uint64(timestamp))
	b = order.AppendUint32(b, uint32(partition))
	b = order.AppendUint32(b, uint32(len(r.Headers)))
	b = appendString(b, r.Topic)
	b = appendBytes(b, r.Key)
	b = appendBytes(b, r.Value)
	for _, h := range r.Headers {
		b = appendString(b, h.Key)
		b = appendBytes(b, h.Value)
	}

	o.data = b
	o.payload += int64(payload)
	o.addTopic(r.Topic)
}

func appendInput(b []byte, offset int64) []byte {
	b = order.AppendUint64(b, uint64(offset))
	b = order.AppendUint32(b, 0)
	return order.AppendUint32(b, inputMark)
}

func appendString(b []byte, field string) []byte {
	return append(order.AppendUint32(b, uint32(len(field)+1)), field...)
}

func appendBytes(b, field []byte) []byte {
	if field == nil {
		return order.AppendUint32(b, 0)
	}
	return append(order.AppendUint32(b, uint32(len(field)+1)), field...)
}

// A Reader decodes the records of one Output after the other.
type Reader struct {
	// Record is the result of Next, and is valid until its next call. Input is the offset of the record that has led to it.
	Record producer.Record
	Input  int64
	rest   []byte
}

// Open begins with the first record of o.
func (d *Reader) Open(o *Output) { d.rest, d.Input = o.data, o.first }

// Next decodes a record. It returns false if none is left.
func (d *Reader) Next() bool {
	if len(d.rest) == 0 {
		return false
	}
	if order.Uint32(d.rest[12:]) == inputMark { // an input without records is never merged
		d.Input = int64(order.Uint64(d.rest))
		d.rest = d.rest[fixedBytes:]
	}

	r := &d.Record
	timestamp := int64(order.Uint64(d.rest))
	partition := int32(order.Uint32(d.rest[8:]))
	headers := int(order.Uint32(d.rest[12:]))
	d.rest = d.rest[fixedBytes:]

	r.Timestamp = time.Time{}
	if timestamp != noTimestamp {
		r.Timestamp = time.UnixMilli(timestamp)
	}
	if before, _ := r.Partition(); before != partition {
		*r = r.To(partition)
	}
	d.name(&r.Topic)
	r.Key = d.field()
	r.Value = d.field()
	r.Headers = slices.Grow(r.Headers[:0], headers)[:headers]
	for i := range r.Headers {
		d.name(&r.Headers[i].Key)
		r.Headers[i].Value = d.field()
	}
	return true
}

func (d *Reader) field() []byte {
	length := int(order.Uint32(d.rest)) - 1
	d.rest = d.rest[lengthBytes:]
	if length < 0 {
		return nil
	}
	field := d.rest[:length:length]
	d.rest = d.rest[length:]
	return field
}

// name decodes a string. It allocates only if that differs from the one in the last record.
func (d *Reader) name(s *string) {
	if field := d.field(); string(field) != *s {
		*s = string(field)
	}
}
