package group

import (
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/group/assignor"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
)

// shareStateMetadata tracks which partitions have state in the share coordinators (ShareGroupStatePartitionMetadata).
// Each step is recorded, so that work that a restart interrupted can be finished later:
//
//	(none) ─heartbeat, alter─► initializing ─ShareDone─► initialized ─delete─► deleting ─ShareDone─► (none)
//
// A request that changes nothing writes no record. Apache Kafka may write the unchanged list again.
type shareStateMetadata struct {
	initializing, initialized assignor.Partitions
	deleting                  map[wire.UUID]bool
	requestedAt               map[wire.UUID]time.Time // when a topic's initialization was requested; not in the log
}

func (s *shareStateMetadata) ready() assignor.Partitions {
	if s.initialized == nil {
		return assignor.Partitions{}
	}
	return s.initialized
}

// unassigned reports whether an initialized partition of a subscribed topic is in no target assignment.
func (c *shareChange) unassigned() bool {
	s := c.s
	given := make(parts)
	for _, t := range s.target {
		for topic, partitions := range t {
			for _, p := range partitions {
				given.put(topic, p, 0)
			}
		}
	}
	for topic, partitions := range s.stateMetadata.initialized {
		if !s.subscribed(topicName(c.m.env.Image, topic)) {
			continue
		}
		for _, p := range partitions {
			if _, ok := given[topic][p]; !ok {
				return true
			}
		}
	}
	return false
}

// A ShareOrder lists share partitions whose state the share coordinators must initialize or delete. The caller reports
// the result with ShareDone.
type ShareOrder struct {
	Group  string
	Epoch  int32 // state epoch for the partitions in Make
	Make   []SharePartition
	Delete []SharePartition
}

// A SharePartition is a partition that a share group reads.
type SharePartition struct {
	Topic     wire.UUID
	Partition int32
	Start     int64 // start offset; with -1 the group's configs decide
}

// ShareDone reports the result of a ShareOrder. Failed partitions are left out and retried later. The response is nil.
type ShareDone struct {
	Group         string
	Made, Deleted []SharePartition
	Failed        bool
}

// initialize records new partitions as initializing, and returns the order to initialize them, or nil.
func (c *shareChange) initialize(now time.Time, out *coordinator.Result) *ShareOrder {
	retry := millis(c.m.env.Config.Int("group.share.initialize.retry.interval.ms"))
	order := &ShareOrder{Group: c.id, Epoch: c.epoch}
	for _, name := range slices.Sorted(maps.Keys(c.subscriptions())) {
		t := c.m.env.Image.Topic(name)
		if t == nil {
			continue
		}
		known := c.s.stateMetadata.initialized[t.ID]
		if pending := c.s.stateMetadata.initializing[t.ID]; len(pending) > 0 && now.Sub(c.s.stateMetadata.requestedAt[t.ID]) < retry {
			known = append(slices.Clone(known), pending...)
		}
		start := int64(-1)
		if len(c.s.stateMetadata.initialized[t.ID])+len(c.s.stateMetadata.initializing[t.ID]) > 0 {
			start = 0 // a partition that was added later is read from its start
		}
		for i := range t.Partitions {
			if !slices.Contains(known, int32(i)) {
				order.Make = append(order.Make, SharePartition{t.ID, int32(i), start})
			}
		}
	}
	if len(order.Make) == 0 {
		return nil
	}
	c.s.recordInitializing(now, order.Make, out)
	return order
}

func (s *shareGroup) recordInitializing(now time.Time, partitions []SharePartition, out *coordinator.Result) {
	next := s.stateMetadata.clone()
	for _, p := range partitions {
		next.initializing[p.Topic] = with32(next.initializing[p.Topic], p.Partition)
		delete(next.deleting, p.Topic)
	}
	s.recordStateMetadata(next, out)
	out.Written = append(out.Written, func(time.Time, *coordinator.Result) {
		s := s.m.protocolOf(s.g.id).(*shareGroup) // s may be detached
		for _, p := range partitions {
			s.stateMetadata.requestedAt[p.Topic] = now
		}
	})
}

