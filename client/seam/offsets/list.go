package offsets

import (
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Special timestamps of ListOffsets. Package admin has more of them, for newer brokers.
const (
	Latest   int64 = -1
	Earliest int64 = -2
)

// Place is a partition and the timestamp to look up in it.
type Place struct {
	client.TopicPartition
	LeaderEpoch int32 // as the client knows it; -1 when unknown
	Timestamp   int64 // in ms since 1970, to find the first record at or after it; or Latest or Earliest
}

// ListRequest builds a ListOffsets request for partitions with the same leader. With readCommitted, Latest is the last
// stable offset.
func ListRequest(readCommitted bool, places ...Place) *message.ListOffsetsRequest {
	req := message.NewListOffsetsRequest()
	req.ReplicaId = -1 // a consumer, not a follower
	if readCommitted {
		req.IsolationLevel = 1
	}
	index := map[string]int{}
	for _, p := range places {
		i, known := index[p.Topic]
		if !known {
			i = len(req.Topics)
			index[p.Topic] = i
			req.Topics = append(req.Topics, message.ListOffsetsTopic{Name: p.Topic})
		}
		req.Topics[i].Partitions = append(req.Topics[i].Partitions, message.ListOffsetsPartition{PartitionIndex: p.Partition,
			CurrentLeaderEpoch: p.LeaderEpoch, Timestamp: p.Timestamp})
	}
	return req
}

// Listed returns the partitions of a ListOffsets response. The caller must check each ErrorCode, for example for a
// moved leader.
func Listed(resp *message.ListOffsetsResponse) map[client.TopicPartition]message.ListOffsetsPartitionResponse {
	out := map[client.TopicPartition]message.ListOffsetsPartitionResponse{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			out[client.TopicPartition{Topic: t.Name, Partition: p.PartitionIndex}] = p
		}
	}
	return out
}

// ListedFor is Listed, checked against the places of the request. Each log has a start and an end, so a negative offset
// for Earliest or Latest gets the retriable code OFFSET_NOT_AVAILABLE. For other timestamps it means "no such record".
func ListedFor(resp *message.ListOffsetsResponse, places []Place) map[client.TopicPartition]message.ListOffsetsPartitionResponse {
	out := Listed(resp)
	for _, place := range places {
		p := out[place.TopicPartition]
		mustExist := place.Timestamp == Earliest || place.Timestamp == Latest
		if mustExist && p.ErrorCode == 0 && p.Offset < 0 {
			p.ErrorCode = int16(errcode.OffsetNotAvailable)
			out[place.TopicPartition] = p
		}
	}
	return out
}
