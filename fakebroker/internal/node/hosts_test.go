package node

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/fault"
	"github.com/ottla-kafka/ottla/fakebroker/internal/channel"
	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/server"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// eachSeed runs a test once for each seed, in virtual time. A seed decides the events, not the order of goroutines.
func eachSeed(t *testing.T, sample int, run func(*testing.T, *rand.Rand)) {
	for _, seed := range wiretest.Seeds(t, sample) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { run(t, rand.New(rand.NewPCG(seed, 1))) })
		})
	}
}

// hosts is a cluster whose nodes start as separate processes do: each by itself, and without a cluster id.
type hosts struct {
	t      *testing.T
	net    lan
	all    []*host
	client *channel.Channel // always reaches every host
	draws  atomic.Int64
}

// A host is a machine with one node.
type host struct {
	id         int32
	name       string
	disk       vfs.FS
	properties map[string]string
	adjust     func(*Options)
	log        logBook

	process *vfs.Process // nil while none runs
	cancel  context.CancelFunc
	opened  chan struct{} // closed when Open has returned
	err     error         // of Open
	node    atomic.Pointer[Node]
}

// logBook is what a node has logged at the default level of 'ottla serve'.
type logBook struct {
	wiretest.Log
	muted atomic.Bool // the process is killed
}

func (b *logBook) Write(line []byte) (int, error) {
	if b.muted.Load() {
		return len(line), nil
	}
	return b.Log.Write(line)
}

// warnings returns the lines from the level warn on.
func (b *logBook) warnings() (all string) {
	for line := range strings.Lines(b.String()) {
		if strings.Contains(line, " level=WARN ") || strings.Contains(line, " level=ERROR ") {
			all += line
		}
	}
	return all
}

// newHosts makes hosts that are brokers and controllers. None runs yet.
func newHosts(t *testing.T, n int, dynamic bool) *hosts {
	c := &hosts{t: t}
	c.client = channel.New(channel.Options{Dial: c.net.mesh.Dial, Connections: 8})
	var voters, channelOptions []string
	for id := 1; id <= n; id++ {
		voters, channelOptions = append(voters, fmt.Sprintf("%d@node-%d:9093", id, id)), append(channelOptions, fmt.Sprintf("node-%d:9093", id))
	}
	for id := range int32(n) {
		place := map[string]string{"controller.quorum.voters": strings.Join(voters, ",")}
		if dynamic {
			place = map[string]string{"controller.quorum.bootstrap.servers": strings.Join(channelOptions, ","), autoJoin: "true"}
		}
		c.add(id+1, fmt.Sprint("node-", id+1), place)
	}
	if dynamic {
		c.all[0].properties["controller.quorum.bootstrap.servers"] = channelOptions[0] // --controller without --join
	}
	t.Cleanup(func() {
		for _, h := range c.all {
			c.kill(h)
		}
		require.NoError(t, c.client.Close())
		traced := testing.Verbose() && len(wiretest.Seeds(t, 0)) == 1
		for _, h := range c.all {
			if t.Failed() || traced {
				t.Logf("%s:\n%s", h.name, &h.log)
			}
		}
	})
	return c
}

func (c *hosts) add(id int32, name string, properties map[string]string) *host {
	h := &host{id: id, name: name, disk: vfs.NewMem(), properties: map[string]string{"node.id": fmt.Sprint(id), "process.roles": bothRoles,
		"controller.listener.names": "CONTROLLER", "min.insync.replicas": "2", "initial.broker.registration.timeout.ms": "2147483647"}}
	maps.Copy(h.properties, properties)
	c.all = append(c.all, h)
	c.net.register(name)
	return h
}

// start starts processes, and does not wait for them.
func (c *hosts) start(all ...*host) {
	for _, h := range all {
		layers, err := config.NewLayers(h.properties)
		require.NoError(c.t, err)
		listen := func(name string, port int32) server.Listener {
			return server.Listener{Name: name, Host: h.name, Port: port, Listener: c.net.mesh.Listen(fmt.Sprint(h.name, ":", port))}
		}
		h.process, h.opened = vfs.NewProcess(h.disk), make(chan struct{})
		h.log.muted.Store(false)
		o := Options{Peers: &Peers{Dial: c.net.dialer(h.name), Processes: true}, Options: server.Options{
			Config: layers, FS: h.process, Dirs: []string{"/data"}, NodeID: h.id, Faults: new(fault.Set),
			Logger:  loggers.Text(&h.log, loggers.Notice),
			NewUUID: newUUID, Random: func(n int64) int64 { return c.draws.Add(1) % n }}}
		if has(layers, brokerRole) {
			o.Listeners = []server.Listener{listen("PLAINTEXT", 9092)}
		}
		if has(layers, controllerRole) {
			o.Peers.Listener = new(listen("CONTROLLER", 9093))
		}
		if h.adjust != nil {
			h.adjust(&o)
		}
		var ctx context.Context
		ctx, h.cancel = context.WithCancel(context.Background())
		go func() { // ends with the start, or by kill
			defer close(h.opened)
			n, err := Open(ctx, o)
			h.err = err
			h.node.Store(n)
		}()
	}
}

