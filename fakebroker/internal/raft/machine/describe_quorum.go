package machine

import (
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// describeQuorum lists the voters and observers with their progress. Only the leader can respond.
func (m *Machine) describeQuorum(req *message.DescribeQuorumRequest) *message.DescribeQuorumResponse {
	none := ""
	resp := &message.DescribeQuorumResponse{ErrorMessage: &none}
	oneTopic := len(req.Topics) == 1 && req.Topics[0].TopicName == topic
	if !oneTopic || len(req.Topics[0].Partitions) != 1 || req.Topics[0].Partitions[0].PartitionIndex != 0 {
		return refuseQuorum(req, resp)
	}
	p := message.DescribeQuorumResponsePartitionData{ErrorMessage: &none}
	if m.role != Leader {
		p.ErrorCode = int16(errcode.NotLeaderOrFollower)
		p.ErrorMessage = new("This server is not the leader for that topic-partition.")
	} else {
		p.LeaderId = m.o.Self.ID
		p.LeaderEpoch = m.election.Epoch
		p.HighWatermark = m.leading.high
		p.CurrentVoters, p.Observers = m.states(m.leading.voters), m.states(m.leading.observers)
		for _, v := range m.Voters() {
			n := message.Node{NodeId: v.ID}
			n.Listeners = listenersOf[message.DescribeQuorumResponseListener](v.Endpoints)
			resp.Nodes = append(resp.Nodes, n)
		}
	}
	resp.Topics = []message.DescribeQuorumResponseTopicData{{TopicName: topic, Partitions: []message.DescribeQuorumResponsePartitionData{p}}}
	return resp
}

func (m *Machine) states(list []*progress) []message.DescribeQuorumResponseReplicaState {
	out := make([]message.DescribeQuorumResponseReplicaState, 0, len(list))
	for _, p := range list {
		s := message.DescribeQuorumResponseReplicaState{ReplicaId: p.ID, ReplicaDirectoryId: p.DirectoryID, LogEndOffset: p.end,
			LastFetchTimestamp: millis(p.fetchedAt), LastCaughtUpTimestamp: millis(p.caughtUp)}
		if p.ID == m.o.Self.ID {
			s.LastFetchTimestamp, s.LastCaughtUpTimestamp = m.now.UnixMilli(), m.now.UnixMilli()
		}
		out = append(out, s)
	}
	return out
}

// millis returns t as a Kafka timestamp, or -1 for the zero time.
func millis(t time.Time) int64 {
	if t.IsZero() {
		return -1
	}
	return t.UnixMilli()
}

// refuseQuorum returns UNKNOWN_TOPIC_OR_PARTITION for every requested partition.
func refuseQuorum(req *message.DescribeQuorumRequest, resp *message.DescribeQuorumResponse) *message.DescribeQuorumResponse {
	for _, t := range req.Topics {
		result := message.DescribeQuorumResponseTopicData{TopicName: t.TopicName}
		for _, p := range t.Partitions {
			result.Partitions = append(result.Partitions, message.DescribeQuorumResponsePartitionData{PartitionIndex: p.PartitionIndex,
				ErrorCode: int16(errcode.UnknownTopicOrPartition), ErrorMessage: new("This server does not host this topic-partition.")})
		}
		resp.Topics = append(resp.Topics, result)
	}
	return resp
}
