package driver

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/invariants"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// trio is three replicas of the metadata log in one process, each with a disk and a log of package storage, that speak
// Kafka's protocol over in-memory pipes.
type trio struct {
	t       *testing.T
	nodes   [3]*raft.Node
	disks   [3]*vfs.MemFS
	checker *invariants.Checker

	mu  sync.Mutex
	cut [3]bool // nothing reaches the node, and nothing leaves it
}

func newTrio(t *testing.T) *trio {
	c := &trio{t: t}
	c.checker = invariants.New(func(p invariants.Invariant, text string) { t.Errorf("%s: %s", p, text) })
	for i := range c.nodes {
		c.disks[i] = vfs.NewCrash()
		require.NoError(t, c.disks[i].MkdirAll("/data/__cluster_metadata-0"))
		require.NoError(t, errors.Join(c.disks[i].SyncDir("/"), c.disks[i].SyncDir("/data")))
		require.NoError(t, raft.Format(time.Now(), c.options(i), [][]byte{[]byte("level")}))
	}
	for i := range c.nodes {
		c.start(i)
	}
	return c
}

func (c *trio) voter(i int) raft.Voter {
	return raft.Voter{ID: int32(i + 1), DirectoryID: wire.UUID{15: byte(i + 1)}, MaxKRaftVersion: 1,
		Endpoints: []raft.Endpoint{{Name: "CONTROLLER", Host: "node", Port: uint16(i)}}}
}

func (c *trio) options(i int) raft.Options {
	return raft.Options{FS: c.disks[i], Dir: "/data/__cluster_metadata-0", ClusterID: "trio", Self: c.voter(i), Dynamic: true,
		Voters: raft.Voters{c.voter(0), c.voter(1), c.voter(2)}, Retention: raft.Retention{Bytes: 1, Age: -1}, Transport: pipes{c, i}, CampaignAtOnce: i == 0, Observer: c.checker}
}

func (c *trio) start(i int) {
	o := c.options(i)
	d := options(c.t, c.disks[i], nil)
	log, err := OpenLog(c.disks[i], o.Dir, d.Config, slog.New(slog.DiscardHandler), time.Now())
	require.NoError(c.t, err)
	o.Log = log
	n, err := raft.Open(time.Now(), o)
	require.NoError(c.t, err)
	c.mu.Lock()
	c.nodes[i] = n
	c.mu.Unlock()
	require.NoError(c.t, n.Start(time.Now()))
}

func (c *trio) cutOff(i int, cut bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.cut[i] = cut
}

// reach is the node behind an endpoint, if it can be reached from another.
func (c *trio) reach(from, to int) *raft.Node {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cut[from] || c.cut[to] {
		return nil
	}
	return c.nodes[to]
}

// leader waits until a node leads that is not one of the others.
func (c *trio) leader(but int) (int, int32) {
	for range 1000 {
		for i, n := range c.nodes {
			if l := n.Leader(); i != but && l.LeaderID == int32(i+1) {
				return i, l.Epoch
			}
		}
		time.Sleep(10 * time.Millisecond)
	}
	c.t.Fatal("nobody leads within ten seconds")
	return 0, 0
}

func (c *trio) append(i int, epoch int32, texts ...string) {
	var values [][]byte
	for _, s := range texts {
		values = append(values, []byte(s))
	}
	last, err := c.nodes[i].Append(time.Now(), epoch, values)
	require.NoError(c.t, err)
	for range 1000 {
		if c.nodes[i].HighWatermark() > last {
			return
		}
		time.Sleep(time.Millisecond)
	}
	c.t.Fatalf("offset %d is not committed within a second", last)
}

// content is what a state machine of a node reads.
func (c *trio) content(i int) (all []string) {
	_, err := c.nodes[i].Read(0, func(b raft.Batch) error {
		for _, v := range b.Values {
			all = append(all, string(v))
		}
		return nil
	})
	require.NoError(c.t, err)
	return all
}

// pipes takes the requests of one node to the others, each over a connection of its own.
type pipes struct {
	c    *trio
	from int
}

func (p pipes) Send(to machine.Node, req message.Request, timeout time.Duration, done func(message.Response, error)) {
	go func() { done(p.send(int(to.Endpoint.Port), req, timeout)) }() // ends by the deadline of the connection
}

func (p pipes) send(to int, req message.Request, timeout time.Duration) (message.Response, error) {
	if p.c.reach(p.from, to) == nil {
		return nil, errors.New("connection refused")
	}
	client, server := net.Pipe()
	defer client.Close()
	go p.c.serve(server, p.from, to) // ends with the connection
	_, version, _ := wire.Versions(req.Key())
	frame, err := req.AppendTo(wire.AppendRequestHeader(make([]byte, 4), req.Key(), version, 7, nil), version)
	if err != nil {
		return nil, err
	}
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	if err := client.SetDeadline(time.Now().Add(timeout)); err != nil {
		return nil, err
	}
	if _, err := client.Write(frame); err != nil {
		return nil, err
	}
	response, err := readFrame(client)
	if err != nil {
		return nil, err
	}
	resp := req.NewResponse()
	return resp, resp.ReadFrom(wire.NewReader(response), version)
}

