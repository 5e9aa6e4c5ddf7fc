package group

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// offsetCommit is an OffsetCommit request, or a TxnOffsetCommit converted to one.
type offsetCommit struct {
	*message.OffsetCommitRequest
	version int16
	byID    bool                  // topics are named by id
	txn     *coordinator.TxnBatch // nil for OffsetCommit
}

// commitOffsets handles OffsetCommit.
func (m *Machine) commitOffsets(now time.Time, r coordinator.Request, req *message.OffsetCommitRequest, out *coordinator.Result) {
	out.Reply(r.Ticket, m.commit(now, &offsetCommit{OffsetCommitRequest: req, version: r.Version, byID: r.Version >= 10}, out))
}

// commit proposes offsets. It first rejects unknown topics and partitions. The group then validates the member for all
// others together. Last, the size of each metadata string is checked.
//
// Rejected topics come first in the response, as in Apache Kafka.
func (m *Machine) commit(now time.Time, req *offsetCommit, out *coordinator.Result) *message.OffsetCommitResponse {
	var refused, taken []message.OffsetCommitResponseTopic
	var commits []commit
	for i := range req.Topics {
		t := &req.Topics[i]
		known := m.topic(t.Name, t.TopicId)
		topicResp := message.OffsetCommitResponseTopic{Name: t.Name, TopicId: t.TopicId}
		var bad []message.OffsetCommitResponsePartition
		for j := range t.Partitions {
			p := &t.Partitions[j]
			switch {
			case known == nil && req.byID:
				bad = append(bad, message.OffsetCommitResponsePartition{PartitionIndex: p.PartitionIndex, ErrorCode: int16(errcode.UnknownTopicId)})
			case known.Partition(p.PartitionIndex) == nil:
				bad = append(bad, message.OffsetCommitResponsePartition{PartitionIndex: p.PartitionIndex, ErrorCode: int16(errcode.UnknownTopicOrPartition)})
			default:
				topicResp.Partitions = append(topicResp.Partitions, message.OffsetCommitResponsePartition{PartitionIndex: p.PartitionIndex})
				commits = append(commits, commit{topic: known, partition: p})
			}
		}
		switch {
		case len(topicResp.Partitions) > 0:
			topicResp.Partitions = append(bad, topicResp.Partitions...)
			taken = append(taken, topicResp)
		case len(bad) > 0: // a topic without partitions is left out
			topicResp.Partitions = bad
			refused = append(refused, topicResp)
		}
	}
	resp := &message.OffsetCommitResponse{Topics: append(refused, taken...)}
	if len(commits) > 0 {
		m.commitKnown(now, req, commits, resp, out)
	}
	return resp
}

// commit is one partition of a request whose topic is known.
type commit struct {
	topic     *image.Topic
	partition *message.OffsetCommitRequestPartition
}

func (m *Machine) commitKnown(now time.Time, req *offsetCommit, commits []commit, resp *message.OffsetCommitResponse, out *coordinator.Result) {
	codes := make(map[commitKey]errcode.Code)
	code := m.protocolOf(req.GroupId).validateCommit(now, req, commits)
	code = m.codeFor(req.GenerationIdOrMemberEpoch, code)
	if req.txn != nil && code == errcode.StaleMemberEpoch && req.version < txnErrors848 {
		code = errcode.IllegalGeneration
	}
	out.Txn = req.txn
	for _, c := range commits {
		p := c.partition
		metadata := deref(p.CommittedMetadata)
		result := code
		if result == errcode.None && len(metadata) > m.set.maxMetadata {
			result = errcode.OffsetMetadataTooLarge
		}
		codes[commitKey{c.topic.ID, p.PartitionIndex}] = result
		if result != errcode.None {
			continue
		}
		v := logrecord.NewOffsetCommitValue()
		v.Offset = p.CommittedOffset
		v.LeaderEpoch = p.CommittedLeaderEpoch
		v.Metadata = metadata
		v.CommitTimestamp, v.TopicId = now.UnixMilli(), c.topic.ID
		version := int16(4)
		if req.RetentionTimeMs >= 0 && req.version >= 2 && req.version <= 4 {
			// Only version 1 of the record can say when an offset expires.
			v.ExpireTimestamp = now.UnixMilli() + req.RetentionTimeMs
			v.TopicId = wire.UUID{}
			v.LeaderEpoch = -1
			version = 1
		}
		out.Record(&logrecord.OffsetCommitKey{Group: req.GroupId, Topic: c.topic.Name, Partition: p.PartitionIndex}, v, version)
	}
	for i := range resp.Topics {
		t := &resp.Topics[i]
		known := m.topic(t.Name, t.TopicId)
		for j := range t.Partitions {
			if p := &t.Partitions[j]; p.ErrorCode == 0 && known != nil {
				p.ErrorCode = int16(codes[commitKey{known.ID, p.PartitionIndex}])
			}
		}
	}
}

type commitKey struct {
	topic     wire.UUID
	partition int32
}
