package node

import (
	"errors"
	"net"
	"reflect"
	"sync"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// A discoveryServer serves the controller listener of a node that belongs to no cluster yet and has written nothing. It
// reports that to other nodes. It also records nodes that treat this address as a member of their cluster.
type discoveryServer struct {
	server *server.ControllerServer
	wanted string // the configured cluster id, if any; nodes of other clusters are ignored
	// hasPartitions makes it ignore candidates without metadata. They need every vote, and their new cluster would set
	// this node's partitions aside.
	hasPartitions bool

	leader, voter, reader atomic.Pointer[caller] // the last sender of BeginQuorumEpoch, of Vote and of Fetch
	called                chan struct{}          // capacity 1: signals the first sender of each kind
}

// A caller is another node that has sent a request to this one.
type caller struct {
	id      int32
	cluster string
}

// openDiscoveryServer starts serving. After close, the real server can use the controller listener.
func (n *Node) openDiscoveryServer(wanted string) (_ *discoveryServer, err error) {
	peers, own := *n.o.Peers, *n.o.Peers.Listener
	lent := own
	lent.Listener, own.Listener = share(own.Listener)
	peers.Listener, n.o.Peers = &own, &peers
	o, l := &n.o, &discoveryServer{wanted: wanted, hasPartitions: n.partitionsWithoutMetadata() != "", called: make(chan struct{}, 1)}
	l.server, err = server.OpenController(server.ControllerOptions{
		Common:    o.common(),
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
			if candidate := req.Topics[0].Partitions[0]; candidate.LastOffset > 0 || !l.hasPartitions {
				l.note(&l.voter, candidate.ReplicaId, req.ClusterId)
			}
		}
	case *message.FetchRequest:
		if len(req.Topics) == 1 && len(req.Topics[0].Partitions) == 1 && req.Topics[0].Partitions[0].FetchOffset > 0 { // the sender has metadata
			l.note(&l.reader, max(req.ReplicaId, req.ReplicaState.ReplicaId), req.ClusterId)
		}
	}
	resp, code := req.NewResponse(), errcode.BrokerNotAvailable
	if _, ok := req.(*message.DescribeQuorumRequest); ok { // from a broker that remembers this node as the leader, and must look elsewhere
		code = errcode.NotLeaderOrFollower
	}
	reflect.ValueOf(resp).Elem().FieldByName("ErrorCode").SetInt(int64(code)) // every Raft response has this field
	done(resp, nil)
}

func (l *discoveryServer) note(kind *atomic.Pointer[caller], id int32, cluster *string) {
	named := cluster != nil && *cluster != ""
	if !named || (l.wanted != "" && *cluster != l.wanted) {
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

// share returns two listeners that accept the connections of l, to be used one after the other. Closing the second one
// closes l.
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
