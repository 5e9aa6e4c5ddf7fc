package producer

import (
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer/internal/machine"
)

// A topic may be deleted and created again between two metadata refreshes. The producer keeps this state by topic name,
// and resets all of it then:
//
//	id and number of partitions               topic.grow
//	leaders, and the sticky partition         loop.updateTopic
//	the limit for batches                     loop.restart
//	leader epochs, back-offs and sequences    machine.TopicReplaced
//
// Buffered records go to the new topic. If it lacks their partition, they fail after delivery.timeout.ms.

// shrinkConfirmations is how many consecutive topologies must show fewer partitions before a topic without an id counts
// as recreated. A single one may come from a broker that has not heard of new partitions yet.
const shrinkConfirmations = 3

// detectReplacement reports whether the topic was deleted and created again. version is that of the topology that known
// comes from.
func (t *topic) detectReplacement(known *client.Topic, version int64) bool {
	if old := *t.id.Load(); !known.ID.IsZero() && old != known.ID {
		return true
	}
	parts := *t.parts.Load()
	for i := range known.Partitions {
		// The client lowers a leader epoch only when it concludes that the topic was recreated or restored.
		if kp := &known.Partitions[i]; int(kp.ID) < len(parts) && kp.LeaderEpoch >= 0 && kp.LeaderEpoch < parts[kp.ID].epoch {
			return true
		}
	}
	switch {
	case !known.ID.IsZero() || partitionCount(known) >= t.view.Load().Partitions:
		t.fewer = 0
	case version != t.fewerAt:
		t.fewer, t.fewerAt = t.fewer+1, version
	}
	return t.fewer >= shrinkConfirmations
}

// restart resets the partitions of a recreated topic. The caller must then set the leader of each.
func (l *loop) restart(t *topic) {
	l.p.cl.Logger().Info("kafka: the topic seems to have been created again or restored, and the producer goes on with the new one",
		"topic", t.name)
	t.fewer = 0
	t.limit.Forget()
	for _, pt := range *t.parts.Load() {
		pt.known = false
		l.event(machine.Event{Kind: machine.TopicReplaced, Partition: pt.m})
	}
}
