package admin

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Quorum is the result of DescribeQuorum: the nodes that have a copy of the cluster's metadata.
type Quorum struct {
	Leader        int32 // the active controller
	Epoch         int32 // grows with each election
	HighWatermark int64
	Voters        []QuorumReplica // the controllers that elect the leader, sorted by id
	Observers     []QuorumReplica // brokers, and controllers without a vote
}

// QuorumReplica is one copy of the metadata log, as the leader sees it.
type QuorumReplica struct {
	Voter
	LogEndOffset int64     // -1 if unknown
	LastFetch    time.Time // zero if unknown
	LastCaughtUp time.Time // zero if unknown
}

// Voter identifies a controller and its metadata directory.
type Voter struct {
	ID          int32
	DirectoryID wire.UUID // directory.id in its meta.properties; zero in a static quorum
	Listener    string    // the name of its listener; AddVoter takes CONTROLLER if it is empty
	Addr        string    // host:port of that listener; known for voters, from brokers 3.9 on
}

// DescribeQuorum returns the active controller, and the replication progress of the other nodes. It needs brokers from
// 3.3 on, with KRaft.
func (a *Admin) DescribeQuorum(ctx context.Context) (q Quorum, err error) {
	req := message.NewDescribeQuorumRequest()
	req.Topics = []message.DescribeQuorumRequestTopicData{{TopicName: "__cluster_metadata", Partitions: []message.DescribeQuorumRequestPartitionData{{}}}}
	err = a.retry(ctx, transient, func(ctx context.Context) error {
		resp, err := a.requestQuorum(ctx, req)
		if err == nil {
			q, err = quorumOf(resp)
		}
		return err
	})
	return q, err
}

// hedgeAfter is how long DescribeQuorum waits for one broker before it tries all. That broker may be partitioned from
// the controllers, which is just when operators call this.
const hedgeAfter = time.Second

// requestQuorum sends req to any broker, and to all of them if that one is slow. The first response wins.
func (a *Admin) requestQuorum(ctx context.Context, req *message.DescribeQuorumRequest) (*message.DescribeQuorumResponse, error) {
	type result struct {
		resp *message.DescribeQuorumResponse
		err  error
	}
	var requests sync.WaitGroup
	defer requests.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	first := make(chan result, 1)
	send := func(to client.Target, mayFail bool) {
		requests.Go(func() { // ends with ctx
			if resp, err := request[*message.DescribeQuorumResponse](ctx, a, to, req); err == nil || mayFail {
				select {
				case first <- result{resp, err}:
				default:
				}
			}
		})
	}
	send(client.AnyBroker(), true)
	for slow := time.After(hedgeAfter); ; {
		select {
		case r := <-first:
			return r.resp, r.err
		case <-slow:
			for _, b := range a.cl.Topology().Nodes() {
				send(client.Broker(b.ID), false)
			}
		}
	}
}

func quorumOf(resp *message.DescribeQuorumResponse) (Quorum, error) {
	if len(resp.Topics) == 0 || len(resp.Topics[0].Partitions) == 0 {
		return Quorum{}, leftOut("describe", "the quorum")
	}
	p := resp.Topics[0].Partitions[0]
	if err := rowError("describe", "the quorum", p.ErrorCode, p.ErrorMessage); err != nil {
		return Quorum{}, err
	}
	q := Quorum{p.LeaderId, p.LeaderEpoch, p.HighWatermark, quorumReplicas(p.CurrentVoters), quorumReplicas(p.Observers)}
	for _, n := range resp.Nodes {
		if i := slices.IndexFunc(q.Voters, func(v QuorumReplica) bool { return v.ID == n.NodeId }); i >= 0 && len(n.Listeners) > 0 {
			l := n.Listeners[0]
			q.Voters[i].Listener, q.Voters[i].Addr = l.Name, net.JoinHostPort(l.Host, strconv.Itoa(int(l.Port)))
		}
	}
	return q, nil
}

func quorumReplicas(states []message.DescribeQuorumResponseReplicaState) (all []QuorumReplica) {
	at := func(ms int64) (t time.Time) {
		if ms > 0 {
			t = time.UnixMilli(ms)
		}
		return t
	}
	for _, s := range states {
		all = append(all, QuorumReplica{Voter{ID: s.ReplicaId, DirectoryID: s.ReplicaDirectoryId},
			s.LogEndOffset, at(s.LastFetchTimestamp), at(s.LastCaughtUpTimestamp)})
	}
	slices.SortStableFunc(all, func(x, y QuorumReplica) int { return cmp.Compare(x.ID, y.ID) })
	return all
}

// AddVoter adds a controller to the voters of the quorum. Start the controller first: DescribeQuorum then lists it as
// an observer, with its DirectoryID. The feature kraft.version must be 1. It needs brokers from 3.9 on.
func (a *Admin) AddVoter(ctx context.Context, v Voter) error {
	host, text, _ := net.SplitHostPort(v.Addr)
	port, err := strconv.ParseUint(text, 10, 16)
	if err != nil || host == "" {
		return fmt.Errorf("add voter %d: the address %q is not HOST:PORT", v.ID, v.Addr)
	}
	req := message.NewAddRaftVoterRequest()
	req.TimeoutMs = a.brokerTimeoutMs(ctx)
	req.ClusterId = nil
	req.VoterId = v.ID
	req.VoterDirectoryId = v.DirectoryID
	req.Listeners = []message.AddRaftVoterRequestListener{{Name: cmp.Or(v.Listener, "CONTROLLER"), Host: host, Port: uint16(port)}}
	resp, err := request[*message.AddRaftVoterResponse](ctx, a, client.AnyBroker(), req)
	if resp != nil {
		err = topError(err, "add voter", fmt.Sprint(v.ID), resp.ErrorCode, resp.ErrorMessage)
	}
	return err
}

// RemoveVoter removes the controller with v's ID and DirectoryID from the voters. The feature kraft.version must be 1.
// It needs brokers from 3.9 on.
func (a *Admin) RemoveVoter(ctx context.Context, v Voter) error {
	req := &message.RemoveRaftVoterRequest{VoterId: v.ID, VoterDirectoryId: v.DirectoryID}
	resp, err := request[*message.RemoveRaftVoterResponse](ctx, a, client.AnyBroker(), req)
	if resp != nil {
		err = topError(err, "remove voter", fmt.Sprint(v.ID), resp.ErrorCode, resp.ErrorMessage)
	}
	return err
}
