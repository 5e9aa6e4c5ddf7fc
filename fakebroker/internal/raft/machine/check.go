package machine

import (
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// These checks are shared by several requests.

// sameCluster accepts a request without a cluster id.
func (m *Machine) sameCluster(id *string) bool { return id == nil || *id == m.o.ClusterID }

// checkVoter rejects a request between voters that has a stale epoch or no sender.
func (m *Machine) checkVoter(from, epoch int32) errcode.Code {
	switch {
	case epoch < m.election.Epoch:
		return errcode.FencedLeaderEpoch
	case from < 0:
		return errcode.InvalidRequest
	}
	return errcode.None
}

// checkLeader returns an error unless this replica is the leader of that epoch.
func (m *Machine) checkLeader(epoch int32) errcode.Code {
	switch {
	case epoch < m.election.Epoch:
		return errcode.FencedLeaderEpoch
	case epoch > m.election.Epoch:
		return errcode.UnknownLeaderEpoch
	case m.role != Leader:
		return errcode.NotLeaderOrFollower
	case m.stopping:
		return errcode.BrokerNotAvailable
	}
	return errcode.None
}

// isMe reports whether a request is addressed to this replica. Old versions name no replica, with a negative id.
func (m *Machine) isMe(r Replica) bool { return r.ID < 0 || r.matches(m.o.key()) }

// leaderEndpoint is where the leader is reached, if it is known.
func (m *Machine) leaderEndpoint() (Endpoint, bool) {
	at := m.leaderAt
	if m.election.Leader == m.o.Self.ID {
		at = m.o.Self.Endpoints
	}
	if m.election.Leader < 0 || len(at) == 0 {
		return Endpoint{}, false
	}
	return at[0], true
}

func (m *Machine) refused(what string, code int16) {
	if c := errcode.Code(code); c == errcode.InconsistentClusterId {
		m.note("%s was refused: %s", what, c.Name()) // the driver logs the warning, because it knows the address
	} else if c != errcode.BrokerNotAvailable {
		m.warn("%s was refused: %s", what, c)
	}
}
