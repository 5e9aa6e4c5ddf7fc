package node

import (
	"errors"
	"net"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A lobby serves the controller listener of a node that belongs to no cluster yet, and has written nothing. It tells other nodes so,
// and notes those that take this address for a member of their cluster.
type discoveryServer struct {
	server *server.ControllerServer
	wanted string // the cluster id that this node was given; callers of other clusters do not count. Empty: all do

	leader, voter, reader atomic.Pointer[caller] // the last of each kind
	called                chan struct{}          // one slot
}

// A caller is another node that has asked for this one.
type caller struct {
	id      int32
	cluster string
}

// openDiscoveryServer begins to serve. After close the controller listener is there for the real server.
func (n *Node) openDiscoveryServer(wanted string) (_ *discoveryServer, err error) {
	peers, own := *n.o.Peers, *n.o.Peers.Listener
	lent := own
	lent.Listener, own.Listener = share(own.Listener)
	peers.Listener, n.o.Peers = &own, &peers
	o, l := &n.o, &discoveryServer{wanted: wanted, called: make(chan struct{}, 1)}
	l.server, err = server.OpenController(server.ControllerOptions{
		Common:    server.Common{NodeID: o.NodeID, Config: o.Config, Users: o.Users, Faults: new(fault.Set), Logger: o.Logger, FailedAuthDelay: o.FailedAuthDelay},
		Listeners: []server.Listener{lent}, Controller: l, Quorum: l, Audit: n.audit(),
	})
	return l, err
}

func (l *discoveryServer) close() { l.server.Close() }

// Handle implements server.Quorum.
func (l *discoveryServer) Handle(req message.Request, done func(message.Response, error)) {
	switch req := req.(type) {
	case *message.BeginQuorumEpochRequest:
		if len(req.Topics) == 1 && len(req.Topics[0].Partitions) == 1 {
			l.note(&l.leader, req.Topics[0].Partitions[0].LeaderId, req.ClusterId)
		}
	case *message.VoteRequest:
		if len(req.Topics) == 1 && len(req.Topics[0].Partitions) == 1 {
			l.note(&l.voter, req.Topics[0].Partitions[0].ReplicaId, req.ClusterId)
		}
	case *message.FetchRequest:
		if len(req.Topics) == 1 && len(req.Topics[0].Partitions) == 1 && req.Topics[0].Partitions[0].FetchOffset > 0 { // it has metadata
			l.note(&l.reader, max(req.ReplicaId, req.ReplicaState.ReplicaId), req.ClusterId)
		}
	}
	resp, code := req.NewResponse(), errcode.BrokerNotAvailable
	if _, ok := req.(*message.DescribeQuorumRequest); ok { // of a broker that remembers this node as the leader, and is to look on
		code = errcode.NotLeaderOrFollower
	}
	reflect.ValueOf(resp).Elem().FieldByName("ErrorCode").SetInt(int64(code)) // all responses of the quorum have one
	done(resp, nil)
}

func (l *discoveryServer) note(kind *atomic.Pointer[caller], id int32, cluster *string) {
	if cluster == nil || *cluster == "" || l.wanted != "" && *cluster != l.wanted {
		return
	}
	if kind.Swap(&caller{id, *cluster}) == nil {
		select {
		case l.called <- struct{}{}:
		default:
		}
	}
}

// Leader implements server.Quorum.
func (*discoveryServer) Leader() raft.LeaderAndEpoch {
	return raft.LeaderAndEpoch{LeaderID: raft.NoLeader}
}

// KRaftVersion implements server.Quorum.
func (*discoveryServer) KRaftVersion() int16 { return 0 }

// Submit implements channel.Local.
func (*discoveryServer) Submit(_ message.Request, done func(message.Response, error)) {
	done(nil, errcode.NotController)
}

// share returns two listeners that get the connections of l, one after the other. Closing the second one closes l.
func share(l net.Listener) (first, second net.Listener) {
	accepted := make(chan acceptance)
	a := &sharedListener{Listener: l, accepted: accepted, closed: make(chan struct{})}
	b := &sharedListener{Listener: l, accepted: accepted, closed: make(chan struct{}), last: true}
	go func() { // ends when the second one is closed
		for {
			conn, err := l.Accept()
			if errors.Is(err, net.ErrClosed) {
				return
			}
			select {
			case accepted <- acceptance{conn, err}:
			case <-b.closed:
				if err == nil {
					_ = conn.Close()
				}
				return
			}
		}
	}()
	return a, b
}

type acceptance struct {
	conn net.Conn
	err  error
}

type sharedListener struct {
	net.Listener
	accepted <-chan acceptance
	closed   chan struct{}
	once     sync.Once
	last     bool
}

// Accept implements net.Listener.
func (l *sharedListener) Accept() (net.Conn, error) {
	select {
	case a := <-l.accepted:
		return a.conn, a.err
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *sharedListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	if l.last {
		return l.Listener.Close()
	}
	return nil
}
