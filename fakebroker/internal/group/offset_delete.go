package group

import (
	"slices"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// deleteOffsets handles OffsetDelete. Offsets of subscribed topics cannot be deleted. If a group has members and their
// subscriptions are unknown, none can.
func (m *Machine) deleteOffsets(req *message.OffsetDeleteRequest,
	out *coordinator.Result) *message.OffsetDeleteResponse {
	resp := &message.OffsetDeleteResponse{Topics: []message.OffsetDeleteResponseTopic{}}
	g := m.groups[req.GroupId]
	code := mayDeleteOffsets(g)
	if req.GroupId == "" {
		code = errcode.InvalidGroupId
	}
	if code != errcode.None {
		resp.ErrorCode = int16(code)
		return resp
	}
	for i := range req.Topics {
		t := &req.Topics[i]
		known := m.env.Image.Topic(t.Name)
		topicResp := message.OffsetDeleteResponseTopic{Name: t.Name}
		subscribed := g.protocol.subscribed(t.Name)
		for _, p := range t.Partitions {
			code := errcode.None
			switch {
			case known.Partition(p.PartitionIndex) == nil:
				code = errcode.UnknownTopicOrPartition
			case subscribed:
				code = errcode.GroupSubscribedToTopic
			default:
				if _, ok := g.offsets.get(t.Name, p.PartitionIndex); ok || g.pending.has(t.Name, p.PartitionIndex) {
					offsetTombstone(out, g.id, t.Name, p.PartitionIndex)
				}
			}
			result := message.OffsetDeleteResponsePartition{PartitionIndex: p.PartitionIndex, ErrorCode: int16(code)}
			if code == errcode.UnknownTopicOrPartition { // these come first in Apache Kafka's response
				topicResp.Partitions = slices.Insert(topicResp.Partitions, 0, result)
				continue
			}
			topicResp.Partitions = append(topicResp.Partitions, result)
		}
		resp.Topics = append(resp.Topics, topicResp)
	}
	return resp
}

func mayDeleteOffsets(g *group) errcode.Code {
	if g == nil {
		return errcode.GroupIdNotFound
	}
	if c, ok := g.protocol.(*classicGroup); ok && c.state != Empty && c.subscription() == nil {
		return errcode.NonEmptyGroup
	}
	return errcode.None
}
