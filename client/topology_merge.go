package client

import (
	"maps"
	"slices"
	"sort"
	"time"

	"github.com/ottla-kafka/ottla/client/internal/hooks"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// maxPartition bounds the partition ids in a response. Partitions with higher ids are ignored.
const maxPartition = 1 << 24

// merge returns the topology after a Metadata response. Brokers, cluster id and controller come from the response. Only
// topics for which keep returns true are taken from it, and one that the response omits stays as it was.
//
// A topic in the response replaces the known one, with two exceptions. A partition with an older leader epoch keeps its
// state (see mergePartition). A topic with a retriable error keeps its partitions. If the topic id has changed, the
// topic was recreated, and nothing is kept.
func (t *Topology) merge(now time.Time, resp *message.MetadataResponse, keep func(topic string) bool) *Topology {
	next := &Topology{Controller: resp.ControllerId, At: now, Version: t.Version + 1,
		Brokers: make(map[int32]Node, len(resp.Brokers)),
		topics:  t.topics,
		ids:     t.ids,
	}
	if resp.ClusterId != nil {
		next.ClusterID = *resp.ClusterId
	}
	for _, b := range resp.Brokers {
		n := Node{ID: b.NodeId, Host: b.Host, Port: b.Port}
		if b.Rack != nil {
			n.Rack = *b.Rack
		}
		next.Brokers[n.ID] = n
	}
	changes := make(map[string]*Topic, len(resp.Topics))
	for i := range resp.Topics {
		received := &resp.Topics[i]
		name := t.nameOf(received)
		if name == "" || !keep(name) {
			continue
		}
		changes[name] = mergeTopic(now, t.topics.Get(name), name, received)
		next.received = append(next.received, name)
		next.disputed = next.disputed || changes[name].disputed()
	}
	next.setTopics(changes)
	return next
}

// setTopics replaces topics of a topology that is not published yet. A nil topic is removed.
func (t *Topology) setTopics(changes map[string]*Topic) {
	ids := make(map[wire.UUID]*Topic, len(changes))
	for name := range changes {
		if old := t.topics.Get(name); old != nil && t.ids.Get(old.ID) == old {
			ids[old.ID] = nil
		}
	}
	for _, topic := range changes {
		if topic != nil && !topic.ID.IsZero() {
			ids[topic.ID] = topic
		}
	}
	t.topics, t.ids = t.topics.With(changes), t.ids.With(ids)
}

// retain removes the other topics from a topology that is not published yet.
func (t *Topology) retain(keep func(topic string) bool) {
	gone := map[string]*Topic{}
	for name := range t.topics.All() {
		if !keep(name) {
			gone[name] = nil
		}
	}
	t.setTopics(gone)
}

func (t *Topology) nameOf(received *message.MetadataResponseTopic) string {
	if received.Name != nil {
		return *received.Name
	}
	if known := t.ids.Get(received.TopicId); known != nil {
		return known.Name
	}
	return ""
}

func mergeTopic(now time.Time, old *Topic, name string, received *message.MetadataResponseTopic) *Topic {
	topic := &Topic{Name: name, ID: received.TopicId, Internal: received.IsInternal, Err: errcode.Code(received.ErrorCode)}
	same := old != nil && (old.ID == topic.ID || old.ID.IsZero() || topic.ID.IsZero())
	if topic.Err != errcode.None {
		// After a retriable error the topic probably still exists, so keep its partitions. An unknown topic is gone.
		if same && topic.Err.Retriable() && topic.Err != errcode.UnknownTopicOrPartition {
			topic.ID = old.ID
			topic.Internal = old.Internal
			topic.Partitions = old.Partitions
		}
		return topic
	}
	topic.Partitions = make([]Partition, 0, len(received.Partitions))
	for i := range received.Partitions {
		p := &received.Partitions[i]
		if p.PartitionIndex < 0 || p.PartitionIndex > maxPartition {
			continue
		}
		fresh := Partition{ID: p.PartitionIndex, Leader: p.LeaderId, LeaderEpoch: p.LeaderEpoch,
			Replicas: p.ReplicaNodes, ISR: p.IsrNodes, Offline: p.OfflineReplicas, Err: errcode.Code(p.ErrorCode)}
		if same {
			fresh = mergePartition(now, old.Partition(fresh.ID), fresh, !old.ID.IsZero() && !topic.ID.IsZero())
		}
		topic.Partitions = append(topic.Partitions, fresh)
	}
	sort.Slice(topic.Partitions, func(i, j int) bool { return topic.Partitions[i].ID < topic.Partitions[j].ID })
	return topic
}

// dispute counts the responses in a row that have named a lower leader epoch than the known one.
type dispute struct {
	responses int
	since     time.Time
}

const (
	// disputesToYield is how many of them replace the known epoch. Repeated refreshes go to different brokers
	// (machine.Refresh.Doubts).
	disputesToYield = 3
	// disputeTime is how long they must last if the topic is known to be the same. Brokers that only lag catch up sooner.
	disputeTime = 15 * time.Second
	// hintDisputeTime replaces it for an epoch that no Metadata response has confirmed.
	hintDisputeTime = 3 * time.Second
)

// mergePartition chooses between the known state of a partition and that in a response. A lower leader epoch usually
// means that the broker's metadata is stale. But epochs also go back when a cluster is restored from a backup, and
// restart at 0 in a recreated topic, which may have no id. Only repetition tells these apart.
func mergePartition(now time.Time, known *Partition, fresh Partition, sameID bool) Partition {
	if known == nil || fresh.LeaderEpoch < 0 || fresh.LeaderEpoch >= known.LeaderEpoch {
		return fresh
	}

	d := dispute{since: now}
	if known.dispute != nil {
		d = *known.dispute
	}
	d.responses++
	patience := disputeTime
	if !sameID {
		patience = 0
	} else if known.hinted {
		patience = hintDisputeTime
	}
	if d.responses >= disputesToYield && now.Sub(d.since) >= patience {
		return fresh
	}
	kept := *known
	kept.dispute = &d
	return kept
}

func (t *Topic) disputed() bool {
	return !t.ID.IsZero() && slices.ContainsFunc(t.Partitions, func(p Partition) bool { return p.dispute != nil })
}

// wentBack returns a partition whose leader epoch is lower than before, although its topic has the same id.
func (t *Topology) wentBack(before *Topology) (_ TopicPartition, found bool) {
	for _, name := range t.received {
		topic := t.topics.Get(name)
		for _, p := range topic.Partitions {
			old := before.ids.Get(topic.ID).Partition(p.ID)
			confirmed := old != nil && !old.hinted
			if confirmed && p.LeaderEpoch >= 0 && p.LeaderEpoch < old.LeaderEpoch {
				return TopicPartition{Topic: topic.Name, Partition: p.ID}, true
			}
		}
	}
	return TopicPartition{}, false
}

// withLeaders is the topology after the hints of a produce or fetch response (KIP-951), or t itself when no hint is
// newer than what is known. It copies each topic once, however many hints name it.
func (t *Topology) withLeaders(hints []hooks.LeaderHint, endpoints []Node) *Topology {
	next := t
	changes := map[string]*Topic{}
	for _, h := range hints {
		topic := t.ids.Get(h.TopicID)
		if topic != nil && changes[topic.Name] != nil {
			topic = changes[topic.Name]
		}
		known := topic.Partition(h.Partition)
		if known == nil || h.Leader < 0 || h.Epoch <= known.LeaderEpoch {
			continue
		}
		node, ok := next.Brokers[h.Leader]
		if i := slices.IndexFunc(endpoints, func(n Node) bool { return n.ID == h.Leader }); i >= 0 {
			node, ok = endpoints[i], true
		}
		if !ok {
			continue // the leader's address is unknown until the next refresh
		}
		if next == t {
			changed := *t
			changed.Version++
			changed.Brokers = maps.Clone(t.Brokers)
			changed.partial = false
			next = &changed
		}
		next.Brokers[node.ID] = node
		if changes[topic.Name] == nil {
			changed := *topic
			changed.Partitions = slices.Clone(topic.Partitions)
			topic = &changed
			changes[topic.Name] = topic
		}
		p := topic.Partition(h.Partition)
		p.Leader = h.Leader
		p.LeaderEpoch = h.Epoch
		p.Err = errcode.None
		p.hinted, p.dispute = true, nil
	}
	if next != t {
		next.setTopics(changes)
	}
	return next
}

// missing returns why a topic is not usable, and whether a later refresh may fix that. Both are zero if every partition
// has a leader.
func (t *Topology) missing(name string) (code errcode.Code, waitable bool) {
	topic := t.topics.Get(name)
	if topic == nil {
		return errcode.UnknownTopicOrPartition, true
	}
	if topic.Err != errcode.None {
		return topic.Err, topic.Err.Retriable()
	}
	if len(topic.Partitions) == 0 {
		return errcode.LeaderNotAvailable, true
	}
	for i := range topic.Partitions {
		if topic.Partitions[i].Leader < 0 {
			return errcode.LeaderNotAvailable, true
		}
	}
	return errcode.None, false
}

// hasLeader reports whether at least one partition of a topic has a leader.
func (t *Topology) hasLeader(name string) bool {
	topic := t.topics.Get(name)
	if topic == nil || topic.Err != errcode.None {
		return false
	}
	for i := range topic.Partitions {
		if topic.Partitions[i].Leader >= 0 {
			return true
		}
	}
	return false
}
