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
	for _, e := range m.o.Self.Endpoints {
		req.LeaderEndpoints = append(req.LeaderEndpoints, message.BeginQuorumEpochRequestLeaderEndpoint{Name: e.Name, Host: e.Host, Port: e.Port})
	}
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
		a := leaderHint{leader: r.LeaderId, epoch: r.LeaderEpoch}
		for _, e := range req.LeaderEndpoints {
			a.at = append(a.at, Endpoint{e.Name, e.Host, e.Port})
		}
		m.observeLeaderRequest(a)
		if !m.isMe(req.VoterId, Replica{req.VoterId, r.VoterDirectoryId}) {
			code = errcode.InvalidVoterKey
		}
	}
	resp.Topics = []message.BeginQuorumEpochResponseTopicData{{TopicName: topic, Partitions: []message.BeginQuorumEpochResponsePartitionData{{
		ErrorCode: int16(code), LeaderId: m.election.Leader, LeaderEpoch: m.election.Epoch}}}}
	if e, ok := m.leaderEndpoint(); ok {
		resp.NodeEndpoints = []message.BeginQuorumEpochResponseNodeEndpoint{{NodeId: m.election.Leader, Host: e.Host, Port: e.Port}}
	}
	return resp
}

// observeLeaderRequest handles a request in which a leader names itself.
func (m *Machine) observeLeaderRequest(a leaderHint) {
	if len(a.at) == 0 {
		if v := m.Voters().find(a.leader); v != nil {
			a.at = v.Endpoints
		}
	}
	m.observeLeader(a)
}

func (m *Machine) handleBeginEpochResponse(resp *message.BeginQuorumEpochResponse) bool {
	if resp.ErrorCode != 0 || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		m.refused("BeginQuorumEpoch", resp.ErrorCode)
		return false
	}
	p := &resp.Topics[0].Partitions[0]
	a := leaderHint{code: errcode.Code(p.ErrorCode), leader: p.LeaderId, epoch: p.LeaderEpoch}
	for _, e := range resp.NodeEndpoints {
		a.at = append(a.at, Endpoint{Host: e.Host, Port: e.Port})
	}
	done, progress := m.learnLeader(a)
	return !done || progress
}
