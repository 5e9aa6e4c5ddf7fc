package group

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
)

// expireOffsets runs every offsets.retention.check.interval.ms. It deletes expired offsets, and groups without members
// and offsets.
//
// The retention period of an offset starts as follows (KIP-211):
//
//	classic, never joined                    at its commit
//	classic, Empty                           when the group became empty
//	classic of protocol type consumer        at its commit, for topics that no member subscribes to
//	classic of another type, with members    never
//	consumer, streams                        at its commit, for topics that no member subscribes to
//
// An offset with a pending transactional commit does not expire, nor does its group.
func (m *Machine) expireOffsets(now time.Time, out *coordinator.Result) {
	out.Divisible = true
	for _, g := range m.sorted() {
		left := 0
		for _, topic := range g.offsets.topics() {
			if g.protocol.subscribed(topic) {
				left += len(g.offsets.byTopic[topic])
				continue
			}
			for _, p := range g.offsets.partitions(topic) {
				c, _ := g.offsets.get(topic, p)
				if g.pending.has(topic, p) || !m.expired(now, g, c) {
					left++
					continue
				}
				offsetTombstone(out, g.id, topic, p)
			}
		}
		if left > 0 || !g.pending.empty() {
			continue
		}
		if g.protocol.expirable() {
			g.protocol.tombstones(out)
		}
		m.changed(g.id, out)
	}
}

func (m *Machine) expired(now time.Time, g *group, c committed) bool {
	if c.expires >= 0 {
		return now.UnixMilli() >= c.expires
	}
	since := c.at
	if cg, ok := g.protocol.(*classicGroup); ok {
		switch {
		case cg.protocolType == "":
		case cg.state == Empty:
			if cg.since >= 0 {
				since = cg.since
			}
		case cg.subscription() == nil:
			return false
		}
	}
	return now.UnixMilli()-since >= m.set.retention.Milliseconds()
}
