package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// handleDescribeQuorum forwards the request to the controller, and adapts the response to the client's version.
func handleDescribeQuorum(b *Node, r *request.Request) {
	version := r.Version
	b.forward(r, func(resp message.Response) {
		b.useToolsListener(resp.(*message.DescribeQuorumResponse))
		downgradeQuorum(resp.(*message.DescribeQuorumResponse), version)
		r.Respond(resp)
	})
}

// downgradeQuorum clears the fields of a response that an older version cannot encode.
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

// downgradeReplicas clears the timestamps for version 0, and the directory ids for versions 0 and 1.
func downgradeReplicas(list []message.DescribeQuorumResponseReplicaState, version int16) {
	for i := range list {
		s := &list[i]
		s.ReplicaDirectoryId, s.UnknownTags = wire.UUID{}, nil
		if version < 1 {
			s.LastFetchTimestamp, s.LastCaughtUpTimestamp = -1, -1
		}
	}
}
