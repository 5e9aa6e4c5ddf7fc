package producer

import (
	"time"

	"github.com/ottla-kafka/ottla/producer/internal/headers"
	"github.com/ottla-kafka/ottla/wire/record"
)

// Header is one header of a record. A nil Value is null.
type Header struct {
	Key   string
	Value []byte
}

// Headers are the headers of a record, in order. A key may occur more than once. Records of package consumer use the
// same type, so their headers can be sent again as they are.
type Headers []Header

// Get returns the value of the last header with that key, and nil if there is none.
func (h Headers) Get(key string) []byte {
	for i := len(h) - 1; i >= 0; i-- {
		if h[i].Key == key {
			return h[i].Value
		}
	}
	return nil
}

// Set removes all headers that have the given key, and appends one header with the new value. It allocates a new slice
// and leaves the old one unchanged. You can therefore call it on the headers of a consumed record, or on headers that
// several records share.
func (h *Headers) Set(key string, value []byte) {
	out := make(Headers, 0, len(*h)+1)
	for _, header := range *h {
		if header.Key != key {
			out = append(out, header)
		}
	}
	*h = append(out, Header{Key: key, Value: value})
}

// wire converts the headers for the encoder.
func (h Headers) wire() []record.Header { return headers.Wire(h) }

// Record is a record to send. Once [Producer.Submit] or [Producer.Send] has returned, you may reuse its byte slices.
type Record struct {
	// Topic is required.
	Topic string
	// Key and Value may be empty or nil. nil is sent as null. In a compacted topic, a null value is a tombstone: it
	// deletes the key.
	Key, Value []byte
	// Headers are optional.
	Headers Headers
	// Timestamp has a precision of milliseconds. The zero value means the current time. Records that are sent in quick
	// succession share one reading of the clock, so their timestamps may be up to 2 ms early.
	Timestamp time.Time

	partition int32 // the partition from To, plus one; zero if none was set
}

// To returns a copy of the record with its partition set. Without To, the partitioner chooses the partition, by default
// from the key.
func (r Record) To(partition int32) Record {
	r.partition = partition + 1
	return r
}

// Partition returns the partition that [Record.To] has set, and whether To has set one.
func (r Record) Partition() (partition int32, ok bool) { return r.partition - 1, r.partition != 0 }

// Ack says where a record is in the log.
type Ack struct {
	Topic     string
	Partition int32
	// Offset is -1 if the broker did not report it. That happens with AcksNone, and can happen when a retry finds that
	// the record was already written.
	Offset int64
	// Timestamp is the record's timestamp. If the topic has message.timestamp.type=LogAppendTime, it is the time that
	// the broker assigned.
	Timestamp time.Time
}

// noAck is the Ack of a record whose place is unknown.
func noAck(topic string) Ack { return Ack{Topic: topic, Partition: -1, Offset: -1} }
