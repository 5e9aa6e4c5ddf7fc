package machine

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/wire/message"
)

// Machine is one replica of the metadata log. It is owned by one goroutine; every step gives effects, which have to be
// carried out, in their order, before the next step.
type Machine struct {
	o   Options
	log History

	role     Role
	election Election // what quorum-state has to say
	saved    Election // what it says
	leaderAt []Endpoint
	timeout  time.Time // of the role: election or fetch timeout
	high     int64     // everything below is committed, as far as this replica knows

	tally     *tally    // Prospective, Candidate
	leading   *leading  // Leader
	resigned  *resigned // Resigned
	following following // Follower

	logEnds  map[int32]CheckpointID // of the other voters, while this one is catching up
	founding Election               // the candidate without records that has got its last vote

	calls    calls
	writing  *writing // until the next event
	stopping bool

	now   time.Time
	wake  time.Time
	turns int // counts changes of role
	out   Effects
	spare []byte // of the last batches

	warned   string // the last warning's format
	warnedAt time.Time
}

// New starts a replica. election is nil if the folder has no quorum-state yet.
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

// restore goes on in the role that the folder tells of. Who led may have written records that a crash took away: it does not
// lead the same epoch again, or two records could have one offset and one epoch.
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

// Step takes one event.
func (m *Machine) Step(now time.Time, ev Event) Effects {
	if _, ok := ev.(Written); !ok && m.writing != nil {
		panic(fmt.Sprintf("raft: %T before the outcome of an append", ev))
	}
	m.now = now
	switch ev := ev.(type) {
	case Woke:
	case Asked:
		m.asked(ev.Ticket, ev.Request)
	case Answered:
		m.answered(ev)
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

// finish lets the role do what is due, and hands out the effects.
func (m *Machine) finish() Effects {
	for turns := -1; turns != m.turns; {
		turns, m.wake = m.turns, time.Time{}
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

// Deadline is when Step wants to be called with Woke; zero for never.
func (m *Machine) Deadline() time.Time { return m.wake }

// at asks for a step at t, if nothing is due earlier.
func (m *Machine) at(t time.Time) {
	if m.wake.IsZero() || t.Before(m.wake) {
		m.wake = t
	}
}

// due tells whether t has come, and otherwise asks for a step then.
func (m *Machine) due(t time.Time) bool {
	if m.now.Before(t) {
		m.at(t)
		return false
	}
	return true
}

func (m *Machine) note(format string, args ...any) {
	m.out.Notes = append(m.out.Notes, Note{Text: fmt.Sprintf(format, args...)})
}

// warn notes what should not happen. What goes on happening is noted once a second: a request that is refused comes again soon.
func (m *Machine) warn(format string, args ...any) {
	if format == m.warned && m.now.Sub(m.warnedAt) < time.Second {
		return
	}
	m.warned, m.warnedAt = format, m.now
	m.out.Notes = append(m.out.Notes, Note{Text: fmt.Sprintf(format, args...), Warn: true})
}

// asked answers a request, at once or later.
func (m *Machine) asked(ticket uint64, req message.Request) {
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
	m.answer(ticket, resp)
}

func (m *Machine) answer(ticket uint64, resp message.Response) {
	m.out.Answers = append(m.out.Answers, Answer{Ticket: ticket, Response: resp})
}
