package producer

import (
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer/machine"
)

// A topic may be deleted and created again between two refreshes of metadata. The producer keeps these by the topic's
// name, and all of them start again then:
//
//	id and number of partitions               topic.grow
//	leaders, and the sticky partition         loop.learn
//	leader epochs, back-offs and sequences    machine.TopicReplaced
//
// Records that wait go to the new topic. If it lacks their partition, they fail after delivery.timeout.ms.

// fewerToBelieve is how many topologies in a row must show fewer partitions of a topic without an id. One may come from
// a broker that does not know new partitions yet.
const fewerToBelieve = 3

// detectReplacement reports whether known is another topic than the one that the producer has used under this name.
// version is that of its topology.
func (t *topic) detectReplacement(known *client.Topic, version int64) bool {
	if old := *t.id.Load(); !known.ID.IsZero() && old != known.ID {
		return true
	}
	parts := *t.parts.Load()
	for i := range known.Partitions {
		// The client lets an epoch go back only if it takes the higher one for that of a deleted topic.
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
	return t.fewer >= fewerToBelieve
}

// restart drops what the partitions of a replaced topic know. The caller then names the leader of each.
func (l *loop) restart(t *topic) {
	l.p.cl.Logger().Info("kafka: the topic seems to have been created again, and the producer goes on with the new one",
		"topic", t.name)
	t.fewer = 0
	for _, pt := range *t.parts.Load() {
		pt.known = false
		l.event(machine.Event{Kind: machine.TopicReplaced, Partition: pt.m})
	}
}
