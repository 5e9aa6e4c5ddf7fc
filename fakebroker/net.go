package fakebroker

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/network"
)

// Clients stands for all clients where a method of Net takes a broker id.
const Clients int32 = -1

// Net injects network faults, such as network partitions, latency and low bandwidth, between brokers and between
// clients and brokers. A fault lasts until its NetFault is healed or Heal is called. Several faults add up.
//
// As with TCP, data is delayed rather than lost. It arrives when the fault ends, unless one side has closed the
// connection by then.
type Net struct {
	k *Cluster

	mu     sync.Mutex
	faults []*NetFault
	paused []int32 // brokers that Pause has cut off
	closed bool
}

// Net returns the network of the cluster.
func (k *Cluster) Net() *Net { return &k.net }

// clients returns the clients' place in the mesh.
func (k *Cluster) clients() network.Place { return network.Place{Mesh: k.mesh, Node: Clients} }

// NetFault is a fault of the network. It prints as the Go code that makes it.
type NetFault struct {
	net  *Net
	code string
	does func(from, to int32) network.Condition
}

// String returns the fault as Go code, such as k.Net().Split(1).
func (f *NetFault) String() string { return f.code }

// Heal ends the fault. A second call does nothing.
func (f *NetFault) Heal() {
	f.net.mu.Lock()
	defer f.net.mu.Unlock()
	f.net.faults = slices.DeleteFunc(f.net.faults, func(other *NetFault) bool { return other == f })
	f.net.set()
}

// Split creates a network partition between the named brokers and all others. Clients reach both sides. If Clients is
// named too, they reach only the named side.
//
//	k.Net().Split(1)                        // broker 1 is isolated, and clients do not notice at first
//	k.Net().Split(2, 3, fakebroker.Clients) // neither brokers nor clients reach broker 1
//
// Brokers on a side without a majority of the controllers lose their leaderships after broker.session.timeout.ms.
func (n *Net) Split(side ...int32) *NetFault {
	withClients := slices.Contains(side, Clients)
	return n.add("Split", side, func(from, to int32) network.Condition {
		if (from == Clients || to == Clients) && !withClients {
			return network.Condition{}
		}
		return network.Condition{Cut: slices.Contains(side, from) != slices.Contains(side, to)}
	})
}

// Drop blocks all traffic between two brokers, or between a broker and Clients, in both directions.
func (n *Net) Drop(a, b int32) *NetFault {
	return n.add("Drop", []int32{a, b}, func(from, to int32) network.Condition {
		between := (from == a && to == b) || (from == b && to == a)
		return network.Condition{Cut: between}
	})
}

// OneWay blocks the traffic from one broker, or Clients, to another. The other direction works.
func (n *Net) OneWay(from, to int32) *NetFault {
	return n.add("OneWay", []int32{from, to}, func(a, b int32) network.Condition { return network.Condition{Cut: a == from && b == to} })
}

// Delay adds the latency d in each direction to all traffic of the named brokers or Clients. Without names it applies
// to the whole network. A request and its response take 2*d.
func (n *Net) Delay(d time.Duration, of ...int32) *NetFault {
	return n.add("Delay", of, func(from, to int32) network.Condition {
		if len(of) > 0 && !slices.Contains(of, from) && !slices.Contains(of, to) {
			return network.Condition{}
		}
		return network.Condition{Delay: d}
	}, goDuration(d))
}

// Bandwidth limits the link of each named broker, or of Clients, to bytesPerSecond in each direction. Without names it
// limits the link of every broker, and that of the clients. It panics if bytesPerSecond is not positive.
//
//	k.Net().Bandwidth(8_000, fakebroker.Clients) // all clients together send 8 kB/s, and receive 8 kB/s
//
// All connections that cross a link share it fairly, whichever peer they lead to. Bytes arrive in small pieces, and a
// writer blocks while its send buffer is full. The limit also applies to open connections, and to bytes that wait. If
// several limits apply, the lowest decides.
func (n *Net) Bandwidth(bytesPerSecond int, of ...int32) *NetFault {
	if bytesPerSecond <= 0 {
		panic(fmt.Sprintf("fakebroker: Bandwidth: %d bytes per second: want at least 1; "+
			"use Split or Drop to stop all traffic", bytesPerSecond))
	}
	type cable struct {
		node     int32
		outgoing bool
	}
	of = slices.Clone(of)
	limits := map[cable]*network.Limit{} // the mesh asks for one condition at a time
	return n.add("Bandwidth", of, func(from, to int32) (c network.Condition) {
		for _, end := range []cable{{from, true}, {to, false}} {
			named := len(of) == 0 || slices.Contains(of, end.node)
			if !named || from == to {
				continue
			}
			if limits[end] == nil {
				limits[end] = network.NewLimit(bytesPerSecond)
			}
			c.Limits = append(c.Limits, limits[end])
		}
		return c
	}, fmt.Sprint(bytesPerSecond))
}

// Heal ends all faults of the network.
func (n *Net) Heal() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.faults = nil
	n.set()
}

// add starts a fault. Its printed call has args first, then the nodes.
func (n *Net) add(method string, nodes []int32, does func(from, to int32) network.Condition, args ...string) *NetFault {
	for _, id := range nodes {
		if name := fmt.Sprint(id); id != Clients {
			n.k.mustHave(method, id)
			args = append(args, name)
		} else {
			args = append(args, "fakebroker.Clients")
		}
	}
	f := &NetFault{net: n, does: does, code: fmt.Sprintf("k.Net().%s(%s)", method, strings.Join(args, ", "))}
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.closed {
		n.faults = append(n.faults, f)
		n.set()
	}
	return f
}

// close ends all faults for good, so that neither a shutdown nor a dial waits for a link.
func (n *Net) close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closed = true
	n.faults = nil
	n.set()
}

// set applies the current faults to the mesh. n.mu must be held.
func (n *Net) set() {
	faults, paused := slices.Clone(n.faults), slices.Clone(n.paused)
	n.k.mesh.SetConditions(func(from, to int32) (all network.Condition) {
		all.Cut = slices.Contains(paused, from) || slices.Contains(paused, to)
		for _, f := range faults {
			one := f.does(from, to)
			all.Cut, all.Delay = all.Cut || one.Cut, all.Delay+one.Delay
			all.Limits = append(all.Limits, one.Limits...)
		}
		return all
	})
}

// goDuration returns a duration as Go code.
func goDuration(d time.Duration) string {
	for _, unit := range []struct {
		size time.Duration
		name string
	}{{time.Hour, "Hour"}, {time.Minute, "Minute"}, {time.Second, "Second"}, {time.Millisecond, "Millisecond"}, {time.Microsecond, "Microsecond"}} {
		if d != 0 && d%unit.size == 0 {
			if d == unit.size {
				return "time." + unit.name
			}
			return fmt.Sprintf("%d*time.%s", d/unit.size, unit.name)
		}
	}
	return fmt.Sprint(int64(d))
}
