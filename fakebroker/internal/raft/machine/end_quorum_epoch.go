package machine

import (
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// resigned is what a replica remembers of the epoch that it led.
type resigned struct {
	successors []Replica // the one with the longest log first
	unaware    Voters    // voters that have not acknowledged EndQuorumEpoch
}

// pollResigned sends EndQuorumEpoch to the voters. If no new leader appears in time, it moves to the next epoch without
// one.
func (m *Machine) pollResigned() {
	for i := range m.resigned.unaware {
		if v := &m.resigned.unaware[i]; m.free(v.ID) {
			m.call(v.node(), m.endRequest())
		}
	}
	if !m.stopping && m.due(m.timeout) {
		m.unattached(m.election.Epoch+1, NoLeader)
	}
}

func (m *Machine) endRequest() *message.EndQuorumEpochRequest {
	req := message.NewEndQuorumEpochRequest()
	req.ClusterId = &m.o.ClusterID
	p := message.EndQuorumEpochRequestPartitionData{LeaderId: m.o.Self.ID, LeaderEpoch: m.election.Epoch}
	for _, s := range m.resigned.successors {
		p.PreferredSuccessors = append(p.PreferredSuccessors, s.ID)
		p.PreferredCandidates = append(p.PreferredCandidates, message.ReplicaInfo{CandidateId: s.ID, CandidateDirectoryId: s.DirectoryID})
	}
	req.Topics = []message.EndQuorumEpochRequestTopicData{{TopicName: topic, Partitions: []message.EndQuorumEpochRequestPartitionData{p}}}
	for _, e := range m.o.Self.Endpoints {
		req.LeaderEndpoints = append(req.LeaderEndpoints, message.EndQuorumEpochRequestLeaderEndpoint{Name: e.Name, Host: e.Host, Port: e.Port})
	}
	return req
}

func (m *Machine) endQuorumEpoch(req *message.EndQuorumEpochRequest) *message.EndQuorumEpochResponse {
	resp := message.NewEndQuorumEpochResponse()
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
		if m.role == Follower && m.election.Leader == r.LeaderId {
			m.timeout = m.now.Add(m.successorBackoff(r))
			m.following.fetched, m.following.over = false, true // from now on, grant pre-votes
		}
	}
	resp.Topics = []message.EndQuorumEpochResponseTopicData{{TopicName: topic, Partitions: []message.EndQuorumEpochResponsePartitionData{{
		ErrorCode: int16(code), LeaderId: m.election.Leader, LeaderEpoch: m.election.Epoch}}}}
	if e, ok := m.leaderEndpoint(); ok {
		resp.NodeEndpoints = []message.EndQuorumEpochResponseNodeEndpoint{{NodeId: m.election.Leader, Host: e.Host, Port: e.Port}}
	}
	return resp
}

func (m *Machine) handleEndEpochResponse(from int32, resp *message.EndQuorumEpochResponse) bool {
	if resp.ErrorCode != 0 || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		m.refused("EndQuorumEpoch", resp.ErrorCode)
		return false
	}
	p := &resp.Topics[0].Partitions[0]
	a := leaderHint{code: errcode.Code(p.ErrorCode), leader: p.LeaderId, epoch: p.LeaderEpoch}
	for _, e := range resp.NodeEndpoints {
		a.at = append(a.at, Endpoint{Host: e.Host, Port: e.Port})
	}
	if done, progress := m.learnLeader(a); done {
		return progress
	}
	if m.role == Resigned {
		m.resigned.unaware = m.resigned.unaware.without(from)
	}
	return true
}

// successorBackoff returns how long a follower waits before it starts an election after EndQuorumEpoch. The first
// preferred successor does not wait, and each further one waits twice as long as the one before.
func (m *Machine) successorBackoff(r *message.EndQuorumEpochRequestPartitionData) time.Duration {
	n, position := len(r.PreferredCandidates), 0
	if n > 0 {
		for position < n && !m.isMe(0, Replica{r.PreferredCandidates[position].CandidateId, r.PreferredCandidates[position].CandidateDirectoryId}) {
			position++
		}
	} else {
		n = len(r.PreferredSuccessors) // version 0
		for position < n && r.PreferredSuccessors[position] != m.o.Self.ID {
			position++
		}
	}
	switch {
	case position == 0:
		return 0
	case position >= n:
		return m.o.BackoffMax
	}
	return min(m.o.BackoffMax, m.o.BackoffMax>>(n-1)<<(position-1))
}
