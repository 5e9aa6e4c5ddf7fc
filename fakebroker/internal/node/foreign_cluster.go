package node

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Two nodes with different cluster ids reject each other, and neither knows which is wrong: the majority may be the
// cluster that was founded by accident. So the log advises emptying a data directory only if it has no topics, and the
// other cluster's leader counts this node as a voter.

// inboundQuorum serves the Raft requests of other nodes, and logs those from the leader of another cluster.
type inboundQuorum struct {
	*raft.Node
	n *Node
}

// Handle implements server.Quorum.
func (q inboundQuorum) Handle(req message.Request, done func(message.Response, error)) {
	r, ok := req.(*message.BeginQuorumEpochRequest)
	otherCluster := ok && r.ClusterId != nil && *r.ClusterId != q.n.o.ClusterID
	if otherCluster && r.VoterId == q.n.o.NodeID {
		q.n.calledByOtherCluster(*r.ClusterId)
	}
	q.Node.Handle(req, done)
}

func (n *Node) calledByOtherCluster(cluster string) {
	if !n.logLimiter.Due("called", time.Now()) {
		return
	}
	hint := "this directory has metadata that the other cluster lacks: keep it. If it is the right one, check the mounts and --data of the other nodes"
	d := n.visible.Load()
	q := d.Quorum()
	ids := q.Voters().IDs()
	alone := len(ids) == 1 && ids[0] == n.o.NodeID && q.Leader().LeaderID == n.o.NodeID && d.Read() >= q.EndOffset()
	noTopics := q.EndOffset() == 0 || (alone && d.Image().TopicCount() == 0)
	if n.dirWithPartitions() == "" && noTopics {
		hint = "this directory has no topics: stop the node, check its mount and --data, or else empty it and start again"
	}
	n.o.Logger.Error("the active controller of another cluster has this node as a voter",
		"dir", n.metadataPath(), "cluster", n.o.ClusterID, "other", cluster, "hint", hint)
}

// outboundQuorum sends this node's Raft requests, and logs responses from another cluster.
type outboundQuorum struct{ n *Node }

// Send implements raft.Transport.
func (t outboundQuorum) Send(to machine.Node, req message.Request, timeout time.Duration, done func(message.Response, error)) {
	addr := address(to.Endpoint)
	t.n.replicas.Send(channel.Node{ID: to.ID, Addr: addr}, req, timeout, func(resp message.Response, err error) {
		if ofOtherCluster(resp) {
			t.n.refusedByOtherCluster(addr)
		}
		done(resp, err)
	})
}

func ofOtherCluster(resp message.Response) bool {
	var code int16
	switch r := resp.(type) {
	case *message.FetchResponse:
		code = r.ErrorCode
	case *message.VoteResponse:
		code = r.ErrorCode
	case *message.BeginQuorumEpochResponse:
		code = r.ErrorCode
	}
	return errcode.Code(code) == errcode.InconsistentClusterId
}

func (n *Node) refusedByOtherCluster(addr string) {
	n.otherCluster.CompareAndSwap(nil, &addr)
	if n.logLimiter.Due(addr, time.Now()) {
		n.o.Logger.Warn("a controller belongs to another cluster (INCONSISTENT_CLUSTER_ID)", "address", addr, "hint",
			fmt.Sprintf("this node has the cluster id %s. Compare cluster.id in meta.properties of all nodes, "+
				"and delete nothing until you know which has your topics", n.o.ClusterID))
	}
}
