package image

import (
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/timeline"
	"github.com/ottla-kafka/ottla/wire"
)

// host indexes one broker's partitions, for TopicsOn and Leads. The entry of NoLeader has the leaderless partitions.
type host struct {
	topics timeline.Map[wire.UUID, int] // with the number of partitions
	leads  int
}

func newHost() host { return host{topics: timeline.NewMap[wire.UUID, int](timeline.UUID)} }

// TopicsOn returns the topics that have a replica or an eligible leader replica on a broker, sorted by id. For NoLeader
// it returns the topics with a leaderless partition.
func (i *Image) TopicsOn(broker int32) []*Topic {
	h, ok := i.hosts[broker]
	if !ok || h.topics.Len() == 0 {
		return nil
	}
	topics := make([]*Topic, 0, h.topics.Len())
	for id := range h.topics.All() {
		topics = append(topics, i.TopicByID(id))
	}
	slices.SortFunc(topics, func(a, b *Topic) int { return a.ID.Compare(b.ID) })
	return topics
}

// Leads reports whether a broker leads a partition.
func (i *Image) Leads(broker int32) bool { return i.hosts[broker].leads > 0 }

// hostEdit counts how a delta changes the index. Only what differs in the end is written into it.
type hostEdit struct {
	topics map[hostedTopic]int
	leads  map[int32]int
}

type hostedTopic struct {
	broker int32
	topic  wire.UUID
}

// replace records that the partition old becomes next. Either may be nil.
func (e *hostEdit) replace(topic wire.UUID, old, next *Partition) {
	if e.topics == nil {
		e.topics, e.leads = make(map[hostedTopic]int), make(map[int32]int)
	}
	if a, b := old.hosts(), next.hosts(); !slices.Equal(a, b) {
		e.count(topic, a, -1)
		e.count(topic, b, 1)
	}
	if old != nil && next != nil && old.Leader == next.Leader {
		return
	}
	e.lead(topic, old, -1)
	e.lead(topic, next, 1)
}

func (e *hostEdit) count(topic wire.UUID, brokers []int32, n int) {
	for _, id := range brokers {
		e.topics[hostedTopic{id, topic}] += n
	}
}

func (e *hostEdit) lead(topic wire.UUID, p *Partition, n int) {
	if p == nil {
		return
	}
	e.leads[p.Leader] += n
	if p.Leader == NoLeader {
		e.topics[hostedTopic{NoLeader, topic}] += n
	}
}

// finish writes the index of the image.
func (e *hostEdit) finish(i *Image) {
	if e.topics == nil {
		return
	}
	hosts := maps.Clone(i.hosts)
	edits := make(map[int32]timeline.Edit[wire.UUID, int])
	for key, n := range e.topics {
		if n == 0 {
			continue
		}
		edit := edits[key.broker]
		if edit == nil {
			if _, ok := hosts[key.broker]; !ok {
				hosts[key.broker] = newHost()
			}
			edit = hosts[key.broker].topics.Edit()
			edits[key.broker] = edit
		}
		if had, _ := edit.Get(key.topic); had+n == 0 {
			edit.Delete(key.topic)
		} else {
			edit.Set(key.topic, had+n)
		}
	}
	for broker, edit := range edits {
		hosts[broker] = host{topics: edit.Map(), leads: hosts[broker].leads}
	}
	for broker, n := range e.leads {
		h, ok := hosts[broker]
		if !ok {
			h = newHost()
		}
		h.leads += n
		hosts[broker] = h
	}
	maps.DeleteFunc(hosts, func(_ int32, h host) bool { return h.topics.Len() == 0 && h.leads == 0 })
	i.hosts, *e = hosts, hostEdit{}
}

// hosts returns the brokers that are replicas or eligible leader replicas. The latter are usually replicas too, but a
// reassignment can leave one that is not.
func (p *Partition) hosts() []int32 {
	if p == nil {
		return nil
	}
	all := p.Replicas
	for _, id := range p.ELR {
		if !slices.Contains(p.Replicas, id) {
			all = append(slices.Clip(all), id)
		}
	}
	return all
}
