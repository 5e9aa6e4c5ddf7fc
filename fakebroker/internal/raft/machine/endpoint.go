package machine

import (
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Each message has its own types for endpoints. Those of one constraint have the same fields, so they convert.
type (
	// listener is one endpoint of a replica.
	listener interface {
		message.VotersRecordEndpoint | message.DescribeQuorumResponseListener |
			message.AddRaftVoterRequestListener | message.UpdateRaftVoterRequestListener |
			message.BeginQuorumEpochRequestLeaderEndpoint | message.EndQuorumEpochRequestLeaderEndpoint
	}
	// nodeEndpoint is the leader's endpoint in a response.
	nodeEndpoint interface {
		message.VoteResponseNodeEndpoint | message.FetchSnapshotResponseNodeEndpoint |
			message.BeginQuorumEpochResponseNodeEndpoint | message.EndQuorumEpochResponseNodeEndpoint
	}
)

func listenersOf[L listener](at []Endpoint) (all []L) {
	for _, e := range at {
		all = append(all, L(message.VotersRecordEndpoint{Name: e.Name, Host: e.Host, Port: e.Port}))
	}
	return all
}

func endpointsOf[L listener](all []L) (at []Endpoint) {
	for _, l := range all {
		e := message.VotersRecordEndpoint(l)
		at = append(at, Endpoint{e.Name, e.Host, e.Port})
	}
	return at
}

// nameLeader puts the leader's endpoint into a response, if it is known.
func nameLeader[N nodeEndpoint](m *Machine, nodes *[]N) {
	if e, ok := m.leaderEndpoint(); ok {
		*nodes = []N{N(message.VoteResponseNodeEndpoint{NodeId: m.election.Leader, Host: e.Host, Port: e.Port})}
	}
}

// hintOf collects what a response says about the leader.
func hintOf[N nodeEndpoint](code int16, leader, epoch int32, nodes []N) leaderHint {
	a := leaderHint{code: errcode.Code(code), leader: leader, epoch: epoch}
	for _, n := range nodes {
		e := message.VoteResponseNodeEndpoint(n)
		a.at = append(a.at, Endpoint{Host: e.Host, Port: e.Port})
	}
	return a
}
