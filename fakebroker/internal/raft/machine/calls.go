package machine

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// calls tracks the requests in flight, at most one for each node. So a silent node delays no other. After a failure, a
// node gets a backoff. A role change forgets all calls, and their responses are ignored.
type calls struct {
	list []call
	last uint64
}

type call struct {
	node  int32
	id    uint64    // 0: it failed
	since time.Time // when it was sent, or failed
}

func (c *calls) reset() { c.list = c.list[:0] }

func (c *calls) of(node int32) *call {
	for i := range c.list {
		if c.list[i].node == node {
			return &c.list[i]
		}
	}
	return nil
}

func (c *calls) drop(node int32) {
	c.list = slices.DeleteFunc(c.list, func(k call) bool { return k.node == node })
}

// ends returns when a call times out, or when the backoff after a failure is over.
func (m *Machine) ends(c *call) time.Time {
	if c.id == 0 {
		return c.since.Add(m.o.RetryBackoff)
	}
	return c.since.Add(m.o.RequestTimeout)
}

// free reports whether a request can be sent to a node now. If not, it schedules a wake-up for that time.
func (m *Machine) free(node int32) bool {
	c := m.calls.of(node)
	return c == nil || m.due(m.ends(c))
}

// busy reports whether any request is in flight. If so, it schedules a wake-up for its timeout.
func (m *Machine) busy() bool {
	for i := range m.calls.list {
		if c := &m.calls.list[i]; c.id != 0 && !m.due(m.ends(c)) {
			return true
		}
	}
	return false
}

func (m *Machine) call(to Node, req message.Request) {
	m.calls.drop(to.ID)
	m.calls.last++
	m.calls.list = append(m.calls.list, call{to.ID, m.calls.last, m.now})
	m.out.Calls = append(m.out.Calls, Call{m.calls.last, to, req, m.o.RequestTimeout})
	m.wakeAt(m.now.Add(m.o.RequestTimeout))
}

// node returns the voter's id and first endpoint.
func (v *Voter) node() Node {
	n := Node{ID: v.ID}
	if len(v.Endpoints) > 0 {
		n.Endpoint = v.Endpoints[0]
	}
	return n
}

// pending returns the call with an id, or nil if it was forgotten.
func (c *calls) pending(id uint64) *call {
	for i := range c.list {
		if c.list[i].id == id {
			return &c.list[i]
		}
	}
	return nil
}

func (m *Machine) failed(ev Failed) {
	c := m.calls.pending(ev.Call)
	if c == nil {
		return
	}
	if ev.Unsupported && m.role == Prospective {
		m.note("a voter does not know Pre-Vote")
		m.candidate()
		return
	}
	m.backOff(c.node)
	m.newVoterFailed(ev.Call)
}

// backOff starts the retry backoff for a node.
func (m *Machine) backOff(node int32) {
	m.calls.drop(node)
	m.calls.list = append(m.calls.list, call{node: node, since: m.now})
}

// handleResponse handles the response to a call. If the response brings no progress, its node gets a backoff. Otherwise
// two nodes could exchange requests in a busy loop.
func (m *Machine) handleResponse(ev Responded) {
	c := m.calls.pending(ev.Call)
	if c == nil {
		return
	}
	from, turns := c.node, m.roleChanges
	progress := false
	switch resp := ev.Response.(type) {
	case *message.VoteResponse:
		if errcode.Code(resp.ErrorCode) == errcode.UnsupportedVersion && m.role == Prospective {
			m.candidate()
			return
		}
		progress = m.handleVoteResponse(from, resp)
	case *message.BeginQuorumEpochResponse:
		progress = m.handleBeginEpochResponse(resp)
	case *message.EndQuorumEpochResponse:
		progress = m.handleEndEpochResponse(from, resp)
	case *message.FetchResponse:
		progress = m.handleFetchResponse(resp)
	case *message.FetchSnapshotResponse:
		progress = m.handleSnapshotResponse(resp)
	case *message.UpdateRaftVoterResponse:
		progress = m.handleUpdateVoterResponse(resp)
	case *message.AddRaftVoterResponse:
		progress = m.handleJoinResponse(resp.ErrorCode, resp.ErrorMessage)
	case *message.RemoveRaftVoterResponse:
		progress = m.handleJoinResponse(resp.ErrorCode, resp.ErrorMessage)
	case *message.ApiVersionsResponse:
		progress = m.handleNewVoterVersions(ev.Call, resp)
	}
	switch {
	case m.roleChanges != turns: // the role changed, which forgot all calls
	case progress:
		m.calls.drop(from)
	default:
		m.backOff(from)
	}
}

// leaderHint is what a request or response says about the leader.
type leaderHint struct {
	code   errcode.Code
	leader int32
	epoch  int32
	at     []Endpoint // may be empty
}

// locate completes a hint that has no endpoints with those of the voter that it names.
func (m *Machine) locate(a leaderHint) leaderHint {
	if v := m.Voters().find(a.leader); v != nil && len(a.at) == 0 && a.leader >= 0 {
		a.at = v.Endpoints
	}
	return a
}

// learnLeader applies what a response says about the leader. done is true if the rest of the response must be ignored.
// progress is true if this replica's state changed.
func (m *Machine) learnLeader(a leaderHint) (done, progress bool) {
	a = m.locate(a)
	mine := m.election.Epoch
	learnsAddress := m.role == Unattached && len(a.at) > 0
	switch {
	case a.epoch < mine || a.code == errcode.UnknownLeaderEpoch:
		return true, false
	case a.epoch > mine || a.code == errcode.FencedLeaderEpoch || a.code == errcode.NotLeaderOrFollower:
		return true, m.observeLeader(a)
	case a.leader >= 0 && (m.election.Leader == NoLeader || learnsAddress):
		progress = m.observeLeader(a)
		return a.code != errcode.None || !progress, progress
	case a.code != errcode.None && a.code != errcode.SnapshotNotFound:
		if a.code != errcode.BrokerNotAvailable {
			m.warn("a request in epoch %d was refused: %s", mine, a.code)
		}
		return true, false
	}
	return false, false
}

// observeLeader follows the leader of the newest epoch. It reports whether anything changed.
func (m *Machine) observeLeader(a leaderHint) bool {
	mine := m.election
	otherLeader := a.leader >= 0 && mine.Leader != NoLeader && mine.Leader != a.leader
	switch {
	case a.leader == m.o.Self.ID && m.role != Leader:
		if a.epoch <= mine.Epoch {
			return false // the sender does not know that this replica resigned
		}
		a.leader = NoLeader // this replica's directory has lost that epoch
	case a.epoch == mine.Epoch && otherLeader:
		m.warn("two leaders in epoch %d: %d and %d", a.epoch, mine.Leader, a.leader)
		return false
	}
	learnsMore := mine.Leader == NoLeader || len(a.at) > len(m.leaderAt)
	switch {
	case a.epoch > mine.Epoch && a.leader >= 0:
		m.follower(a.epoch, a.leader, a.at)
	case a.epoch > mine.Epoch:
		m.unattached(a.epoch, NoLeader)
	case a.leader >= 0 && m.role != Leader && learnsMore:
		m.follower(a.epoch, a.leader, a.at)
	default:
		return false
	}
	return true
}
