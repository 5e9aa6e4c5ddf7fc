package consumer

import (
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/letter"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/record"
)

// TopicPartition names one partition of one topic. It is comparable.
type TopicPartition = client.TopicPartition

// Position is the offset of the next record to read.
type Position struct {
	Offset int64
	// Epoch is the leader epoch of the previous record, or -1 if unknown. It lets a consumer that starts with
	// AtPosition detect that the log was truncated.
	Epoch int32
}

type position = machine.Position // Position, as the internal packages have it

// Headers are the headers of a record, in order. Producers use the same type, so headers that were read can be sent
// again.
type Headers = producer.Headers

// Record is one record that was read. Do not write to the bytes of its key, value and headers. They stay valid for as
// long as you keep them, unless [ReuseMemory] is set. A null key or a null value (a tombstone) is nil. An empty key or
// value is not nil.
//
// Key and Value are usually parts of a larger fetch response, which stays in memory while you keep either of them. To
// keep a small value for a long time, copy it.
type Record struct {
	Topic         string
	Partition     int32
	LeaderEpoch   int32 // epoch of the leader that wrote the record; -1 if unknown
	Offset        int64
	Timestamp     time.Time // millisecond precision; the zero Time if the record has none
	TimestampType TimestampType
	Key, Value    []byte
	Headers       Headers

	claim *claims.TopicGeneration // set in a group: the record can be committed only while this claim lasts
	raw   *letter.Record          // set in a group with interceptors: the record before them
}

// TopicPartition returns the partition that the record was read from.
func (r Record) TopicPartition() TopicPartition {
	return TopicPartition{Topic: r.Topic, Partition: r.Partition}
}

// recordID names a record, and keeps none of its bytes in memory.
type recordID struct {
	TopicPartition
	offset int64
}

func idOf(r *Record) recordID { return recordID{r.TopicPartition(), r.Offset} }

// TopicID returns the id of the record's topic, as Kafka's tools print it. A recreated topic has a new id, and begins its
// offsets again. So store the id wherever an offset identifies a record. It is "" without [Group], in a retry topic, and
// before Kafka 2.8.
func (r Record) TopicID() string {
	in := r.claim
	if in == nil || in.Group.Config.Serves != nil || in.TopicID.IsZero() {
		return ""
	}
	return in.TopicID.String()
}

// Forward returns a record to send to another topic, with the key, value and headers of r. To change the headers,
// append to them or replace them.
//
// The producer gives the result the current time, because Kafka's retention counts from the timestamp. To keep the time
// of r, set Timestamp.
//
// The result shares its bytes with r. A producer copies them when you send the record. With [ReuseMemory], send it
// before you request the next record.
func (r Record) Forward(topic string) producer.Record {
	return producer.Record{Topic: topic, Key: r.Key, Value: r.Value, Headers: r.Headers}
}

// TimestampType says who set the timestamp of a record (message.timestamp.type).
type TimestampType int8

const (
	// NoTimestamp is the type of records in the oldest message format (magic 0), which has no timestamps.
	NoTimestamp TimestampType = -1
	// CreateTime is set by the producer.
	CreateTime TimestampType = 0
	// LogAppendTime is set by the broker, and is the same for a whole batch.
	LogAppendTime TimestampType = 1
)

// String returns Kafka's name for the type.
func (t TimestampType) String() string {
	switch t {
	case CreateTime:
		return "CreateTime"
	case LogAppendTime:
		return "LogAppendTime"
	}
	return "NoTimestampType"
}

func timestampType(h *record.BatchHeader) TimestampType {
	switch {
	case h.Magic == 0:
		return NoTimestamp
	case h.LogAppendTime():
		return LogAppendTime
	}
	return CreateTime
}

// timestamp converts a record's timestamp. It returns the zero Time for -1, which means none.
func timestamp(ms int64, t TimestampType) time.Time {
	if ms == record.NoTimestamp || t == NoTimestamp {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}

// template builds the Records of one batch, one after the other. Their common fields are set once. For each record the
// loop writes
//
//	t.Key, t.Value = it.KeyValue()
//	t.Timestamp, t.Headers = t.rest(it)
//
// and has it in t.Record. A method that did both would not be inlined. Then the compiler would not know that t is on
// the stack, where pointers need no write barrier. That is a tenth of what reading costs.
type template struct {
	Record
	names []record.Header // headers of the previous record, whose keys the next one probably shares
	space Headers         // preallocated space for the headers of the next records
}

func newTemplate(topic string, partition, leaderEpoch int32, t TimestampType, in *claims.TopicGeneration) template {
	return template{Record: Record{Topic: topic, Partition: partition, LeaderEpoch: leaderEpoch, TimestampType: t, claim: in}}
}

// rest sets the offset, and returns the decoded timestamp and headers.
func (t *template) rest(it *record.Iterator) (time.Time, Headers) {
	t.Offset = it.Offset()
	h := it.Headers()
	if h.Len() == 0 {
		return timestamp(it.Timestamp(), t.TimestampType), nil
	}
	return timestamp(it.Timestamp(), t.TimestampType), t.headers(h)
}

func (t *template) headers(h record.Headers) Headers {
	t.names = h.AppendLike(t.names[:0], t.names)
	n := len(t.names)
	if n == 0 {
		return nil
	}
	if cap(t.space)-len(t.space) < n {
		t.space = make(Headers, 0, max(n, min(8*cap(t.space), 64))) // one allocation serves several records
	}
	at := len(t.space)
	t.space = t.space[:at+n]
	own := t.space[at : at+n : at+n]
	for i := range own {
		own[i].Key, own[i].Value = t.names[i].Key, t.names[i].Value
	}
	return own
}
