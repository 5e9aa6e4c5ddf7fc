package machine

import (
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// tally counts the votes of one election or pre-vote round.
type tally struct {
	ballots   []ballot
	unanimous bool // see catch_up.go
}

type ballot struct {
	voter Voter
	vote  int8
}

const (
	open int8 = iota
	granted
	rejected
)

func (m *Machine) newTally() *tally {
	t := &tally{unanimous: m.needsAllVotes()}
	for _, v := range m.Voters() {
		b := ballot{voter: v}
		if v.is(m.o.key()) {
			b.vote = granted
		}
		t.ballots = append(t.ballots, b)
	}
	return t
}

func (t *tally) count(vote int8) (n int) {
	for i := range t.ballots {
		if t.ballots[i].vote == vote {
			n++
		}
	}
	return n
}

// needed is how many votes win.
func (t *tally) needed() int {
	if t.unanimous {
		return len(t.ballots)
	}
	return len(t.ballots)/2 + 1
}

func (t *tally) won() bool  { return t.count(granted) >= t.needed() }
func (t *tally) lost() bool { return t.count(granted)+t.count(open) < t.needed() }

// pollElection sends Vote to the voters that have not responded. A candidate that has lost waits for the rest of its
// timeout, so that another can win.
func (m *Machine) pollElection() {
	if !m.stopping && m.due(m.timeout) {
		if m.role == Candidate {
			m.prospective()
			return
		}
		m.withdraw()
		return
	}
	if m.tally.lost() {
		return
	}
	for i := range m.tally.ballots {
		if b := &m.tally.ballots[i]; b.vote == open && m.free(b.voter.ID) {
			m.call(b.voter.node(), m.voteRequest(&b.voter))
		}
	}
}

// withdraw ends a failed pre-vote round. The replica returns to its leader, if it had one.
func (m *Machine) withdraw() {
	if m.election.Leader != NoLeader && len(m.leaderAt) > 0 && m.election.Leader != m.o.Self.ID {
		m.follower(m.election.Epoch, m.election.Leader, m.leaderAt)
		return
	}
	m.unattached(m.election.Epoch, NoLeader)
}

func (m *Machine) voteRequest(to *Voter) *message.VoteRequest {
	req := message.NewVoteRequest()
	req.ClusterId, req.VoterId = &m.o.ClusterID, to.ID
	req.Topics = []message.VoteRequestTopicData{{TopicName: topic, Partitions: []message.VoteRequestPartitionData{{
		ReplicaEpoch: m.election.Epoch, ReplicaId: m.o.Self.ID, ReplicaDirectoryId: m.o.Self.DirectoryID, VoterDirectoryId: to.DirectoryID,
		LastOffsetEpoch: m.log.lastEpoch(), LastOffset: m.log.End, PreVote: m.role == Prospective}}}}
	return req
}

// vote handles a Vote request, for a vote or a pre-vote.
func (m *Machine) vote(req *message.VoteRequest) *message.VoteResponse {
	resp := message.NewVoteResponse()
	if !m.sameCluster(req.ClusterId) {
		resp.ErrorCode = int16(errcode.InconsistentClusterId)
		return resp
	}
	oneTopic := len(req.Topics) == 1 && req.Topics[0].TopicName == topic
	if !oneTopic || len(req.Topics[0].Partitions) != 1 || req.Topics[0].Partitions[0].PartitionIndex != 0 {
		resp.ErrorCode = int16(errcode.InvalidRequest)
		return resp
	}
	yes, code := m.consider(req.VoterId, &req.Topics[0].Partitions[0])
	resp.Topics = []message.VoteResponseTopicData{{TopicName: topic, Partitions: []message.VoteResponsePartitionData{{
		ErrorCode: int16(code), LeaderId: m.election.Leader, LeaderEpoch: m.election.Epoch, VoteGranted: yes}}}}
	nameLeader(m, &resp.NodeEndpoints)
	return resp
}

func (m *Machine) consider(voter int32, r *message.VoteRequestPartitionData) (yes bool, code errcode.Code) {
	tooNew := r.LastOffsetEpoch > r.ReplicaEpoch || (r.LastOffsetEpoch == r.ReplicaEpoch && !r.PreVote)
	if r.LastOffset < 0 || r.LastOffsetEpoch < 0 || tooNew {
		return false, errcode.InvalidRequest
	}
	if code := m.checkVoter(r.ReplicaId, r.ReplicaEpoch); code != errcode.None {
		return false, code
	}
	if r.ReplicaEpoch > m.election.Epoch {
		m.unattached(r.ReplicaEpoch, NoLeader)
	}
	if !m.isMe(Replica{voter, r.VoterDirectoryId}) {
		return false, errcode.InvalidVoterKey
	}
	who := Replica{r.ReplicaId, r.ReplicaDirectoryId}
	end := CheckpointID{r.LastOffset, r.LastOffsetEpoch}
	m.noteLogEnd(who.ID, end)
	upToDate := end.atLeast(CheckpointID{m.log.End, m.log.lastEpoch()}) && m.coversForgotten(end)
	if !m.grants(who, upToDate, r.PreVote) {
		return false, errcode.None
	}
	if !r.PreVote && m.election.Voted != who {
		m.election.Voted = who
		if end.Offset == 0 {
			m.founding = Election{m.election.Epoch, who.ID, noVote}
		}
		m.timeout = m.electionTimeout() // give the candidate time to win
		if m.role == Prospective {
			m.tally = m.newTally()
		}
	}
	return true, errcode.None
}

// atLeast reports whether a log that ends at id is at least as up to date as one that ends at o.
func (id CheckpointID) atLeast(o CheckpointID) bool {
	return id.Epoch > o.Epoch || (id.Epoch == o.Epoch && id.Offset >= o.Offset)
}

// grants reports whether this replica grants a vote in its current role. Any replica that is not in contact with a
// leader grants a pre-vote to an up-to-date log.
func (m *Machine) grants(who Replica, upToDate, preVote bool) bool {
	if preVote {
		return upToDate && m.role != Leader && (m.role != Follower || !m.following.fetched)
	}
	if m.role != Unattached && m.role != Prospective {
		return false
	}
	if v := m.election.Voted; v != noVote {
		return v.matches(who)
	}
	return m.election.Leader == NoLeader && upToDate
}

// handleVoteResponse counts a vote or a pre-vote.
func (m *Machine) handleVoteResponse(from int32, resp *message.VoteResponse) bool {
	if resp.ErrorCode != 0 || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		m.refused("Vote", resp.ErrorCode)
		return false
	}
	p := &resp.Topics[0].Partitions[0]
	a := hintOf(p.ErrorCode, p.LeaderId, p.LeaderEpoch, resp.NodeEndpoints)
	if done, progress := m.learnLeader(a); done {
		return progress
	}
	if m.role != Prospective && m.role != Candidate {
		return true
	}
	for i := range m.tally.ballots {
		if b := &m.tally.ballots[i]; b.voter.ID == from {
			b.vote = rejected
			if p.VoteGranted {
				b.vote = granted
			}
		}
	}
	switch {
	case m.tally.won() && m.role == Prospective:
		m.candidate()
	case m.tally.won():
		m.lead()
	case m.tally.lost() && m.role == Prospective:
		m.withdraw()
	}
	return true
}
