package fakebroker

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
)

// EventKind says what an Event is about.
type EventKind uint8

// Kinds of events.
const (
	BrokerStarted     EventKind = iota + 1 // it serves clients
	BrokerEnded                            // it was stopped or killed
	BrokerFenced                           // the controller has fenced it
	BrokerUnfenced                         // the controller has unfenced it
	ControllerElected                      // it is the active controller
	LeaderElected                          // a partition has another leader
	LeaderLost                             // a partition has no leader
	ISRShrank                              // a replica left the in-sync replicas
	ISRExpanded                            // a replica joined the in-sync replicas
)

// Event is a change in the cluster. See Cluster.Events.
type Event struct {
	At        time.Time
	Kind      EventKind
	Broker    int32
	Topic     string // empty unless the event is about a partition
	Partition int32
	Err       error // with BrokerEnded: why the broker stopped by itself, or nil
}

var eventTexts = map[EventKind]string{
	BrokerStarted: "has started", BrokerEnded: "has ended", BrokerFenced: "is fenced", BrokerUnfenced: "takes part again",
	ControllerElected: "is the active controller", LeaderElected: "is the leader", LeaderLost: "was the leader, and now there is none",
	ISRShrank: "is out of sync", ISRExpanded: "is in sync",
}

// String returns the event in words, without its time: "orders-0: broker 2 is the leader".
func (e Event) String() string {
	text := fmt.Sprintf("broker %d %s", e.Broker, eventTexts[e.Kind])
	if e.Err != nil {
		text += ": " + e.Err.Error()
	}
	if e.Topic == "" {
		return text
	}
	return fmt.Sprintf("%s-%d: %s", e.Topic, e.Partition, text)
}

// Events returns the changes since the cluster started, oldest first: broker stops and starts, elections, and changes
// of the in-sync replicas (ISR). The cluster keeps the last 10,000 events. Print them when a failover test fails.
func (k *Cluster) Events() []Event {
	j := &k.journal
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.events[max(0, len(j.events)-keptEvents):])
}

const keptEvents = 10_000

// journal holds the events of a cluster. Every broker reports every metadata change, and only the first report counts.
type journal struct {
	mu     sync.Mutex
	begun  bool // false during the cluster's start, which records no events
	events []Event
	counts [ISRExpanded + 1]int64
	image  hidden // the newest *image.Image
	epoch  int32  // of the newest active controller

	leaderEpoch int32 // the highest that a partition has changed to; its topic may be deleted by now
}

func (j *journal) begin() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.begun = true
}

func (j *journal) add(e Event) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.addLocked(e)
}

// addLocked is add with j.mu held.
func (j *journal) addLocked(e Event) {
	if !j.begun {
		return
	}
	if len(j.events) == 2*keptEvents {
		j.events = slices.Delete(j.events, 0, keptEvents)
	}
	e.At = time.Now()
	j.events = append(j.events, e)
	j.counts[e.Kind]++
}

// newController is called when the broker learns of a new active controller.
func (b *broker) newController() {
	defer b.k.changes.Notify()
	d, j := metadataOf(b), &b.k.journal
	if d == nil {
		return
	}
	l := d.Quorum().Leader()
	j.mu.Lock()
	defer j.mu.Unlock()
	if l.LeaderID >= 0 && l.Epoch > j.epoch {
		j.epoch = l.Epoch
		j.addLocked(Event{Kind: ControllerElected, Broker: l.LeaderID})
	}
}

// journalMetadata records the events between the newest known image and img.
func journalMetadata(j *journal, img *image.Image, delta *image.Delta) {
	j.mu.Lock()
	defer j.mu.Unlock()
	old := reveal[image.Image](j.image)
	if old != nil && offsetOf(img) <= offsetOf(old) {
		return
	}
	j.image = img
	if old == nil || !j.begun {
		return
	}
	if offsetOf(delta.Base()) != offsetOf(old) {
		delta = image.Between(old, img)
	}
	for _, id := range delta.Brokers() {
		switch was, is := old.Alive(id), img.Alive(id); {
		case was && !is:
			j.addLocked(Event{Kind: BrokerFenced, Broker: id})
		case is && !was:
			j.addLocked(Event{Kind: BrokerUnfenced, Broker: id})
		}
	}
	for _, t := range delta.Topics() {
		for _, i := range t.Partitions() {
			if was, is := t.Old.Partition(i), t.New.Partition(i); was != nil && is != nil {
				j.partition(t.Name(), was, is)
			}
		}
	}
}

func (j *journal) partition(topic string, was, is *image.Partition) {
	j.leaderEpoch = max(j.leaderEpoch, is.LeaderEpoch)
	note := func(kind EventKind, broker int32) {
		j.addLocked(Event{Kind: kind, Broker: broker, Topic: topic, Partition: is.ID})
	}
	for _, id := range was.ISR {
		if !slices.Contains(is.ISR, id) {
			note(ISRShrank, id)
		}
	}
	for _, id := range is.ISR {
		if !slices.Contains(was.ISR, id) {
			note(ISRExpanded, id)
		}
	}
	switch is.Leader {
	case was.Leader:
	case image.NoLeader:
		note(LeaderLost, was.Leader)
	default:
		note(LeaderElected, is.Leader)
	}
}

func offsetOf(img *image.Image) int64 {
	offset, _ := img.Offset()
	return offset
}
