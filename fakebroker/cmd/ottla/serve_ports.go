package main

import (
	"fmt"
	"math/rand/v2"
	"net"
	"syscall"

	"github.com/ottla-kafka/ottla/fakebroker/internal/errno"
)

// portRange is a range of adjacent TCP ports, reserved for nodes that will listen there later.
//
// The reservation is a UDP socket on each of the numbers. It leaves the TCP port to the node, keeps other ottla
// processes from choosing the port while the node starts or is down, and ends with this process. Where
// UDP is not available, the ports are only known to be free.
type portRange struct {
	first int
	held  []net.PacketConn
}

// reservePorts reserves n adjacent free ports. They are below those that the system gives to connections.
func reservePorts(n int) (*portRange, error) {
	const lowest, highest = 20000, 32000
	for range 100 {
		if r := reservePortsAt(lowest+rand.IntN(highest-lowest), n); r != nil {
			return r, nil
		}
	}
	return nil, fmt.Errorf("no %d adjacent ports between %d and %d are free: name the first one with --port",
		n, lowest, highest)
}

// reservePortsAt returns nil if one of the ports is reserved or in use.
func reservePortsAt(first, n int) *portRange {
	r := &portRange{first: first}
	for port := first; port < first+n; port++ {
		if !r.add(loopback(port)) {
			r.release()
			return nil
		}
	}
	return r
}

func (r *portRange) add(addr string) bool {
	if held, err := net.ListenPacket("udp", addr); err == nil {
		r.held = append(r.held, held)
	} else if errno.Is(err, syscall.EADDRINUSE) {
		return false
	}
	l, err := net.Listen("tcp", addr)
	return err == nil && l.Close() == nil
}

func (r *portRange) release() {
	for _, held := range r.held {
		_ = held.Close() // nothing was sent
	}
}
