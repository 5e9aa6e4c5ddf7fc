package machine

import (
	"fmt"
	"time"
)

// Role is what a replica does in its epoch.
type Role int8

// Roles of a replica. An observer is never more than Unattached or Follower.
const (
	Unattached  Role = iota // knows of no leader, or not where it is
	Prospective             // asks whether it would be elected (KIP-996)
	Candidate               // asks for votes
	Leader                  // writes the log
	Follower                // fetches from the leader
	Resigned                // led this epoch and does not any more
)

var roleNames = [...]string{"Unattached", "Prospective", "Candidate", "Leader", "Follower", "Resigned"}

// String returns Kafka's name of the role.
func (r Role) String() string { return roleNames[r] }

// transitions are all that there are; doc.go draws them.
var transitions = [...][]Role{
	Unattached:  {Unattached, Prospective, Follower},
	Prospective: {Unattached, Candidate, Follower},
	Candidate:   {Unattached, Prospective, Leader, Follower},
	Leader:      {Unattached, Resigned, Follower},
	Follower:    {Unattached, Prospective, Follower},
	Resigned:    {Unattached, Prospective, Follower},
}

// become changes the role. What belonged to the old one ends, and who waits for it hears of the new leader.
func (m *Machine) become(r Role) {
	legal := false
	for _, to := range transitions[m.role] {
		legal = legal || to == r
	}
	if !legal {
		panic(fmt.Sprintf("raft: replica %d goes from %s to %s in epoch %d", m.o.Self.ID, m.role, r, m.election.Epoch))
	}
	if m.role == Leader {
		m.endLeadership()
	}
	m.note("%s -> %s in epoch %d", m.role, r, m.election.Epoch)
	m.role = r
	m.turns++
	m.tally, m.leading, m.resigned = nil, nil, nil
	m.following = following{}
	m.calls.reset()
}

// unattached waits for news of a leader. In a new epoch there is neither a vote nor a leader yet.
func (m *Machine) unattached(epoch, leader int32) {
	keep := m.role == Unattached || m.role == Candidate || m.role == Resigned || m.role == Prospective && !m.tally.lost()
	if epoch > m.election.Epoch {
		m.election = Election{epoch, leader, noVote}
	} else if leader != NoLeader {
		m.election.Leader = leader
	}
	m.leaderAt = nil
	m.become(Unattached)
	if !keep {
		m.timeout = m.electionTimeout()
	}
}

// prospective asks the voters whether they would elect this replica. Nothing of it is on the disk.
func (m *Machine) prospective() {
	m.become(Prospective)
	m.timeout = m.electionTimeout()
	m.tally = m.newTally()
	if m.tally.won() {
		m.candidate()
	}
}

// candidate stands for election in the next epoch, with its own vote.
func (m *Machine) candidate() {
	m.leaderAt = nil
	m.election = Election{m.election.Epoch + 1, NoLeader, m.o.key()}
	m.become(Candidate)
	m.timeout = m.electionTimeout()
	m.tally = m.newTally()
	if m.tally.won() {
		m.lead()
	}
}

// follower fetches from a leader that it can reach.
func (m *Machine) follower(epoch, leader int32, at []Endpoint) {
	if len(at) == 0 {
		m.unattached(epoch, leader)
		return
	}
	voted := noVote
	if epoch == m.election.Epoch {
		voted = m.election.Voted
	}
	m.election = Election{epoch, leader, voted}
	m.leaderAt = at
	m.become(Follower)
	m.elected(leader)
	// Followers of one leader hear from it at the same moment. With the same patience they would stand for election together,
	// and nobody would win.
	m.following.grace = time.Duration(m.o.Rand(int64(m.o.FetchTimeout)/10 + 1))
	m.timeout = m.now.Add(m.o.FetchTimeout + m.following.grace)
	m.following.reviewAt = m.now.Add(m.o.FetchTimeout)
}

// resign gives up leadership, and tells the voters, the best of them first.
func (m *Machine) resign() {
	successors := m.successors()
	m.become(Resigned)
	m.timeout = m.electionTimeout()
	m.resigned = &resigned{successors: successors, unaware: m.others()}
}

// electionTimeout is drawn anew each time, so that candidates do not meet for ever.
func (m *Machine) electionTimeout() time.Time {
	t := max(m.o.ElectionTimeout, time.Millisecond)
	return m.now.Add(t + time.Duration(m.o.Rand(int64(t))))
}