// kill ends a process at once, also one that still starts.
func (c *hosts) kill(h *host) {
	if h.process == nil {
		return
	}
	h.log.muted.Store(true)
	h.process.Kill(func() {})
	h.cancel()
	<-h.opened
	if n := h.node.Swap(nil); n != nil {
		n.Cut()
		n.Metadata().EndsWithAll()
		n.Broker().Abandon()
		_ = n.close() // its disk is gone
	}
	h.process = nil
}

// stop ends processes as SIGTERM does.
func (c *hosts) stop(all ...*host) {
	errs := make(chan error, len(all))
	for _, h := range all {
		n := h.node.Swap(nil)
		go func() { errs <- n.Close() }() // ends with the node
	}
	for _, h := range all {
		require.NoError(c.t, <-errs)
		h.process = nil
		h.cancel()
	}
}

// await lets time pass until something is so.
func (c *hosts) await(what string, ok func() bool) {
	c.t.Helper()
	for end := time.Now().Add(time.Minute); !ok(); time.Sleep(50 * time.Millisecond) {
		require.True(c.t, time.Now().Before(end), "not within a minute: %s", what)
	}
}

func (c *hosts) awaitReady(all ...*host) {
	c.t.Helper()
	c.await("the nodes are ready", func() bool { return !slices.ContainsFunc(all, func(h *host) bool { return h.node.Load() == nil }) })
}

// newest returns the running node that has the newest metadata.
func (c *hosts) newest() (best *Node) {
	for _, h := range c.all {
		if n := h.node.Load(); n != nil && (best == nil || n.Metadata().Read() > best.Metadata().Read()) {
			best = n
		}
	}
	return best
}

func (c *hosts) orders() *image.Topic { return c.newest().Metadata().Image().Topic("orders") }

func (c *hosts) controller() *host { return c.all[c.newest().Metadata().Quorum().Leader().LeaderID-1] }

func (c *hosts) inSync() bool {
	t := c.orders()
	return t != nil && !slices.ContainsFunc(t.Partitions, func(p *image.Partition) bool { return len(p.ISR) < len(p.Replicas) })
}

// send sends a request to the broker of a host.
func (c *hosts) send(h *host, req message.Request, timeout time.Duration) (resp message.Response, err error) {
	done := make(chan struct{})
	c.client.Send(channel.Node{ID: h.id, Addr: h.name + ":9092"}, req, timeout, func(r message.Response, e error) {
		resp, err = r, e
		close(done)
	})
	<-done
	return resp, err
}

// found starts all hosts, and creates the topic orders. Each of the first three hosts leads one partition.
func (c *hosts) found() {
	c.start(c.all...)
	c.awaitReady(c.all...)
	c.await("all are voters", func() bool {
		return !slices.ContainsFunc(c.all, func(h *host) bool { return len(h.node.Load().Metadata().Quorum().Voters()) < len(c.all) })
	})
	c.create("orders", []int32{1, 2, 3}, []int32{2, 3, 1}, []int32{3, 1, 2})
}

// create creates a topic with these replicas, through the first host.
func (c *hosts) create(name string, partitions ...[]int32) {
	topic := message.CreatableTopic{Name: name, NumPartitions: -1, ReplicationFactor: -1}
	for p, replicas := range partitions {
		topic.Assignments = append(topic.Assignments, message.CreatableReplicaAssignment{PartitionIndex: int32(p), BrokerIds: replicas})
	}
	req := message.NewCreateTopicsRequest()
	req.Topics = []message.CreatableTopic{topic}
	resp, err := c.send(c.all[0], req, time.Minute)
	require.NoError(c.t, err)
	require.NoError(c.t, errcode.Code(resp.(*message.CreateTopicsResponse).Topics[0].ErrorCode).Err())
	time.Sleep(time.Second)
}

// hasOrders reports whether a disk has a log of the topic.
func hasOrders(disk vfs.FS) bool {
	_, err := disk.Stat("/data/orders-0")
	return !errors.Is(err, os.ErrNotExist)
}

func noSuchHost(name string) error {
	return &net.OpError{Op: "dial", Net: "tcp", Err: &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}}
}
