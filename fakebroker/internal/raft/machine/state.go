package machine

import (
	"fmt"
	"slices"
	"time"
)

// Role is what a replica does in its epoch.
type Role int8

// Roles of a replica. An observer is never more than Unattached or Follower.
const (
	Unattached  Role = iota // knows of no leader, or not where it is
	Prospective             // requests pre-votes (KIP-996)
	Candidate               // requests votes
	Leader                  // writes the log
	Follower                // fetches from the leader
	Resigned                // led this epoch and does not any more
)

var roleNames = [...]string{"Unattached", "Prospective", "Candidate", "Leader", "Follower", "Resigned"}

// String returns Kafka's name of the role.
func (r Role) String() string { return roleNames[r] }

// transitions lists the legal role changes. doc.go draws them.
var transitions = [...][]Role{
	Unattached:  {Unattached, Prospective, Follower},
	Prospective: {Unattached, Candidate, Follower},
	Candidate:   {Unattached, Prospective, Leader, Follower},
	Leader:      {Unattached, Resigned, Follower},
	Follower:    {Unattached, Prospective, Follower},
	Resigned:    {Unattached, Prospective, Follower},
}

// become changes the role and drops the old role's state. Requests that wait for a former leader fail, and name the new
// one.
func (m *Machine) become(r Role) {
	if !slices.Contains(transitions[m.role], r) {
		panic(fmt.Sprintf("raft: replica %d goes from %s to %s in epoch %d", m.o.Self.ID, m.role, r, m.election.Epoch))
	}
	if m.role == Leader {
		m.endLeadership()
	}
	m.note("%s -> %s in epoch %d", m.role, r, m.election.Epoch)
	m.role = r
	m.roleChanges++
	m.tally = nil
	m.leading = nil
	m.resigned = nil
	m.following = following{}
	m.calls.reset()
}

// unattached becomes Unattached, and waits to learn of a leader. A new epoch starts without a vote.
func (m *Machine) unattached(epoch, leader int32) {
	keep := m.role == Unattached || m.role == Candidate || m.role == Resigned || (m.role == Prospective && !m.tally.lost())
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

// prospective becomes Prospective, and requests pre-votes. It writes nothing to disk.
func (m *Machine) prospective() {
	m.become(Prospective)
	m.timeout = m.electionTimeout()
	m.tally = m.newTally()
	if m.tally.won() {
		m.candidate()
	}
}

// candidate becomes Candidate in the next epoch, and votes for itself.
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

// follower becomes a Follower of leader, or Unattached if it has no endpoint for it.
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
	// All followers hear from their leader at the same moment. With equal timeouts they would start elections together
	// and split the vote.
	m.following.grace = time.Duration(m.o.Rand(int64(m.o.FetchTimeout)/10 + 1))
	m.timeout = m.now.Add(m.o.FetchTimeout + m.following.grace)
	m.following.reviewAt = m.now.Add(m.o.FetchTimeout)
}

// resign gives up the leadership. It prefers the voters with the longest logs as successors.
func (m *Machine) resign() {
	successors := m.successors()
	m.become(Resigned)
	m.timeout = m.electionTimeout()
	m.resigned = &resigned{successors: successors, unaware: m.others()}
}

// electionTimeout returns a random election deadline, so that candidates do not keep splitting the vote.
func (m *Machine) electionTimeout() time.Time {
	t := max(m.o.ElectionTimeout, time.Millisecond)
	return m.now.Add(t + time.Duration(m.o.Rand(int64(t))))
}
