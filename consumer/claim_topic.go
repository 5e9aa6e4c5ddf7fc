package consumer

import (
	"github.com/ottla-kafka/ottla/consumer/internal/hooks"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/wire"
)

// life is a claim for as long as one topic has its name. All offsets that the claim keeps are of this topic, and so are the records
// that point here. topic is set at most once, under group.mu, before any record does.
type life struct {
	*claim
	topic wire.UUID // zero: not known yet, or the broker has no ids
}

func init() {
	hooks.TopicID = func(r any) (id wire.UUID) {
		if l := r.(*Record).claim; l != nil {
			id = l.topic
		}
		return id
	}
}

// followTopic starts the claim anew if the reader has come to another topic. Records of the deleted one that wait for a handler are
// dropped. g.mu is held, and the claim has a cell.
func (c *claim) followTopic() {
	switch id := c.cell.TopicID(); {
	case id == c.life.topic || c.final != nil:
	case c.life.topic.IsZero():
		c.life.topic = id
	default:
		c.life = &life{c, id}
		c.committed, c.tried, c.sought = nowhere, nowhere, nil
		c.seen, c.first, c.top = -1, -1, -1
		c.forget()
	}
}

// offset is a position of this claim as it is committed: for the topic that it was reached in, not for another that took its name.
func (l *life) offset(p position) Offset { return offsetOf(p).WithTopicID(l.topic) }

// rewind lets the records from a position of this claim on be handed out again. g.mu is held.
func (c *claim) rewind(to position) {
	c.g.c.driver.Step(machine.Sought{TopicPartition: c.TopicPartition, To: machine.AtPosition(to), TopicID: c.life.topic})
}

// outdated tells that the client knows of a newer topic than the one that the claim's offsets are of. g.mu is held.
func (c *claim) outdated() bool {
	now := c.g.c.cl.Topology().Topic(c.Topic)
	return now != nil && !now.ID.IsZero() && !c.life.topic.IsZero() && now.ID != c.life.topic
}

// rememberTopic notes which topic a member read, before it stops. A group takes the partitions of a deleted topic away, so the next
// claim has to notice the replacement. g.mu is held.
func (c *claim) rememberTopic() {
	if id := c.g.c.driver.Of(c.TopicPartition).TopicID; c.g.alone == nil && !id.IsZero() {
		c.g.lastRead[c.TopicPartition] = id
	}
}
