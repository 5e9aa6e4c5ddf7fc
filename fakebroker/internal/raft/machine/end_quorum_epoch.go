package machine

import (
	"slices"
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
	req.LeaderEndpoints = listenersOf[message.EndQuorumEpochRequestLeaderEndpoint](m.o.Self.Endpoints)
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
		m.observeLeader(m.locate(leaderHint{leader: r.LeaderId, epoch: r.LeaderEpoch,
			at: endpointsOf(req.LeaderEndpoints)}))
		if m.role == Follower && m.election.Leader == r.LeaderId {
			m.timeout = m.now.Add(m.successorBackoff(r))
			m.following.fetched, m.following.over = false, true // from now on, grant pre-votes
		}
	}
	resp.Topics = []message.EndQuorumEpochResponseTopicData{{TopicName: topic, Partitions: []message.EndQuorumEpochResponsePartitionData{{
		ErrorCode: int16(code), LeaderId: m.election.Leader, LeaderEpoch: m.election.Epoch}}}}
	nameLeader(m, &resp.NodeEndpoints)
	return resp
}

func (m *Machine) handleEndEpochResponse(from int32, resp *message.EndQuorumEpochResponse) bool {
	if resp.ErrorCode != 0 || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		m.refused("EndQuorumEpoch", resp.ErrorCode)
		return false
	}
	p := &resp.Topics[0].Partitions[0]
	a := hintOf(p.ErrorCode, p.LeaderId, p.LeaderEpoch, resp.NodeEndpoints)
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
	n := len(r.PreferredCandidates)
	position := slices.IndexFunc(r.PreferredCandidates, func(c message.ReplicaInfo) bool {
		return Replica{c.CandidateId, c.CandidateDirectoryId}.matches(m.o.key())
	})
	if n == 0 { // version 0
		n, position = len(r.PreferredSuccessors), slices.Index(r.PreferredSuccessors, m.o.Self.ID)
	}
	switch {
	case n == 0 || position == 0:
		return 0
	case position < 0:
		return m.o.BackoffMax
	}
	return min(m.o.BackoffMax, m.o.BackoffMax>>(n-1)<<(position-1))
}
