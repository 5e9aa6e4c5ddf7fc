package node

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// cluster is several nodes and the network between them, all in memory.
type cluster struct {
	t      testing.TB
	logger *slog.Logger
	nodes  []*Node
	disks  []*vfs.MemFS
	roles  []string
	mesh   network.Mesh
	draws  atomic.Int64      // fetch sessions need different ids
	more   map[string]string // server properties
}

// start starts a node for each of the roles, all at once.
func start(t testing.TB, roles ...string) *cluster { return startWith(t, nil, roles...) }

func startWith(t testing.TB, properties map[string]string, roles ...string) *cluster {
	c := &cluster{t: t, logger: slog.New(slog.NewTextHandler(t.Output(), nil)), roles: roles, nodes: make([]*Node, len(roles)), more: properties}
	for range roles {
		c.disks = append(c.disks, vfs.NewMem())
	}
	all := make([]int, len(roles))
	for i := range all {
		all[i] = i
	}
	c.open(all...)
	return c
}

func (c *cluster) open(which ...int) {
	options := make(map[int]Options)
	for _, i := range which {
		options[i] = c.options(i) // all listeners are there before anybody looks for one
	}
	errs := make(chan error, len(which))
	for _, i := range which {
		go func() { // ends with the start
			n, err := Open(context.Background(), options[i])
			c.nodes[i] = n
			errs <- err
		}()
	}
	for range which {
		require.NoError(c.t, <-errs)
	}
}

func (c *cluster) listen(name string, port int32, node int) server.Listener {
	host := fmt.Sprint("node-", node+1)
	return server.Listener{Name: name, Host: host, Port: port, Listener: c.mesh.Listen(fmt.Sprint(host, ":", port))}
}

func (c *cluster) options(i int) Options {
	quorum := ""
	for j, role := range c.roles {
		if role != brokerRole {
			quorum += fmt.Sprintf(",%d@node-%d:9093", j+1, j+1)
		}
	}
	properties := map[string]string{"process.roles": c.roles[i], "node.id": fmt.Sprint(i + 1), "controller.quorum.voters": quorum[1:],
		"controller.listener.names": "CONTROLLER"}
	maps.Copy(properties, c.more)
	layers, err := config.NewLayers(properties)
	require.NoError(c.t, err)
	o := Options{Peers: &Peers{Dial: c.mesh.Dial}, Options: server.Options{
		Config: layers, FS: c.disks[i], Dirs: []string{"/data"}, NodeID: int32(i + 1), ClusterID: "AAECAwQFBgcICQoLDA0ODw", Faults: new(fault.Set),
		Logger: c.logger.With("node", i+1), NewUUID: newUUID, Random: func(n int64) int64 { return c.draws.Add(1) % n }}}
	if c.more != nil {
		o.Users = map[string]string{"node": "node-pw"} // for SCRAM; Apache Kafka has such users since the format
	}
	if c.roles[i] != brokerRole {
		l := c.listen("CONTROLLER", 9093, i)
		o.Peers.Listener = &l
	}
	if c.roles[i] != controllerRole {
		o.Listeners = []server.Listener{c.listen("PLAINTEXT", 9092, i)}
		if c.more["inter.broker.listener.name"] != "" {
			o.Listeners = append(o.Listeners, c.inside(layers, i))
		}
	}
	return o
}

var ids struct {
	sync.Mutex
	last uint64
}

func newUUID() (u wire.UUID) {
	ids.Lock()
	defer ids.Unlock()
	ids.last++
	binary.BigEndian.PutUint64(u[8:], 0x1000+ids.last)
	return u
}

// send sends a request to the broker of a node.
func send[R message.Response](c *cluster, node int, version int16, req message.Request) R {
	c.t.Helper()
	conn, err := c.mesh.Dial(context.Background(), "", fmt.Sprintf("node-%d:9092", node+1))
	require.NoError(c.t, err)
	defer conn.Close()
	frame, err := req.AppendTo(wire.AppendRequestHeader(make([]byte, 4), req.Key(), version, 7, nil), version)
	require.NoError(c.t, err)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	_, err = conn.Write(frame)
	require.NoError(c.t, err)
	size := make([]byte, 4)
	_, err = io.ReadFull(conn, size)
	require.NoError(c.t, err)
	body := make([]byte, binary.BigEndian.Uint32(size))
	_, err = io.ReadFull(conn, body)
	require.NoError(c.t, err)
	r := wire.NewReader(body)
	_, err = wire.ReadResponseHeader(r, req.Key(), version)
	require.NoError(c.t, err)
	resp := req.NewResponse()
	require.NoError(c.t, resp.ReadFrom(r, version))
	return resp.(R)
}

func (c *cluster) create(node int, name string, replicas ...int32) {
	req := message.NewCreateTopicsRequest()
	t := message.CreatableTopic{Name: name, NumPartitions: 1, ReplicationFactor: 1}
	if len(replicas) > 0 {
		t.NumPartitions, t.ReplicationFactor = -1, -1
		t.Assignments = []message.CreatableReplicaAssignment{{BrokerIds: replicas}}
	}
	req.Topics = []message.CreatableTopic{t}
	got := send[*message.CreateTopicsResponse](c, node, 7, req).Topics[0]
	require.Equal(c.t, errcode.None, errcode.Code(got.ErrorCode), "%s at node %d: %v", name, node+1, got.ErrorMessage)
}

// active is the node that is the active controller.
func (c *cluster) active() int {
	for _, n := range c.nodes {
		if n != nil {
			if id := n.Metadata().Quorum().Leader().LeaderID; id > 0 && c.nodes[id-1] != nil {
				return int(id - 1)
			}
		}
	}
	return -1
}

// kill ends a node as the end of its process does.
func (c *cluster) kill(i int) {
	n := c.nodes[i]
	c.nodes[i] = nil
	n.Cut()
	_ = n.Close() // its disk and connections are gone
}

func (c *cluster) close() {
	all := slices.DeleteFunc(slices.Clone(c.nodes), func(n *Node) bool { return n == nil })
	require.NoError(c.t, errors.Join(CloseTogether(all, true, false)...))
}

// TestTopicsCanBeCreatedWithoutTheFirstController: three controllers, one of them with the broker.
func TestTopicsCanBeCreatedWithoutTheFirstController(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		c := start(t, "controller", "controller", "broker,controller")
		require.Less(t, time.Since(began), 50*time.Millisecond)
		require.Zero(t, c.active(), "the first voter campaigns at once")
		c.create(2, "before")
		c.kill(0)
		c.create(2, "after")
		require.Contains(t, []int{1, 2}, c.active())
		c.open(0)
		time.Sleep(5 * time.Second)
		require.Equal(t, 2, c.nodes[0].Metadata().Image().TopicCount())
		require.Len(t, c.nodes[0].Metadata().Image().Controllers(), 3)
		c.close()
	})
}

// BenchmarkThreeControllers measures the time until a cluster of three serves topic requests.
func BenchmarkThreeControllers(b *testing.B) {
	for b.Loop() {
		c := start(b, "controller", "controller", "broker,controller")
		b.StopTimer()
		c.close()
		b.StartTimer()
	}
}
