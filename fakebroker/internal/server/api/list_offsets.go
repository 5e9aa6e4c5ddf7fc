package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/replicas"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/fakebroker/internal/storage"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

var timestampSince = map[int64]int16{
	replicas.LatestTimestamp: 1, replicas.EarliestTimestamp: 1, replicas.MaxTimestamp: 7, replicas.EarliestLocalTimestamp: 8, replicas.LatestTieredTimestamp: 9,
	replicas.EarliestPendingUpload: 11,
}

func handleListOffsets(b *Broker, r *request.Request) {
	req := r.Body.(*message.ListOffsetsRequest)
	resp := message.NewListOffsetsResponse()
	req.Topics = request.MergeTopics(req.Topics, func(t *message.ListOffsetsTopic) string { return t.Name },
		func(into, from *message.ListOffsetsTopic) {
			into.Partitions = append(into.Partitions, from.Partitions...)
		})
	resp.Topics = make([]message.ListOffsetsTopicResponse, len(req.Topics))
	requested := countRequested(req)
	for i := range req.Topics {
		rt, out := &req.Topics[i], &resp.Topics[i]
		out.Name = rt.Name
		out.Partitions = make([]message.ListOffsetsPartitionResponse, 0, len(rt.Partitions))
		t := b.Replicas.Topic(rt.Name)
		for j := range rt.Partitions {
			rp := &rt.Partitions[j]
			op := message.ListOffsetsPartitionResponse{}
			op.SetDefaults()
			op.PartitionIndex = rp.PartitionIndex
			code := errcode.InvalidRequest
			var found storage.TimestampOffset
			switch k := (topicPartition{name: rt.Name, index: rp.PartitionIndex}); requested[k] {
			case 1:
				found, code = b.listOffset(r, req, t, rp)
			case 0:
				continue // a duplicate that already has its result
			default:
				requested[k] = 0
			}
			op.ErrorCode = int16(code)
			if code == errcode.None {
				op.Timestamp, op.Offset = found.Timestamp, found.Offset
				if r.Version >= 4 {
					op.LeaderEpoch = found.LeaderEpoch
				}
			}
			out.Partitions = append(out.Partitions, op)
		}
	}
	r.Respond(resp)
}

// countRequested counts how often a request names each partition. A repeated partition gets one result,
// INVALID_REQUEST.
func countRequested(req *message.ListOffsetsRequest) map[topicPartition]int {
	requested := make(map[topicPartition]int)
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			requested[topicPartition{name: t.Name, index: p.PartitionIndex}]++
		}
	}
	return requested
}

func (b *Broker) listOffset(r *request.Request, req *message.ListOffsetsRequest, t *replicas.Topic,
	rp *message.ListOffsetsPartition) (storage.TimestampOffset, errcode.Code) {
	if t.Partition(rp.PartitionIndex) == nil {
		return storage.TimestampOffset{}, errcode.UnknownTopicOrPartition
	}
	if code := r.InjectedError(t.Name, rp.PartitionIndex); code != errcode.None {
		return storage.TimestampOffset{}, code
	}
	if since, ok := timestampSince[rp.Timestamp]; rp.Timestamp < 0 && (!ok || r.Version < since) {
		return storage.TimestampOffset{}, errcode.UnsupportedVersion
	}
	p, code := b.Replicas.Leader(t, rp.PartitionIndex, rp.CurrentLeaderEpoch)
	if code != errcode.None {
		return storage.TimestampOffset{}, code
	}
	bound := storage.BoundHighWatermark
	switch {
	case req.ReplicaId >= 0:
		bound = storage.BoundLogEnd
	case req.IsolationLevel == 1:
		bound = storage.BoundStable
	}
	found, err := p.OffsetFor(rp.Timestamp, bound)
	code = storage.CodeOf(err)
	if code == errcode.None && bound != storage.BoundLogEnd &&
		p.OffsetNotAvailable(rp.Timestamp, found) {
		code = errcode.OffsetNotAvailable
		if r.Version < 5 {
			code = errcode.LeaderNotAvailable
		}
	}
	return found, code
}

type topicPartition struct {
	name  string
	index int32
}
