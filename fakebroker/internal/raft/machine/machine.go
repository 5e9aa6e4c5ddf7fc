package machine

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Machine is one replica of the metadata log. It is not safe for concurrent use. Apply the effects of one step, in
// order, before the next step.
//
// Between two steps:
//
//   - tally, leading and resigned are non-nil exactly in the roles named beside them. become clears them all.
//   - A Leader has election.Leader set to its own id. A Candidate has voted for itself.
//   - A Follower knows its leader, and leaderAt is not empty.
//   - high never falls.
type Machine struct {
	o   Options
	log History

	role     Role
	election Election // the current state
	saved    Election // the state in the file quorum-state
	leaderAt []Endpoint
	timeout  time.Time // of the role: election or fetch timeout
	high     int64     // everything below is committed, as far as this replica knows

	tally     *tally    // Prospective, Candidate
	leading   *leading  // Leader
	resigned  *resigned // Resigned
	following following // Follower

	logEnds  map[int32]CheckpointID // of the other voters, while this one is catching up
	founding Election               // the last candidate with an empty log that this replica voted for

	calls    calls
	writing  *writing // the append whose Written is outstanding
	stopping bool

	now         time.Time
	wake        time.Time
	roleChanges int // counts changes of role
	out         Effects
	spare       []byte // the buffer of the last append, for reuse

	warned  string     // the last warning's format
	repeats wait.Every // limits that warning
}

// New starts a replica. election is nil if the directory has no quorum-state yet.
func New(now time.Time, o Options, election *Election, log History) (*Machine, Effects) {
	m := &Machine{o: o, log: log, now: now, election: Election{0, NoLeader, noVote}, saved: Election{Epoch: -1}, high: log.Start}
	if n := len(log.Checkpoints); n > 0 {
		m.high = max(m.high, log.Checkpoints[n-1].ID.Offset)
	}
	if election != nil {
		m.election, m.saved = *election, *election
	}
	m.restore()
	return m, m.finish()
}

// restore resumes the role that quorum-state implies. A former leader does not lead the same epoch again. A crash may
// have lost records that it had sent, and two different records could then share an offset and an epoch.
func (m *Machine) restore() {
	me := m.o.key()
	last := m.log.lastEpoch()
	m.timeout = m.electionTimeout()
	switch {
	case m.election.Epoch < last:
		m.election = Election{last, NoLeader, noVote}
	case m.election.Leader == me.ID:
		m.role, m.resigned = Resigned, &resigned{unaware: m.others()}
	case m.election.Voted == me && m.Voters().Has(me):
		m.role, m.tally = Candidate, m.newTally()
		if m.tally.won() {
			m.lead()
		}
		return
	case m.election.Leader != NoLeader:
		if v := m.Voters().find(m.election.Leader); v != nil && len(v.Endpoints) > 0 {
			m.follower(m.election.Epoch, v.ID, v.Endpoints)
		}
	}
	first := m.o.CampaignAtOnce && m.election.Epoch == 0 && m.log.End == 0 && m.isVoter()
	if first || m.alone() {
		m.prospective()
	}
}

// Step handles one event.
func (m *Machine) Step(now time.Time, ev Event) Effects {
	if _, ok := ev.(Written); !ok && m.writing != nil {
		panic(fmt.Sprintf("raft: %T before the outcome of an append", ev))
	}
	m.now = now
	switch ev := ev.(type) {
	case Woke:
	case Requested:
		m.handleRequest(ev.Ticket, ev.Request)
	case Responded:
		m.handleResponse(ev)
	case Failed:
		m.failed(ev)
	case Written:
		m.written(ev)
	case Fetched:
		m.fetchedCheckpoint(ev)
	case Resign:
		if m.role == Leader && ev.Epoch == m.election.Epoch {
			m.resign()
		}
	case Stop:
		m.stopping = true
	}
	return m.finish()
}

// finish runs what is due for the current role, and returns the step's effects.
func (m *Machine) finish() Effects {
	for turns := -1; turns != m.roleChanges; {
		turns, m.wake = m.roleChanges, time.Time{}
		m.poll()
	}
	if e := m.election; e != m.saved {
		m.saved = e
		m.out.Election = &e
	}
	out := m.out
	m.out = Effects{}
	return out
}

func (m *Machine) poll() {
	switch m.role {
	case Unattached:
		m.pollUnattached()
	case Prospective, Candidate:
		m.pollElection()
	case Leader:
		m.pollLeader()
	case Follower:
		m.pollFollower()
	case Resigned:
		m.pollResigned()
	}
}

// Deadline returns when the driver must step the machine with Woke, or zero for never.
func (m *Machine) Deadline() time.Time { return m.wake }

// wakeAt schedules a wake-up for t, unless an earlier one is scheduled.
func (m *Machine) wakeAt(t time.Time) {
	if m.wake.IsZero() || t.Before(m.wake) {
		m.wake = t
	}
}

// due reports whether t has come. If not, it schedules a wake-up for t.
func (m *Machine) due(t time.Time) bool {
	if m.now.Before(t) {
		m.wakeAt(t)
		return false
	}
	return true
}

func (m *Machine) note(format string, args ...any) {
	m.out.Notes = append(m.out.Notes, Note{Text: fmt.Sprintf(format, args...)})
}

// warn adds a warning to the notes. The same warning appears at most once a second, because a rejected request is soon
// retried.
func (m *Machine) warn(format string, args ...any) {
	if format != m.warned {
		m.warned, m.repeats = format, wait.Every{}
	}
	if !m.repeats.Due(m.now, time.Second) {
		return
	}
	m.out.Notes = append(m.out.Notes, Note{Text: fmt.Sprintf(format, args...), Warn: true})
}

// handleRequest handles a request. The response may follow in a later step.
func (m *Machine) handleRequest(ticket uint64, req message.Request) {
	var resp message.Response
	switch req := req.(type) {
	case *message.VoteRequest:
		resp = m.vote(req)
	case *message.BeginQuorumEpochRequest:
		resp = m.beginQuorumEpoch(req)
	case *message.EndQuorumEpochRequest:
		resp = m.endQuorumEpoch(req)
	case *message.FetchRequest:
		m.fetch(ticket, req)
		return
	case *message.FetchSnapshotRequest:
		m.fetchSnapshot(ticket, req)
		return
	case *message.DescribeQuorumRequest:
		resp = m.describeQuorum(req)
	case *message.AddRaftVoterRequest:
		m.addVoter(ticket, req)
		return
	case *message.RemoveRaftVoterRequest:
		m.removeVoter(ticket, req)
		return
	case *message.UpdateRaftVoterRequest:
		resp = m.updateVoter(req)
	default:
		panic(fmt.Sprintf("raft: %s is no request of the quorum", req.Key()))
	}
	m.reply(ticket, resp)
}

func (m *Machine) reply(ticket uint64, resp message.Response) {
	m.out.Replies = append(m.out.Replies, Reply{Ticket: ticket, Response: resp})
}
