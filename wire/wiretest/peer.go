package wiretest

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"syscall"

	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Request is a request as a Script receives it.
type Request struct {
	Broker        int32 // which of the peer's brokers got it
	Conn          int   // number of the connection, over all brokers, from 1
	Key           wire.Key
	Version       int16
	CorrelationID int32
	ClientID      string
	Body          message.Request
	Raw           []byte // the whole frame without its length
}

// Script returns the response to a request. It is called for one request of a connection at a time, but concurrently
// for several connections. It may block, to simulate a slow broker. If it returns nil, the peer responds to ApiVersions
// and Metadata, and ignores other requests. See also NoAnswer, HangUp and Bytes.
type Script func(*Request) message.Response

// Peer is a mock cluster whose responses come from a Script. It is safe for concurrent use.
type Peer struct {
	script Script

	mu        sync.Mutex
	closed    bool
	clusterID string
	brokers   map[int32]*peerBroker
	topics    []message.MetadataResponseTopic
	versions  []message.ApiVersion
	conns     map[net.Conn]*peerConn
	nextConn  int
	log       []Request
	done      sync.WaitGroup
}

type peerBroker struct {
	id      int32
	addr    string
	stopped bool
}

type peerConn struct {
	n      int
	broker int32
	server net.Conn
}

// New returns a peer with one broker, id 1.
func New(script func(req message.Request, version int16) message.Response) *Peer {
	return NewCluster(1, func(r *Request) message.Response {
		if script == nil {
			return nil
		}
		return script(r.Body, r.Version)
	})
}

// NewCluster returns a peer with brokers 1 to n at "broker-1:9092" and so on.
func NewCluster(n int, script Script) *Peer {
	p := &Peer{script: script, clusterID: "wiretest-cluster-000000", brokers: make(map[int32]*peerBroker), conns: make(map[net.Conn]*peerConn)}
	for id := int32(1); id <= int32(n); id++ {
		p.brokers[id] = &peerBroker{id: id, addr: fmt.Sprintf("broker-%d:9092", id)}
	}
	for k := wire.Key(0); k < wire.Keys; k++ {
		if k == wire.KeyGetTelemetrySubscriptions || k == wire.KeyPushTelemetry {
			continue // Apache Kafka lists these only with a metrics plug-in; use SetVersions to add them
		}
		if least, most, ok := wire.BrokerVersions(k); ok {
			p.versions = append(p.versions, message.ApiVersion{ApiKey: int16(k), MinVersion: least, MaxVersion: most})
		}
	}
	return p
}

// Addrs returns the addresses of the brokers, by id.
func (p *Peer) Addrs() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	var out []string
	for _, id := range p.ids() {
		out = append(out, p.brokers[id].addr)
	}
	return out
}

func (p *Peer) ids() []int32 {
	var ids []int32
	for id := range p.brokers {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

// DialContext connects to a broker by its address. It fails if the broker is stopped or if no broker has the address.
func (p *Peer) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range p.ids() {
		if b := p.brokers[id]; b.addr == addr && !b.stopped && !p.closed {
			client, server := net.Pipe()
			p.serve(b.id, server)
			return client, nil
		}
	}
	return nil, &net.OpError{Op: "dial", Net: network, Addr: nameAddr(addr), Err: syscall.ECONNREFUSED}
}

// Serve handles requests on a connection from elsewhere, such as a real listener or a TLS server. It returns at once.
func (p *Peer) Serve(broker int32, nc net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.serve(broker, nc)
}

func (p *Peer) serve(broker int32, nc net.Conn) {
	p.nextConn++
	c := &peerConn{n: p.nextConn, broker: broker, server: nc}
	p.conns[nc] = c
	requests := make(chan *Request, 128)
	p.done.Add(2)
	go p.read(c, requests)    // ends with the connection
	go p.respond(c, requests) // ends after the reader
}

type nameAddr string

func (nameAddr) Network() string  { return "tcp" }
func (a nameAddr) String() string { return string(a) }

// SetCluster changes the cluster id in the metadata.
func (p *Peer) SetCluster(id string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.clusterID = id
}

// SetVersions changes the range of versions that ApiVersions returns for a request. If most is below least, the request is
// missing there.
func (p *Peer) SetVersions(k wire.Key, least, most int16) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.versions = slices.DeleteFunc(slices.Clone(p.versions), func(v message.ApiVersion) bool { return v.ApiKey == int16(k) })
	if most >= least {
		p.versions = append(p.versions, message.ApiVersion{ApiKey: int16(k), MinVersion: least, MaxVersion: most})
	}
}

