package clockwork

import (
	"math/rand/v2"
	"time"
)

// A Network decides when packets arrive, and which are lost. Each packet has its own delay, so packets overtake each
// other unless they are sent on a Connection.
type Network struct {
	Rand     *rand.Rand
	Min, Max time.Duration // the delay of a packet that is not slow
	Faults   PacketFaults

	clock *Clock
	cuts  map[route]bool
	next  map[route]time.Duration // the delay of the next packet, if a script has set it
}

// PacketFaults says how often packets suffer: one in so many, or none with 0.
type PacketFaults struct {
	Lost, Twice, Slow int
	SlowUpTo          time.Duration
}

// OneIn returns n for a fault that is enabled, and 0 otherwise.
func OneIn(n int, enabled bool) int {
	if enabled {
		return n
	}
	return 0
}

// route is one direction between two nodes.
type route struct{ from, to int32 }

// NewNetwork returns a network without faults, whose packets take from least to most.
func NewNetwork(c *Clock, least, most time.Duration) *Network {
	return &Network{Rand: c.Stream("net"), Min: least, Max: most, clock: c,
		cuts: map[route]bool{}, next: map[route]time.Duration{}}
}

// Delay draws the time that a packet takes.
func (n *Network) Delay() time.Duration {
	if Chance(n.Rand, n.Faults.Slow) {
		return Between(n.Rand, 0, n.Faults.SlowUpTo)
	}
	if n.Min == n.Max {
		return n.Min
	}
	return Between(n.Rand, n.Min, n.Max)
}

// Lost draws whether a packet is lost.
func (n *Network) Lost() bool {
	lost := Chance(n.Rand, n.Faults.Lost)
	if lost {
		n.clock.Sometimes("packet lost")
	}
	return lost
}

// Copies draws how often a packet is to be sent: once or twice.
func (n *Network) Copies() int {
	if Chance(n.Rand, n.Faults.Twice) {
		n.clock.Sometimes("packet delivered twice")
		return 2
	}
	return 1
}

// Send calls arrive after a delay. It returns false if the packet is lost, or its route is cut.
func (n *Network) Send(from, to int32, arrive func()) bool {
	way := route{from, to}
	if n.cuts[way] {
		n.clock.Sometimes("packet cut off")
		return false
	}
	if n.Lost() {
		return false
	}
	delay := n.Delay()
	if scripted, ok := n.next[way]; ok {
		delete(n.next, way)
		delay = scripted
	}
	n.clock.After(delay, arrive)
	return true
}

// SendInOrder calls arrive after a delay, but not before last. It sets last to the time of that arrival.
func (n *Network) SendInOrder(last *time.Time, arrive func()) {
	if at := n.clock.Now.Add(n.Delay()); at.After(*last) {
		*last = at
	}
	n.clock.After(last.Sub(n.clock.Now), arrive)
}

// DelayNext sets the delay of the next packet that Send carries on a route.
func (n *Network) DelayNext(from, to int32, d time.Duration) { n.next[route{from, to}] = d }

// Cut makes Send drop the packets in one direction.
func (n *Network) Cut(from, to int32) { n.cuts[route{from, to}] = true }

// Mend ends a cut.
func (n *Network) Mend(from, to int32) { delete(n.cuts, route{from, to}) }

// Heal ends all cuts.
func (n *Network) Heal() { clear(n.cuts) }

func (n *Network) cutFor(from, to int32, d time.Duration) {
	n.Cut(from, to)
	n.clock.After(d, func() { n.Mend(from, to) })
}

// Isolate cuts a node off from the others for a random time. Its packets do not leave, do not arrive, or both.
func (n *Network) Isolate(r *rand.Rand, id int32, others []int32, longest time.Duration) {
	const onlyIn, onlyOut = 0, 1
	ways := r.IntN(3)
	d := Between(r, 0, longest)
	for _, other := range others {
		if ways != onlyIn {
			n.cutFor(id, other, d)
		}
		if ways != onlyOut {
			n.cutFor(other, id, d)
		}
	}
}

// Sides puts each node on one of two sides.
func Sides(r *rand.Rand, ids []int32) map[int32]bool {
	side := map[int32]bool{}
	for _, id := range ids {
		side[id] = Chance(r, 2)
	}
	return side
}

// Split cuts the routes between the two sides for d.
func (n *Network) Split(ids []int32, side map[int32]bool, d time.Duration) {
	for _, from := range ids {
		for _, to := range ids {
			if side[from] != side[to] {
				n.cutFor(from, to, d)
			}
		}
	}
}
