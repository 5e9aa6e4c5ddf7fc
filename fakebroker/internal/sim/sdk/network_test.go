//go:build explore

package sdk

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"syscall"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// hostPrefix and one digit are the host of a broker in memory.
const hostPrefix = "ottla-"

// network is how the program reaches the cluster. Its faults affect neither the brokers nor the operator.
type network struct {
	k      *fakebroker.Cluster
	report func(errcode.Code) // gets the codes of Produce responses

	mu     sync.Mutex
	hosts  [4]byte // by broker: the digit of the host at which the program finds it
	cuts   [4]int  // by broker: how many disturbances make it refuse connections
	opened [4][]net.Conn
}

func newNetwork(k *fakebroker.Cluster, report func(errcode.Code)) *network {
	return &network{k: k, report: report, hosts: [4]byte{'0', '1', '2', '3'}}
}

func (n *network) Addrs() []string { return n.k.Addrs() }

func (n *network) DialContext(ctx context.Context, kind, addr string) (net.Conn, error) {
	n.mu.Lock()
	hosts := n.hosts
	n.mu.Unlock()
	broker := -1
	if rest, ok := strings.CutPrefix(addr, hostPrefix); ok {
		broker = strings.IndexByte(string(hosts[:]), rest[0])
	}
	if broker < 1 || broker > len(n.k.Addrs()) {
		return nil, fmt.Errorf("no broker has the address %s", addr)
	}
	c, err := n.k.DialContext(ctx, kind, n.k.Addrs()[broker-1])
	if err != nil {
		return nil, err
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.cuts[broker] > 0 || hosts != n.hosts {
		_ = c.Close()
		return nil, &net.OpError{Op: "dial", Net: kind, Err: syscall.ECONNREFUSED}
	}
	n.opened[broker] = append(n.opened[broker], c)
	c = tap(c, n.report)
	if string(hosts[:]) != "0123" {
		return &renamed{Conn: c, hosts: hosts}, nil
	}
	return c, nil
}

// cut closes the connections to a broker, and refuses new ones until heal is called.
func (n *network) cut(broker int32) (heal func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cuts[broker]++
	n.disconnect(broker)
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.cuts[broker]--
	}
}

// swap gives two brokers each other's address. All connections end, because each one translates by the addresses of
// its start.
func (n *network) swap(a, b int32) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hosts[a], n.hosts[b] = n.hosts[b], n.hosts[a]
	for broker := range int32(len(n.opened)) {
		n.disconnect(broker)
	}
}

func (n *network) disconnect(broker int32) {
	for _, c := range n.opened[broker] {
		_ = c.Close()
	}
	n.opened[broker] = nil
}

// renamed replaces the hosts in responses, since a broker cannot change its own address. It takes only a host that
// follows its length: the error in a dead letter may name one too, and a change would break that batch's CRC.
type renamed struct {
	net.Conn
	hosts   [4]byte
	matched int // bytes of hostPrefix at the end of what was read
	last    byte
}

func (c *renamed) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	for i, b := range p[:n] {
		if c.matched == len(hostPrefix) {
			if c.matched = 0; '1' <= b && b <= '3' {
				p[i] = c.hosts[b-'0']
			}
		}
		if b != hostPrefix[c.matched] {
			c.matched = 0
		}
		followsLength := int(c.last) == len(hostPrefix)+1 || int(c.last) == len(hostPrefix)+2 // a compact string adds one
		if b == hostPrefix[c.matched] && (c.matched > 0 || followsLength) {
			c.matched++
		}
		c.last = b
	}
	return n, err
}
