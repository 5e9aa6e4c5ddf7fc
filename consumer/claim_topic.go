package consumer

import (
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/wire"
)

// incarnation is the part of a claim's lifetime that belongs to one topic id. A topic that is deleted and created again starts
// a new one. All offsets of the claim, and the records that point here, belong to that id. topic is set at most once,
// under group.mu, before any record points here.
type incarnation struct {
	*claim
	topic wire.UUID // zero if not known yet, or if the broker has no topic ids
}

// followTopic resets the claim if the reader has moved to a new topic of the same name. Records of the deleted topic
// that wait for a handler are dropped. g.mu is held, and c.cell is not nil.
func (c *claim) followTopic() {
	switch id := c.cell.TopicID(); {
	case id == c.incarnation.topic || c.frozen():
	case c.incarnation.topic.IsZero():
		c.incarnation.topic = id
	default:
		c.incarnation = &incarnation{c, id}
		c.committed = nowhere
		c.loop.forgetTransaction()
		c.first = -1
		c.deliveredEnd = -1
		c.tracker.Reset()
	}
}

// offset converts a position to an Offset with this topic's id, so that it is never committed for a newer topic of the
// same name.
func (l *incarnation) offset(p position) Offset { return offsetOf(p).WithTopicID(l.topic) }

// rewind seeks back, so that the records from the given position on are delivered again. g.mu is held.
func (c *claim) rewind(to position) {
	c.g.cfg.Driver.Step(machine.Sought{TopicPartition: c.TopicPartition, To: machine.AtPosition(to), TopicID: c.incarnation.topic})
}

// outdated reports whether the claim's topic was deleted and created again, according to the client's metadata. g.mu is
// held.
func (c *claim) outdated() bool {
	now := c.g.cfg.Client.Topology().Topic(c.Topic)
	return now != nil && !now.ID.IsZero() && !c.incarnation.topic.IsZero() && now.ID != c.incarnation.topic
}

// rememberTopic saves the id of the topic that the claim has read, before it stops. A group revokes the partitions of a
// deleted topic, so it is the next claim that has to notice the replacement. g.mu is held.
func (c *claim) rememberTopic() {
	if id := c.g.cfg.Driver.Of(c.TopicPartition).TopicID; c.g.standalone == nil && !id.IsZero() {
		c.g.lastRead[c.TopicPartition] = id
	}
}
