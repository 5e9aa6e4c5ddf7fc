package api

import (
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server/request"
	"github.com/ottla-kafka/ottla/wire/acl"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Quorum is this node's replica of the metadata log, as a controller listener uses it. raft.Node implements it.
type Quorum interface {
	// Handle serves a Raft request. done runs once, now or later, and must not block.
	Handle(req message.Request, done func(message.Response, error))
	Leader() raft.LeaderAndEpoch
	KRaftVersion() int16
}

// handleByQuorum passes a request to the Raft replica, and adapts the response to the request's version.
func handleByQuorum(c *Controller, r *request.Request) {
	version := r.Version
	c.raft.Handle(r.Body, func(resp message.Response, err error) {
		if err != nil {
			r.Close(markClosing(err))
			return
		}
		if q, ok := resp.(*message.DescribeQuorumResponse); ok {
			c.useToolsListener(q)
		}
		withoutEndpoints(resp, version)
		r.Respond(resp)
	})
}

// withoutEndpoints removes the leader's endpoints from a response whose version has no field for them (KIP-853).
func withoutEndpoints(resp message.Response, version int16) {
	switch resp := resp.(type) {
	case *message.DescribeQuorumResponse:
		downgradeQuorum(resp, version)
	case *message.VoteResponse:
		if version < 1 {
			resp.NodeEndpoints = nil
		}
	case *message.BeginQuorumEpochResponse:
		if version < 1 {
			resp.NodeEndpoints = nil
		}
	case *message.EndQuorumEpochResponse:
		if version < 1 {
			resp.NodeEndpoints = nil
		}
	case *message.FetchSnapshotResponse:
		if version < 1 {
			resp.NodeEndpoints = nil
		}
	case *message.FetchResponse:
		if version < 16 {
			resp.NodeEndpoints = nil
		}
	}
}

// handleQuorumFetch checks CLUSTER_ACTION itself, because package authz leaves Fetch to its handler.
func handleQuorumFetch(c *Controller, r *request.Request) {
	if !r.MayCluster(acl.ClusterAction) {
		r.Reject(errcode.ClusterAuthorizationFailed)
		return
	}
	handleByQuorum(c, r)
}
