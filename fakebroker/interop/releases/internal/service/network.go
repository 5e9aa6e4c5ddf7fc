package service

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/wire"
)

// bootstrap is the service's seed. No broker advertises it, as behind a load balancer.
const bootstrap = "bootstrap:9092"

const sendBuffer = 64 << 10

// network is the link of the service, and the speed of the brokers as the service sees it.
type network struct {
	roundTrip time.Duration
	bandwidth int // bytes a second in each direction, for all connections together; 0 is no limit
	slowdown  slowdown

	dials            atomic.Int64
	upFree, downFree atomic.Int64 // when the link has sent all that it has got, in Unix nanoseconds
}

func (f *fixture) drawNetwork() {
	n := &f.network
	n.roundTrip = draw.MaybeSpan("roundTrip", 0.6, time.Millisecond, 2*time.Millisecond, 400*time.Millisecond)
	if n.roundTrip > time.Millisecond {
		draw.Say("A round trip takes %v.", n.roundTrip)
	}
	n.roundTrip = draw.Vary("roundTrip", n.roundTrip)
	n.bandwidth = 1000 * draw.MaybeCount("kilobytesPerSecond", 0.25, 0, 20, 20_000)
	if n.bandwidth > 0 {
		draw.Say("The link carries %d kB a second.", n.bandwidth/1000)
	}
	n.slowdown = f.drawSlowdown()
}

// dial connects the service to a broker.
func (f *fixture) dial(ctx context.Context, protocol, addr string) (net.Conn, error) {
	addrs := f.cluster.Addrs()
	dials := f.network.dials.Add(1)
	f.update(func() { f.out.Add(connections, 1) })
	advertised := addr != bootstrap
	if !advertised {
		addr = addrs[int(dials)%len(addrs)]
	}
	broker := int32(slices.Index(addrs, addr) + 1)

	if t := f.during(unreachable); t != nil && advertised && t.hits(broker) {
		if t.refuses {
			return nil, &net.OpError{Op: "dial", Net: protocol, Err: syscall.ECONNREFUSED}
		}
		<-ctx.Done()
	}
	if err := sleep(ctx, f.network.roundTrip+f.silenceLeft(broker)); err != nil {
		return nil, err
	}
	conn, err := f.cluster.DialContext(ctx, protocol, addr)
	if err != nil {
		return nil, err
	}

	c := connection{f, broker}
	serviceEnd, near := net.Pipe()
	arrived, far := io.Pipe()
	go c.carry(far, near, &f.network.upFree)
	go c.delayRequests(conn, arrived)
	go c.carry(near, conn, &f.network.downFree)
	return serviceEnd, nil
}

// silenceLeft returns how long the link to a broker still carries nothing.
func (f *fixture) silenceLeft(broker int32) time.Duration {
	if t := f.during(silence); t != nil && t.hits(broker) {
		return t.to - f.now()
	}
	return 0
}

type connection struct {
	*fixture
	broker int32
}

// piece is some bytes on their way.
type piece struct {
	data []byte
	due  time.Time
}

func (c connection) deliver(to io.WriteCloser, pieces <-chan piece) {
	defer to.Close()
	for p := range pieces {
		time.Sleep(time.Until(p.due))
		time.Sleep(c.silenceLeft(c.broker))
		_, _ = to.Write(p.data) // if that end is closed, the bytes are lost, as in a network
	}
}

// carry is one direction of a connection: a send buffer, the link, and half a round trip.
func (c connection) carry(to io.WriteCloser, from io.Reader, free *atomic.Int64) {
	bandwidth := c.network.bandwidth
	size := sendBuffer
	if bandwidth > 0 {
		size = min(size, bandwidth/10)
	}
	buffered := make(chan []byte, sendBuffer/size)
	defer close(buffered)
	flying := make(chan piece, 256)
	go c.deliver(to, flying)

	go func() {
		defer close(flying)
		for data := range buffered {
			if bandwidth > 0 {
				takes := time.Second * time.Duration(len(data)) / time.Duration(bandwidth)
				sent := time.Unix(0, max(free.Load(), time.Now().UnixNano())).Add(takes)
				free.Store(sent.UnixNano())
				time.Sleep(time.Until(sent))
			}
			flying <- piece{data, time.Now().Add(c.network.roundTrip / 2)}
		}
	}()

	buffer := make([]byte, size)
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		c.update(func() { c.out.Add(megabytes, float64(n)/1e6) })
		buffered <- slices.Clone(buffer[:n])
	}
}

// delayRequests counts the requests, and holds each back for the time that the broker takes.
func (c connection) delayRequests(broker io.WriteCloser, from io.ReadCloser) {
	defer from.Close()
	requests := make(chan piece, 64)
	defer close(requests)
	go c.deliver(broker, requests)

	var due time.Time
	for {
		request := readRequest(from)
		if request == nil {
			return
		}
		key := wire.Key(binary.BigEndian.Uint16(request[4:]))
		c.update(func() { c.out.Add(measureOf(key), 1) })

		if !c.network.slowdown.serial || due.Before(time.Now()) {
			due = time.Now()
		}
		due = due.Add(c.network.slowdown.timeOf(key, c.broker, c.now()))
		requests <- piece{request, due}
	}
}

// readRequest returns a request with its size, or nil. To explain a failure, the client also tries TLS and HTTP, whose
// first bytes read as a huge size.
func readRequest(from io.Reader) []byte {
	var size uint32
	if binary.Read(from, binary.BigEndian, &size) != nil || size > 64<<20 {
		return nil
	}
	request := make([]byte, 4+size)
	binary.BigEndian.PutUint32(request, size)
	if _, err := io.ReadFull(from, request[4:]); err != nil {
		return nil
	}
	return request
}
