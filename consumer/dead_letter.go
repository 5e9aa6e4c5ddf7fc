package consumer

import (
	"github.com/ottla-kafka/ottla/consumer/internal/letter"
)

// These headers are added to a dead letter (a record in a dead-letter topic), after the record's own headers. They have
// the names that Apache Kafka's brokers use for the dead letters of share groups (KIP-1191). Their values are text.
const (
	HeaderDeadTopic     = "__dlq.errors.topic"
	HeaderDeadPartition = "__dlq.errors.partition"
	HeaderDeadOffset    = "__dlq.errors.offset"
	HeaderDeadGroup     = "__dlq.errors.group"
	HeaderDeadCount     = "__dlq.errors.delivery.count"
	HeaderDeadMessage   = "__dlq.errors.message"
)

// HeaderDeadTimestamp has the timestamp of the failed record, in milliseconds since 1970. The dead letter's own
// timestamp is the time of the failure, so that its retention period starts then. The dead letters that brokers write
// for share groups lack this header.
const HeaderDeadTimestamp = "__dlq.errors.timestamp"

// forLetter converts a record for package letter. It undoes the interceptors.
func forLetter(r *Record) letter.Record {
	if r.raw != nil {
		return *r.raw
	}
	return letter.Record{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp,
		Key: r.Key, Value: r.Value, Headers: r.Headers}
}

// restore turns a letter into the record that has failed, unless its headers name no topic. The record keeps the
// letter's claim, by which CommitRecords knows a retry.
func restore(r *Record) {
	o, ok := letter.Original(forLetter(r))
	if !ok {
		return
	}
	r.Topic, r.Partition = o.Topic, o.Partition
	r.Offset, r.Timestamp = o.Offset, o.Timestamp
	r.Headers = o.Headers
	if o.Raw {
		r.raw = new(o)
	}
	r.LeaderEpoch = -1
}
