package group

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// SharedTopics requests the initialized partitions of a share group. The response is a map[wire.UUID][]int32, which is
// empty if the group does not exist.
type SharedTopics struct{ Group string }

func (m *Machine) sharedTopics(req SharedTopics) map[wire.UUID][]int32 {
	all := make(map[wire.UUID][]int32)
	if s, ok := m.protocolOf(req.Group).(*shareGroup); ok {
		for t, p := range s.stateMetadata.initialized {
			all[t] = slices.Clone(p)
		}
	}
	return all
}

// A ShareAlteration is the result of an AlterShareGroupOffsetsRequest. The caller executes Order and puts each
// partition's outcome into Response.
type ShareAlteration struct {
	Response *message.AlterShareGroupOffsetsResponse
	Order    *ShareOrder
}

// emptyShare returns a share group if it has no members. Only then can its offsets be altered or deleted.
func (m *Machine) emptyShare(id string) (*shareGroup, *refusal) {
	s, bad := findGroup[*shareGroup](m, id, shareType)
	if bad == nil && len(s.members) > 0 {
		return nil, refuse(errcode.NonEmptyGroup, "The group is not empty.")
	}
	return s, bad
}

// alterShareOffsets sets new start offsets. It creates the group if it does not exist.
func (m *Machine) alterShareOffsets(now time.Time, req *message.AlterShareGroupOffsetsRequest,
	out *coordinator.Result) ShareAlteration {
	resp := message.NewAlterShareGroupOffsetsResponse()
	s, bad := m.emptyShare(req.GroupId)
	if bad != nil && m.groups[req.GroupId] == nil {
		s, bad = newShareGroup(m.detached(req.GroupId)), nil
	}
	if bad != nil {
		resp.ErrorCode, resp.ErrorMessage = int16(bad.code), &bad.text
		return ShareAlteration{Response: resp}
	}
	order := &ShareOrder{Group: req.GroupId, Epoch: s.epoch}
	for i := range req.Topics {
		t := m.env.Image.Topic(req.Topics[i].TopicName)
		topicResp := message.AlterShareGroupOffsetsResponseTopic{TopicName: req.Topics[i].TopicName}
		for _, p := range req.Topics[i].Partitions {
			result := message.AlterShareGroupOffsetsResponsePartition{PartitionIndex: p.PartitionIndex}
			if t.Partition(p.PartitionIndex) != nil {
				order.Make = append(order.Make, SharePartition{t.ID, p.PartitionIndex, p.StartOffset})
			} else {
				result.ErrorCode, result.ErrorMessage = int16(errcode.UnknownTopicOrPartition), new(errcode.UnknownTopicOrPartition.Text())
			}
			topicResp.Partitions = append(topicResp.Partitions, result)
		}
		if t != nil {
			topicResp.TopicId = t.ID
		}
		resp.Responses = append(resp.Responses, topicResp)
	}
	if len(order.Make) == 0 {
		order = nil
	} else {
		s.recordInitializing(now, order.Make, out)
	}
	return ShareAlteration{Response: resp, Order: order}
}

// A ShareDeletion is the result of a DeleteShareGroupOffsetsRequest. The caller treats it like a ShareAlteration.
type ShareDeletion struct {
	Response *message.DeleteShareGroupOffsetsResponse
	Order    *ShareOrder
}

// deleteShareOffsets handles DeleteShareGroupOffsets.
func (m *Machine) deleteShareOffsets(req *message.DeleteShareGroupOffsetsRequest,
	out *coordinator.Result) ShareDeletion {
	resp := message.NewDeleteShareGroupOffsetsResponse()
	s, bad := m.emptyShare(req.GroupId)
	if bad != nil {
		resp.ErrorCode, resp.ErrorMessage = int16(bad.code), &bad.text
		return ShareDeletion{Response: resp}
	}
	var topics []wire.UUID
	for i := range req.Topics {
		t := m.env.Image.Topic(req.Topics[i].TopicName)
		topicResp := message.DeleteShareGroupOffsetsResponseTopic{TopicName: req.Topics[i].TopicName}
		if t != nil && (len(s.stateMetadata.initialized[t.ID]) > 0 || s.stateMetadata.deleting[t.ID]) {
			topicResp.TopicId = t.ID
			topics = append(topics, t.ID)
		} else {
			topicResp.ErrorCode, topicResp.ErrorMessage = int16(errcode.UnknownTopicOrPartition), new("There is no offset information to delete.")
			if t == nil { // Apache Kafka's tools print these texts
				topicResp.ErrorMessage = new("This server does not host this topic-partition.")
			}
		}
		resp.Responses = append(resp.Responses, topicResp)
	}
	return ShareDeletion{Response: resp, Order: s.deleteShared(topics, out)}
}

// ForgetShare prepares the deletion of an empty share group. The response is the *ShareOrder that deletes all its
// partition state, or nil if there is none.
type ForgetShare struct{ Group string }

func (m *Machine) forgetShare(req ForgetShare, out *coordinator.Result) *ShareOrder {
	s, bad := m.emptyShare(req.Group)
	if bad != nil {
		return nil
	}
	topics := sortedTopics(s.stateMetadata.initialized)
	for _, t := range append(sortedTopics(s.stateMetadata.initializing), sortedTopics(s.stateMetadata.deleting)...) {
		if !slices.Contains(topics, t) {
			topics = append(topics, t)
		}
	}
	return s.deleteShared(topics, out)
}

// deleteShared records topics as deleting, and returns the order to delete their state, or nil.
func (s *shareGroup) deleteShared(topics []wire.UUID, out *coordinator.Result) *ShareOrder {
	order, next := &ShareOrder{Group: s.g.id}, s.stateMetadata.clone()
	for _, topic := range topics {
		t := s.m.env.Image.TopicByID(topic)
		if t == nil {
			continue
		}
		delete(next.initialized, topic)
		delete(next.initializing, topic)
		next.deleting[topic] = true
		for p := range t.Partitions {
			order.Delete = append(order.Delete, SharePartition{Topic: topic, Partition: int32(p)})
		}
	}
	if len(order.Delete) == 0 {
		return nil
	}
	s.recordStateMetadata(next, out)
	return order
}
