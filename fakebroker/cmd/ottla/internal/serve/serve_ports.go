package serve

import (
	"fmt"
	"math/rand/v2"
	"net"
	"syscall"

	"github.com/ottla-kafka/ottla/fakebroker/internal/errno"
)

// PortRange is a range of adjacent TCP ports, reserved for nodes that will listen there later.
//
// The reservation is a UDP socket on each of the numbers. It leaves the TCP port to the node, keeps other ottla
// processes from choosing the port while the node starts or is down, and ends with this process. Where
// UDP is not available, the ports are only known to be free.
type PortRange struct {
	First int
	held  []net.PacketConn
}

// ReservePorts reserves n adjacent free ports. They are below those that the system gives to connections.
func ReservePorts(n int) (*PortRange, error) {
	const lowest, highest = 20000, 32000
	for range 100 {
		if r := ReservePortsAt(lowest+rand.IntN(highest-lowest), n); r != nil {
			return r, nil
		}
	}
	return nil, fmt.Errorf("no %d adjacent ports between %d and %d are free: name the first one with --port",
		n, lowest, highest)
}

// ReservePortsAt returns nil if one of the ports is reserved or in use.
func ReservePortsAt(first, n int) *PortRange {
	r := &PortRange{First: first}
	for port := first; port < first+n; port++ {
		if !r.add(Loopback(port)) {
			r.Release()
			return nil
		}
	}
	return r
}

func (r *PortRange) add(addr string) bool {
	if held, err := net.ListenPacket("udp", addr); err == nil {
		r.held = append(r.held, held)
	} else if errno.Is(err, syscall.EADDRINUSE) {
		return false
	}
	l, err := net.Listen("tcp", addr)
	return err == nil && l.Close() == nil
}

// Release ends the reservation.
func (r *PortRange) Release() {
	for _, held := range r.held {
		_ = held.Close() // nothing was sent
	}
}
