package groupmember

import "github.com/ottla-kafka/ottla/wire"

// Offset is a committed offset: that of the next record to process. Use Offset{At: 42}.
type Offset struct {
	// At is the offset.
	At int64
	// Metadata is any text, for administrators to see. At most offset.metadata.max.bytes (4096).
	Metadata string

	epoch int32     // one more than the epoch, so that zero means unknown
	topic wire.UUID // zero: whatever topic has the name when the commit is called
}

// WithEpoch returns the offset with the leader epoch of the record before it. With an epoch, consumers notice if that record
// was lost. A negative epoch means unknown.
func (o Offset) WithEpoch(epoch int32) Offset {
	o.epoch = max(epoch, -1) + 1
	return o
}

// WithTopicID returns the offset for the topic with this id. If that topic was deleted and created again, the commit fails with
// UNKNOWN_TOPIC_ID, and no records of the new topic are skipped. Without an id, Commit takes the topic that has the name when
// it is called.
func (o Offset) WithTopicID(id wire.UUID) Offset {
	o.topic = id
	return o
}

// TopicID returns the id that WithTopicID has set, or zero.
func (o Offset) TopicID() wire.UUID { return o.topic }

// Epoch returns the leader epoch, or -1 if it is unknown.
func (o Offset) Epoch() int32 { return o.epoch - 1 }
