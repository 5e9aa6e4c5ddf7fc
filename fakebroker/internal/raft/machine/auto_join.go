package machine

import (
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// wantsToJoin reports whether this observer should request to become a voter (controller.quorum.auto.join.enable).
func (m *Machine) wantsToJoin() bool { return m.o.AutoJoin && m.KRaftVersion() > 0 && !m.isVoter() }

// join sends AddRaftVoter to the leader, and reports whether it sent a request. If a voter has this node's id and
// another directory id, the disk was replaced, and join removes that voter first.
func (m *Machine) join() bool {
	if !m.free(m.election.Leader) {
		return false
	}
	m.following.reviewAt = m.now.Add(m.o.FetchTimeout)
	me, leader := &m.o.Self, Node{m.election.Leader, m.leaderAt[0]}
	if old := m.Voters().find(me.ID); old != nil {
		m.call(leader, &message.RemoveRaftVoterRequest{ClusterId: &m.o.ClusterID, VoterId: old.ID, VoterDirectoryId: old.DirectoryID})
		return true
	}
	// The response must not wait for the commit. The commit may need a fetch from this replica, which is waiting for
	// the response.
	req := &message.AddRaftVoterRequest{ClusterId: &m.o.ClusterID, TimeoutMs: int32(m.o.RequestTimeout.Milliseconds()),
		VoterId: me.ID, VoterDirectoryId: me.DirectoryID, AckWhenCommitted: false}
	req.Listeners = listenersOf[message.AddRaftVoterRequestListener](me.Endpoints)
	m.call(leader, req)
	return true
}

// handleJoinResponse handles the response to a request of join. Only the log decides who is a voter, so an error is
// just logged.
func (m *Machine) handleJoinResponse(code int16, text *string) bool {
	switch c := errcode.Code(code); {
	case c == errcode.None:
	case c.Retriable():
		m.note("not a voter yet: %s", c.Name())
	case text != nil:
		m.warn("this controller cannot join the voters (controller.quorum.auto.join.enable): %s: %s", c.Name(), *text)
	default:
		m.warn("this controller cannot join the voters (controller.quorum.auto.join.enable): %s", c)
	}
	return true
}
