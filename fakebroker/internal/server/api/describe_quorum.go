package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleDescribeQuorum asks the controller, which knows no versions.
func handleDescribeQuorum(b *Node, r *request.Request) {
	version := r.Version
	b.forward(r, func(resp message.Response) {
		b.useToolsListener(resp.(*message.DescribeQuorumResponse))
		downgradeQuorum(resp.(*message.DescribeQuorumResponse), version)
		r.Respond(resp)
	})
}

// downgradeQuorum takes out of an answer what a version has no field for.
func downgradeQuorum(resp *message.DescribeQuorumResponse, version int16) {
	if version >= 2 {
		return
	}
	resp.Nodes = nil
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			p := &resp.Topics[i].Partitions[j]
			downgradeReplicas(p.CurrentVoters, version)
			downgradeReplicas(p.Observers, version)
		}
	}
}

// downgradeReplicas leaves of replicas what version 0 (times came with 1) or 1 (folders came with 2) can say.
func downgradeReplicas(list []message.DescribeQuorumResponseReplicaState, version int16) {
	for i := range list {
		s := &list[i]
		plain := message.DescribeQuorumResponseReplicaState{}
		plain.SetDefaults()
		plain.ReplicaId, plain.LogEndOffset = s.ReplicaId, s.LogEndOffset
		if version >= 1 {
			plain.LastFetchTimestamp, plain.LastCaughtUpTimestamp = s.LastFetchTimestamp, s.LastCaughtUpTimestamp
		}
		*s = plain
	}
}
