package interop

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
)

// BenchmarkClusterSplit cuts the active controller off from the other nodes, while clients still reach it. It reports the slowest write to
// a partition that this node leads, and to one that it follows.
func BenchmarkClusterSplit(b *testing.B) {
	for _, by := range []string{byKafka, byOttla} {
		b.Run(by, func(b *testing.B) {
			c, wires := newTrio(b), &relays{t: b, port: reserve(b, 9)}
			c.settingsOf = func(id int) []string { return wires.connect(c, id) }
			c.begin(by)
			_, err := c.adm.CreateTopics(b.Context(), admin.NewTopic{Name: "orders", Assignment: map[int32][]int32{0: {1, 2, 3}, 1: {2, 3, 1}, 2: {3, 1, 2}}})
			require.NoError(b, err)
			c.balance()
			id := c.active()
			led, followed := c.timeWrites(id-1), c.timeWrites(id%3)
			wires.apart.Store(int32(id))
			b.ReportMetric(led(), "split-leader-s")
			b.ReportMetric(followed(), "split-follower-s")
			wires.apart.Store(0)
			began := time.Now()
			c.inSync()
			b.ReportMetric(time.Since(began).Seconds(), "back-in-sync-s")
			b.ReportMetric(0, "ns/op")
		})
	}
}

// relays carry all that the nodes of a trio say to each other.
type relays struct {
	t     testing.TB
	port  int          // the first of nine
	apart atomic.Int32 // no byte gets to this node or away from it; 0: none
}

// connect starts the two relays in front of a node, and returns the settings that make the others use them.
func (r *relays) connect(c *trio, id int) []string {
	at := func(n int) string { return fmt.Sprint("127.0.0.1:", r.port+n-1) }
	r.serve(id, at(id), c.controller(id))
	r.serve(id, at(id+3), at(id+6))
	return []string{
		fmt.Sprintf("listeners=PLAINTEXT://%s,CONTROLLER://%s,INSIDE://%s", c.addr(id), c.controller(id), at(id+6)),
		fmt.Sprintf("advertised.listeners=PLAINTEXT://%s,CONTROLLER://%s,INSIDE://%s", c.addr(id), at(id), at(id+3)),
		fmt.Sprintf("controller.quorum.voters=1@%s,2@%s,3@%s", at(1), at(2), at(3)),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,INSIDE:PLAINTEXT", "inter.broker.listener.name=INSIDE",
	}
}

func (r *relays) serve(node int, front, behind string) {
	l, err := net.Listen("tcp", front)
	require.NoError(r.t, err)
	r.t.Cleanup(func() { r.apart.Store(0); _ = l.Close() })
	go func() { // ends with the listener
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go r.carry(conn, int32(node), behind) // ends with one of the two nodes
		}
	}()
}

func (r *relays) carry(caller net.Conn, to int32, behind string) {
	defer caller.Close()
	requests := bufio.NewReader(caller)
	from := r.sender(requests)
	called, err := net.Dial("tcp", behind)
	if err != nil {
		return
	}
	held := func() bool { id := r.apart.Load(); return id != 0 && (from == id) != (to == id) }
	pass := func(dst net.Conn, src io.Reader) {
		defer dst.Close()
		buf := make([]byte, 64<<10)
		for {
			n, ended := src.Read(buf)
			for held() {
				time.Sleep(10 * time.Millisecond)
			}
			if _, err := dst.Write(buf[:n]); err != nil || ended != nil {
				return
			}
		}
	}
	go pass(called, requests) // ends when the caller is closed
	pass(caller, called)
}

// sender finds the node in the client id of the first request, such as raft-client-2 or broker-2-fetcher-0. It is 0 without a request.
func (r *relays) sender(requests *bufio.Reader) int32 {
	const idAt = 14 // behind size, key, version, correlation id and its own length
	head, err := requests.Peek(idAt)
	if err == nil {
		head, err = requests.Peek(idAt + int(binary.BigEndian.Uint16(head[idAt-2:])))
	}
	if err != nil {
		return 0
	}
	id := string(head[idAt:])
	i := strings.IndexAny(id, "123")
	if i < 0 {
		r.t.Errorf("the client id %q names no node, so its connection cannot be cut", id)
		return 0
	}
	return int32(id[i] - '0')
}