func with32(list []int32, p int32) []int32 {
	at, found := slices.BinarySearch(list, p)
	if found {
		return list
	}
	return slices.Insert(slices.Clone(list), at, p)
}

// shareDone records which partitions the share coordinators have initialized or deleted.
func (m *Machine) shareDone(r coordinator.Request, req ShareDone, out *coordinator.Result) {
	out.Reply(r.Ticket, nil)
	s, ok := m.protocolOf(req.Group).(*shareGroup)
	if !ok {
		return
	}
	if req.Failed { // allow an immediate retry
		clear(s.stateMetadata.requestedAt)
	}
	if len(req.Made)+len(req.Deleted) == 0 {
		return
	}
	next := s.stateMetadata.clone()
	for _, p := range req.Made {
		next.initialized[p.Topic] = with32(next.initialized[p.Topic], p.Partition)
		next.initializing[p.Topic] = slices.DeleteFunc(slices.Clone(next.initializing[p.Topic]), func(i int32) bool { return i == p.Partition })
		if len(next.initializing[p.Topic]) == 0 {
			delete(next.initializing, p.Topic)
		}
	}
	for _, p := range req.Deleted {
		delete(next.deleting, p.Topic)
	}
	s.recordStateMetadata(next, out)
}

func (s *shareStateMetadata) clone() *shareStateMetadata {
	c := &shareStateMetadata{initializing: make(assignor.Partitions), initialized: make(assignor.Partitions), deleting: make(map[wire.UUID]bool)}
	maps.Copy(c.initializing, s.initializing)
	maps.Copy(c.initialized, s.initialized)
	maps.Copy(c.deleting, s.deleting)
	return c
}

func (s *shareGroup) recordStateMetadata(next *shareStateMetadata, out *coordinator.Result) {
	v := &logrecord.ShareGroupStatePartitionMetadataValue{}
	list := func(of assignor.Partitions) (all []logrecord.TopicPartitionsInfo) {
		for _, t := range sortedTopics(of) {
			all = append(all, logrecord.TopicPartitionsInfo{TopicId: t, TopicName: nameOf(s.m.env.Image, t), Partitions: of[t]})
		}
		return all
	}
	v.InitializingTopics, v.InitializedTopics = list(next.initializing), list(next.initialized)
	for _, t := range sortedTopics(next.deleting) {
		v.DeletingTopics = append(v.DeletingTopics, logrecord.ShareGroupStatePartitionMetadataValueTopicInfo{TopicId: t, TopicName: nameOf(s.m.env.Image, t)})
	}
	out.Record(&logrecord.ShareGroupStatePartitionMetadataKey{GroupId: s.g.id}, v, 0)
}

func (s *shareStateMetadata) replay(v *logrecord.ShareGroupStatePartitionMetadataValue) {
	requestedAt := s.requestedAt
	if requestedAt == nil {
		requestedAt = make(map[wire.UUID]time.Time)
	}
	*s = *new(shareStateMetadata).clone()
	s.requestedAt = requestedAt
	for _, t := range v.InitializingTopics {
		s.initializing[t.TopicId] = t.Partitions
	}
	for _, t := range v.InitializedTopics {
		s.initialized[t.TopicId] = t.Partitions
	}
	for _, t := range v.DeletingTopics {
		s.deleting[t.TopicId] = true
	}
}

// topicDeleted removes a deleted topic from the state metadata. The share coordinators delete its state themselves.
func (s *shareGroup) topicDeleted(t *image.Topic, out *coordinator.Result) {
	if s.stateMetadata.initializing[t.ID] == nil && s.stateMetadata.initialized[t.ID] == nil && !s.stateMetadata.deleting[t.ID] {
		return
	}
	next := s.stateMetadata.clone()
	delete(next.initializing, t.ID)
	delete(next.initialized, t.ID)
	delete(next.deleting, t.ID)
	s.recordStateMetadata(next, out)
}