// SetTopic adds a topic to the metadata, or changes it. Its partitions 0, 1, ... have the given leaders (-1 for none) in the
// given epoch. Its id is TopicID(name).
func (p *Peer) SetTopic(name string, epoch int32, leaders ...int32) {
	t := metadataTopic(name)
	t.TopicId = TopicID(name)
	for i, leader := range leaders {
		var mp message.MetadataResponsePartition
		mp.SetDefaults()
		mp.PartitionIndex = int32(i)
		mp.LeaderId = leader
		mp.LeaderEpoch = epoch
		mp.ReplicaNodes, mp.IsrNodes = []int32{leader}, []int32{leader}
		if leader < 0 {
			mp.ErrorCode = 5 // LEADER_NOT_AVAILABLE
			mp.ReplicaNodes = nil
			mp.IsrNodes = nil
		}
		t.Partitions = append(t.Partitions, mp)
	}
	p.RemoveTopic(name)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.topics = append(slices.Clone(p.topics), t)
}

// metadataTopic returns a topic with default fields. Versions before 8 cannot encode other authorized operations.
func metadataTopic(name string) (t message.MetadataResponseTopic) {
	t.SetDefaults()
	t.Name = &name
	return t
}

// RemoveTopic removes a topic from the metadata.
func (p *Peer) RemoveTopic(name string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.topics = slices.DeleteFunc(slices.Clone(p.topics), func(t message.MetadataResponseTopic) bool { return *t.Name == name })
}

// TopicID returns the id that SetTopic gives a topic.
func TopicID(name string) (id wire.UUID) {
	copy(id[:], name)
	id[15] ^= byte(len(name)) | 0x40
	return id
}

// Stop ends the connections of a broker and refuses new ones.
func (p *Peer) Stop(broker int32) {
	p.mu.Lock()
	if b := p.brokers[broker]; b != nil {
		b.stopped = true
	}
	p.mu.Unlock()
	p.Drop(broker)
}

// Start lets a stopped broker accept connections again.
func (p *Peer) Start(broker int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if b := p.brokers[broker]; b != nil {
		b.stopped = false
	}
}

// Move gives a broker another address. Its connections stay open.
func (p *Peer) Move(broker int32, addr string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if b := p.brokers[broker]; b != nil {
		b.addr = addr
	}
}

// Drop ends a broker's connections.
func (p *Peer) Drop(broker int32) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for nc, c := range p.conns {
		if c.broker == broker {
			nc.Close()
		}
	}
}

// Connections returns the number of open connections to a broker, or to all brokers for 0.
func (p *Peer) Connections(broker int32) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	n := 0
	for _, c := range p.conns {
		if broker == 0 || c.broker == broker {
			n++
		}
	}
	return n
}

// Dialled returns the number of connections so far.
func (p *Peer) Dialled() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.nextConn
}

// Requests returns the requests so far, oldest first. With keys, it returns only requests of these kinds.
func (p *Peer) Requests(keys ...wire.Key) []Request {
	p.mu.Lock()
	defer p.mu.Unlock()
	var out []Request
	for _, r := range p.log {
		if len(keys) == 0 || slices.Contains(keys, r.Key) {
			out = append(out, r)
		}
	}
	return out
}

// Close ends all connections and waits for the goroutines of the peer. If a script is blocking, release it first.
func (p *Peer) Close() {
	p.mu.Lock()
	p.closed = true
	for nc := range p.conns {
		nc.Close()
	}
	p.mu.Unlock()
	p.done.Wait()
}

func splitAddr(addr string) (host string, port int32) {
	host, text, err := net.SplitHostPort(addr)
	if err != nil {
		return addr, 0
	}
	n, _ := strconv.Atoi(text)
	return host, int32(n)
}
