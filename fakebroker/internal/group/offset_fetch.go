package group

import (
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// FetchOffsets requests the offsets of one group of an OffsetFetch, in the form of version 8 and later. The response is
// a message.OffsetFetchResponseGroup.
type FetchOffsets struct {
	Group         message.OffsetFetchRequestGroup
	RequireStable bool
}

func (m *Machine) fetchOffsets(version int16, req FetchOffsets) message.OffsetFetchResponseGroup {
	q := &req.Group
	resp := message.OffsetFetchResponseGroup{GroupId: q.GroupId, Topics: []message.OffsetFetchResponseTopics{}}
	g := m.groups[q.GroupId]
	if code := m.protocolOf(q.GroupId).validateFetch(q.MemberId, q.MemberEpoch); code != errcode.None {
		resp.ErrorCode = int16(code)
		return resp
	}
	if q.Topics == nil {
		resp.Topics = m.allOffsets(g, req.RequireStable, version)
		return resp
	}
	for i := range q.Topics {
		t := &q.Topics[i]
		topicResp := message.OffsetFetchResponseTopics{Name: t.Name, TopicId: t.TopicId,
			Partitions: make([]message.OffsetFetchResponsePartitions, 0, len(t.PartitionIndexes))}
		name, id := t.Name, t.TopicId
		code := errcode.None
		if version >= 10 {
			if known := m.env.Image.TopicByID(id); known != nil {
				name = known.Name
			} else {
				code = errcode.UnknownTopicId
			}
		} else if known := m.env.Image.Topic(name); known != nil {
			id = known.ID
		}
		for _, p := range t.PartitionIndexes {
			topicResp.Partitions = append(topicResp.Partitions, g.fetched(name, id, p, req.RequireStable, code))
		}
		resp.Topics = append(resp.Topics, topicResp)
	}
	return resp
}

// fetched returns the result for one partition. The offset is -1 if none is committed, or if it belongs to a deleted
// topic of the same name. With stable, a pending transactional commit gives UNSTABLE_OFFSET_COMMIT. g may be nil.
func (g *group) fetched(topic string, id wire.UUID, partition int32, stable bool, code errcode.Code) message.OffsetFetchResponsePartitions {
	p := message.OffsetFetchResponsePartitions{PartitionIndex: partition, CommittedOffset: -1,
		CommittedLeaderEpoch: -1, Metadata: new(""), ErrorCode: int16(code)}
	if g == nil || code != errcode.None {
		return p
	}
	if stable && g.pending.has(topic, partition) {
		p.ErrorCode = int16(errcode.UnstableOffsetCommit)
		return p
	}
	c, ok := g.offsets.get(topic, partition)
	ofDeletedTopic := ok && !id.IsZero() && !c.topicID.IsZero() && id != c.topicID
	if !ok || ofDeletedTopic {
		return p
	}
	p.CommittedOffset = c.offset
	p.CommittedLeaderEpoch = c.leaderEpoch
	p.Metadata = &c.metadata
	return p
}

// allOffsets lists all committed offsets of a group. From version 10 on topics go by id, so deleted ones are left out.
func (m *Machine) allOffsets(g *group, stable bool, version int16) []message.OffsetFetchResponseTopics {
	all := []message.OffsetFetchResponseTopics{}
	if g == nil {
		return all
	}
	for _, topic := range g.offsets.topics() {
		t := message.OffsetFetchResponseTopics{Name: topic}
		if known := m.env.Image.Topic(topic); known != nil {
			t.TopicId = known.ID
		} else if version >= 10 {
			continue
		}
		for _, p := range g.offsets.partitions(topic) {
			t.Partitions = append(t.Partitions, g.fetched(topic, wire.UUID{}, p, stable, errcode.None))
		}
		all = append(all, t)
	}
	return all
}