func (c *trio) serve(conn net.Conn, from, to int) {
	defer conn.Close()
	frame, err := readFrame(conn)
	if err != nil {
		return
	}
	r := wire.NewReader(frame)
	h, err := wire.ReadRequestHeader(r)
	if err != nil {
		c.t.Error(err)
		return
	}
	req := message.NewRequest(h.Key)
	if err := req.ReadFrom(r, h.Version); err != nil {
		c.t.Error(err)
		return
	}
	response := make(chan message.Response, 1)
	c.reach(to, to).Handle(req, func(resp message.Response, err error) { response <- resp })
	resp := <-response
	if resp == nil || c.reach(from, to) == nil {
		return
	}
	out, err := resp.AppendTo(make([]byte, 4), h.Version)
	if err != nil {
		c.t.Error(err)
		return
	}
	binary.BigEndian.PutUint32(out, uint32(len(out)-4))
	_, _ = conn.Write(out) // the client may have given up
}

func readFrame(conn net.Conn) ([]byte, error) {
	var size [4]byte
	if _, err := io.ReadFull(conn, size[:]); err != nil {
		return nil, err
	}
	frame := make([]byte, binary.BigEndian.Uint32(size[:]))
	_, err := io.ReadFull(conn, frame)
	return frame, err
}

func TestThreeNodesGoOnWithoutTheirLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTrio(t)
		began := time.Now()
		first, epoch := c.leader(-1)
		require.Zero(t, first, "the first node campaigns at once")
		require.Less(t, time.Since(began), 100*time.Millisecond)
		c.append(first, epoch, "a", "b")

		c.cutOff(first, true)
		second, next := c.leader(first)
		require.Greater(t, next, epoch)
		_, err := c.nodes[first].Append(time.Now(), epoch, [][]byte{[]byte("lost")}) // it does not know yet
		if err != nil {
			require.ErrorIs(t, err, raft.ErrNotLeader)
		}
		c.append(second, next, "c")

		c.cutOff(first, false)
		time.Sleep(5 * time.Second)
		for i := range c.nodes {
			require.Equal(t, []string{"level", "a", "b", "c"}, c.content(i), "node %d", i+1)
		}

		require.NoError(t, c.nodes[second].Close(time.Now()))
		began = time.Now()
		third, last := c.leader(second)
		require.Less(t, time.Since(began), time.Second, "a leader that leaves says so")
		c.append(third, last, "d")
		c.start(second)
		time.Sleep(5 * time.Second)
		require.Equal(t, []string{"level", "a", "b", "c", "d"}, c.content(second))
		for i, n := range c.nodes {
			require.NoError(t, n.Close(time.Now()), fmt.Sprint("node ", i+1))
		}
	})
}

// The leader's log does not reach back to where the follower stopped. The follower's disk loses power twice: while it
// is down, and right after it has fetched the snapshot.
func TestAFollowerFarBehindFetchesACheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTrio(t)
		first, epoch := c.leader(-1)
		c.append(first, epoch, "a")
		require.NoError(t, c.nodes[2].Close(time.Now()))
		want := []string{"sum"}
		for i := range 50 {
			c.append(first, epoch, fmt.Sprint(i))
		}
		next, err := c.nodes[first].Read(1, func(raft.Batch) error { return nil })
		require.NoError(t, err)
		values := [][]byte{[]byte("sum")}
		require.NoError(t, c.nodes[first].WriteCheckpoint(time.Now(), raft.CheckpointID{Offset: next, Epoch: epoch}, 0, func() ([]byte, bool, error) {
			if len(values) == 0 {
				return nil, false, nil
			}
			v := values[0]
			values = values[1:]
			return v, true, nil
		}))
		c.append(first, epoch, "z")
		want = append(want, "z")

		c.disks[2] = c.disks[2].Crash(rand.New(rand.NewPCG(1, 2)))
		c.start(2)
		time.Sleep(time.Second)
		require.Equal(t, want, c.content(2))
		require.Len(t, c.nodes[2].Voters(), 3, "they stand in the checkpoint")

		c.cutOff(2, true)
		old := c.nodes[2]
		c.disks[2] = c.disks[2].Crash(rand.New(rand.NewPCG(1, 2)))
		require.NoError(t, old.Close(time.Now()))
		c.cutOff(2, false)
		c.start(2)
		time.Sleep(time.Second)
		require.Equal(t, want, c.content(2))
		for _, n := range c.nodes {
			require.NoError(t, n.Close(time.Now()))
		}
	})
}
