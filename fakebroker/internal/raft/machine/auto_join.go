package machine

import (
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// wantsToJoin tells whether this observer asks to become a voter by itself (controller.quorum.auto.join.enable).
func (m *Machine) wantsToJoin() bool { return m.o.AutoJoin && m.KRaftVersion() > 0 && !m.isVoter() }

// join asks the leader for a vote, and tells whether it did. A voter with this node's id and another folder is removed first: its disk
// was replaced.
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
	// The answer must not wait for the commit: that may need a fetch of this replica, which waits for the answer.
	req := &message.AddRaftVoterRequest{ClusterId: &m.o.ClusterID, TimeoutMs: int32(m.o.RequestTimeout.Milliseconds()),
		VoterId: me.ID, VoterDirectoryId: me.DirectoryID, AckWhenCommitted: false}
	for _, e := range me.Endpoints {
		req.Listeners = append(req.Listeners, message.AddRaftVoterRequestListener{Name: e.Name, Host: e.Host, Port: e.Port})
	}
	m.call(leader, req)
	return true
}

// joined takes the leader's answer. Only the log says who is a voter, so a refusal is only noted.
func (m *Machine) joined(code int16, text *string) bool {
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
