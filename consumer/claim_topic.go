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
func (cl *claim) followTopic() {
	switch id := cl.cell.TopicID(); {
	case id == cl.incarnation.topic || cl.frozen():
	case cl.incarnation.topic.IsZero():
		cl.incarnation.topic = id
	default:
		cl.incarnation = &incarnation{cl, id}
		cl.committed = nowhere
		cl.loop.forgetTransaction()
		cl.first = -1
		cl.deliveredEnd = -1
		cl.tracker.Reset()
	}
}

// offset converts a position to an Offset with this topic's id, so that it is never committed for a newer topic of the
// same name.
func (in *incarnation) offset(p position) Offset { return offsetOf(p).WithTopicID(in.topic) }

// rewind seeks back, so that the records from the given position on are delivered again. g.mu is held.
func (cl *claim) rewind(to position) {
	cl.g.cfg.Driver.Step(machine.Sought{TopicPartition: cl.TopicPartition, To: machine.AtPosition(to), TopicID: cl.incarnation.topic})
}

// outdated reports whether the claim's topic was deleted and created again, according to the client's metadata. g.mu is
// held.
func (cl *claim) outdated() bool {
	now := cl.g.cfg.Client.Topology().Topic(cl.Topic)
	return now != nil && !now.ID.IsZero() && !cl.incarnation.topic.IsZero() && now.ID != cl.incarnation.topic
}

// rememberTopic saves the id of the topic that the claim has read, before it stops. A group revokes the partitions of a
// deleted topic, so it is the next claim that has to notice the replacement. g.mu is held.
func (cl *claim) rememberTopic() {
	if id := cl.g.cfg.Driver.Of(cl.TopicPartition).TopicID; cl.g.standalone == nil && !id.IsZero() {
		cl.g.lastRead[cl.TopicPartition] = id
	}
}
