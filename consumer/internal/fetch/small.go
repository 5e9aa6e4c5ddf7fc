package fetch

import (
	"math"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/memory"
)

// This file applies memory.Topics to the fetches.
//
// A broker has one fetch at a time. If that were parked, or waited for the budget, no topic would get records from that
// broker. So while a usual fetch would have to wait, the plans have only small fetches, of the topics that run out. Those
// reserve nothing, and count when their response arrives.

// smallFetches is the state of that. Driver.mu protects it.
type smallFetches struct {
	only     bool // the last plan had only small fetches
	watching bool // it has held topics back; see watchTopics
}

// recheckEvery is the longest time between two plans while a topic is held back. Nothing announces that other topics or
// other consumers hold less memory.
const recheckEvery = 250 * time.Millisecond

// fetchesWouldWait reports whether a usual fetch would keep a topic from its small one. The records of a loop wait for
// each other in any case, and a single topic gets a fetch as soon as the application is idle. d.mu is held.
func (d *Driver) fetchesWouldWait(takesTurns bool) bool {
	return d.hasStandIn() || (len(d.topics) > 1 && d.prefetch.busy.Load() && !d.hasRoomAhead(takesTurns))
}

// firstFetchIsDue reports whether one of several topics with a backlog has had no records yet, and could get some. That
// goes before further turns, or the partitions of the first topic would fill the budget at each start. d.mu is held.
func (d *Driver) firstFetchIsDue() bool {
	if len(d.topics) == 1 {
		return false
	}
	s := d.topicState()
	for _, t := range d.topics {
		untouched := t.recordBytes.Load() == 0 && t.held() == 0
		if untouched && s.Serves(t.all(s)) && d.hasBacklog(t) {
			return true
		}
	}
	return false
}

// hasBacklog reports whether a fetch of the topic would bring records. d.mu is held.
func (d *Driver) hasBacklog(t *topicStock) bool {
	for c := range t.cells {
		known, at := d.machine.Of(c.TopicPartition), c.offset.Load()
		isFetched := known.Failing.IsZero() && !c.paused() && c.err == nil
		if isFetched && 0 <= at && at < known.End {
			return true
		}
	}
	return false
}

// TopicWaits reports whether the application has no record of a topic, while others take turns under the budget.
func (d *Driver) TopicWaits(topic string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.topicWaits(topic)
}

func (d *Driver) topicWaits(topic string) bool {
	t := d.topics[topic]
	return t != nil && d.small.watching && d.turns.rationed.Load() && t.unfinished.Load() == 0
}

// onlySmall returns the ration of a plan that has only small fetches. With first, short backlogs wait for the first fetch
// of another topic. d.mu is held.
func (d *Driver) onlySmall(s memory.Topics, first bool) machine.Rationed {
	d.endStarving(s)
	isSmall := func(tp machine.TopicPartition, unread int64) bool {
		t := d.topics[tp.Topic].all(s)
		goesNow := !first || unread == 0
		return s.Serves(t) || (goesNow && s.ServesSmallLags(t) && d.isSmall(tp, unread))
	}
	return machine.Rationed{Turn: math.MaxInt32, IsSmall: isSmall, Strict: true}
}

// smallOrServed returns which partitions are fetched between the turns of a budget. d.mu is held.
func (d *Driver) smallOrServed(s memory.Topics) func(machine.TopicPartition, int64) bool {
	return func(tp machine.TopicPartition, unread int64) bool {
		return d.isSmall(tp, unread) || s.Serves(d.topics[tp.Topic].all(s))
	}
}

// shrink makes a small fetch of one that is not sent yet. d.mu is held.
func (d *Driver) shrink(f *machine.Fetch, s memory.Topics) {
	f.MaxBytes = int32(min(int64(f.MaxBytes), s.SmallFetch(d.brokers)))
	f.Backlog = min(f.Backlog, f.MaxBytes)
}

// servedTopics returns how many topics would get a small fetch now. d.mu is held.
func (d *Driver) servedTopics(s memory.Topics) (n int) {
	for _, t := range d.topics {
		if s.Serves(t.all(s)) {
			n++
		}
	}
	return n
}

func (d *Driver) servesAll(s memory.Topics) bool { return d.servedTopics(s) == len(d.topics) }
