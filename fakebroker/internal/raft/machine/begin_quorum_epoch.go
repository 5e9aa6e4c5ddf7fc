package machine

import (
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// beginRequest builds the BeginQuorumEpoch request for a voter. The leader repeats it until the voter fetches.
func (m *Machine) beginRequest(to *Voter) *message.BeginQuorumEpochRequest {
	req := message.NewBeginQuorumEpochRequest()
	req.ClusterId, req.VoterId = &m.o.ClusterID, to.ID
	req.Topics = []message.BeginQuorumEpochRequestTopicData{{TopicName: topic, Partitions: []message.BeginQuorumEpochRequestPartitionData{{
		VoterDirectoryId: to.DirectoryID, LeaderId: m.o.Self.ID, LeaderEpoch: m.election.Epoch}}}}
	req.LeaderEndpoints = listenersOf[message.BeginQuorumEpochRequestLeaderEndpoint](m.o.Self.Endpoints)
	return req
}

func (m *Machine) beginQuorumEpoch(req *message.BeginQuorumEpochRequest) *message.BeginQuorumEpochResponse {
	resp := message.NewBeginQuorumEpochResponse()
	if !m.sameCluster(req.ClusterId) {
		resp.ErrorCode = int16(errcode.InconsistentClusterId)
		return resp
	}
	oneTopic := len(req.Topics) == 1 && req.Topics[0].TopicName == topic
	if !oneTopic || len(req.Topics[0].Partitions) != 1 || req.Topics[0].Partitions[0].PartitionIndex != 0 {
		resp.ErrorCode = int16(errcode.InvalidRequest)
		return resp
	}
	r := &req.Topics[0].Partitions[0]
	code := m.checkVoter(r.LeaderId, r.LeaderEpoch)
	if code == errcode.None {
		m.observeLeader(m.locate(leaderHint{leader: r.LeaderId, epoch: r.LeaderEpoch,
			at: endpointsOf(req.LeaderEndpoints)}))
		if !m.isMe(Replica{req.VoterId, r.VoterDirectoryId}) {
			code = errcode.InvalidVoterKey
		}
	}
	resp.Topics = []message.BeginQuorumEpochResponseTopicData{{TopicName: topic, Partitions: []message.BeginQuorumEpochResponsePartitionData{{
		ErrorCode: int16(code), LeaderId: m.election.Leader, LeaderEpoch: m.election.Epoch}}}}
	nameLeader(m, &resp.NodeEndpoints)
	return resp
}

func (m *Machine) handleBeginEpochResponse(resp *message.BeginQuorumEpochResponse) bool {
	if resp.ErrorCode != 0 || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		m.refused("BeginQuorumEpoch", resp.ErrorCode)
		return false
	}
	p := &resp.Topics[0].Partitions[0]
	a := hintOf(p.ErrorCode, p.LeaderId, p.LeaderEpoch, resp.NodeEndpoints)
	done, progress := m.learnLeader(a)
	return !done || progress
}
