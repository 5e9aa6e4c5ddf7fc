package replication

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/replica/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
)

// menu is what can go wrong in a seed.
type menu struct {
	budget                       budget
	crash, cut, pause            bool
	loss, twice, slowNet, lag    bool
	slowDisk, clocks, throttle   bool
	stop, reassign, prefer, trim bool
	pace                         time.Duration // at most this long from one fault to the next
	slowPackets                  int           // one in so many, with slowNet
	lagMax                       time.Duration // replica.lag.time.max.ms
	traffic                      time.Duration // from one batch to the next
}

// budget says how many brokers may lose what. Kafka acknowledges records before they are synced, so a power cut at
// enough brokers loses acknowledged records.
type budget int8

const (
	processes budget = iota // processes end, any number; the page cache stays
	power                   // power fails at fewer brokers than min.insync.replicas at a time, until they are in sync again
	anything                // power fails anywhere, and elections are unclean: records get lost, but nothing else breaks
)

var budgetNames = [...]string{"processes end", "power fails at few brokers", "power fails anywhere"}

func drawMenu(r *rand.Rand) menu {
	on := func() bool { return clockwork.Chance(r, 2) }
	return menu{budget: []budget{processes, processes, power, power, anything}[r.IntN(5)], crash: on(), cut: on(), pause: on(), loss: on(), twice: on(),
		slowNet: on(), lag: on(), slowDisk: on(), clocks: on(), throttle: on(), stop: on(), reassign: on(), prefer: on(), trim: on(),
		pace: []time.Duration{4 * time.Second, 500 * time.Millisecond}[r.IntN(2)], slowPackets: []int{4, 15, 50}[r.IntN(3)],
		lagMax: []time.Duration{3 * time.Second, 300 * time.Millisecond}[r.IntN(2)], traffic: []time.Duration{60 * time.Millisecond, 20 * time.Millisecond}[r.IntN(2)]}
}

// actions are the things that may happen. Each gets a random broker and a random partition.
var actions = []clockwork.Fault[*world, func(*world, *node, int) bool]{
	{Name: "crash", On: func(w *world) bool { return w.menu.crash }, Do: func(w *world, n *node, _ int) bool {
		if !n.up || w.menu.budget == power && !w.affordable(n) {
			return false
		}
		n.crash(w.menu.budget == processes || w.menu.budget == anything && clockwork.Chance(w.fault, 2))
		w.back(n)
		return true
	}},
	{Name: "crash of a leader", On: func(w *world) bool { return w.menu.crash },
		Do: func(w *world, _ *node, part int) bool {
			id := w.ctl.parts[part].Leader
			if id == machine.NoBroker || !w.node(id).up || w.menu.budget == power && !w.affordable(w.node(id)) {
				return false
			}
			w.node(id).crash(w.menu.budget != power)
			w.back(w.node(id))
			return true
		}},
	{Name: "cut", On: func(w *world) bool { return w.menu.cut }, Do: func(w *world, n *node, _ int) bool {
		w.net.Isolate(w.fault, n.id, w.ids(), 8*time.Second)
		return true
	}},
	{Name: "split", On: func(w *world) bool { return w.menu.cut }, Do: func(w *world, _ *node, _ int) bool {
		d := clockwork.Between(w.fault, 0, 8*time.Second)
		w.net.Split(w.ids(), clockwork.Sides(w.fault, w.ids()), d)
		return true
	}},
	{Name: "pause", On: func(w *world) bool { return w.menu.pause }, Do: func(w *world, n *node, _ int) bool {
		if n.busy() {
			return false
		}
		n.paused = true
		n.schedule(clockwork.Between(w.fault, 100*time.Millisecond, 8*time.Second), n.goOn)
		return true
	}},
	{Name: "metadata late", On: func(w *world) bool { return w.menu.lag }, Do: func(w *world, n *node, _ int) bool {
		n.deafUntil = w.Now.Add(clockwork.Between(w.fault, 0, 4*time.Second))
		return true
	}},
	{Name: "stop in order", On: func(w *world) bool { return w.menu.stop }, Do: func(w *world, n *node, _ int) bool {
		if n.busy() || n.epoch < 0 {
			return false
		}
		n.stops = true
		n.schedule(clockwork.Between(w.fault, 500*time.Millisecond, 2*time.Second), func() { n.do(n.stop) })
		return true
	}},
	{Name: "reassignment", On: func(w *world) bool { return w.menu.reassign },
		Do: func(w *world, _ *node, part int) bool {
			p := w.ctl.parts[part]
			var target []int32
			for _, i := range w.fault.Perm(len(w.nodes))[:len(p.Replicas)] {
				target = append(target, int32(i+1))
			}
			return w.ctl.reassign(p, target)
		}},
	{Name: "another leader", On: func(w *world) bool { return w.menu.prefer },
		Do: func(w *world, _ *node, part int) bool {
			return w.ctl.prefer(w.ctl.parts[part], w.heir(part))
		}},
	{Name: "another leader and back", On: func(w *world) bool { return w.menu.prefer },
		Do: func(w *world, _ *node, part int) bool {
			// The old leader, or a follower, hears only of the end.
			p, d := w.ctl.parts[part], clockwork.Between(w.fault, 0, time.Second)
			old, heir := p.Leader, w.heir(part)
			if !w.ctl.prefer(p, heir) {
				return false
			}
			for _, id := range p.Replicas {
				if id == old || clockwork.Chance(w.fault, 2) && id != heir {
					w.node(id).deafUntil = w.Now.Add(d + clockwork.Between(w.fault, 0, 300*time.Millisecond))
				}
			}
			w.After(d, func() { w.ctl.prefer(p, old) })
			return true
		}},
	{Name: "records deleted", On: func(w *world) bool { return w.menu.trim },
		Do: func(w *world, n *node, part int) bool {
			r := n.replicas[part]
			if n.busy() || r.m == nil || r.m.Role() != machine.Leader {
				return false
			}
			r.deleteRecords(r.log.start + w.fault.Int64N(r.log.high-r.log.start+1))
			return true
		}},
}

// ids returns 0 for the controller, and the ids of the brokers.
func (w *world) ids() []int32 {
	ids := []int32{0}
	for _, n := range w.nodes {
		ids = append(ids, n.id)
	}
	return ids
}

// heir is a replica in sync that does not lead; NoBroker if there is none.
func (w *world) heir(part int) int32 {
	p := w.ctl.parts[part]
	if others := without(p.ISR, p.Leader); len(others) > 0 {
		return others[w.fault.IntN(len(others))]
	}
	return machine.NoBroker
}

// affordable reports whether a broker may lose records now.
func (w *world) affordable(n *node) bool {
	others := 0
	for _, o := range w.nodes {
		if o.dirty = o.dirty && !w.recovered(o); o.dirty && o != n {
			others++
		}
	}
	return others < w.minISR-1
}

// recovered reports whether a restarted broker is in sync again in all partitions.
func (w *world) recovered(n *node) bool {
	if !n.up || n.epoch < 0 || !w.ctl.active(n.id) || w.ctl.brokers[n.id].life != n.life {
		return false
	}
	return !slices.ContainsFunc(w.ctl.parts, func(p *assigned) bool { return slices.Contains(p.Replicas, n.id) && !slices.Contains(p.ISR, n.id) })
}

// back starts a broker again after a while.
func (w *world) back(n *node) {
	longest := []time.Duration{50 * time.Millisecond, 6 * time.Second}[w.fault.IntN(2)]
	w.After(clockwork.Between(w.fault, 0, longest), func() {
		if !n.up {
			n.start()
		}
	})
}

func (n *node) goOn() {
	n.paused = false
	for !n.busy() && len(n.backlog) > 0 {
		f := n.backlog[0]
		n.backlog = n.backlog[1:]
		f()
	}
}

// crash ends the process. Without power, what was not synced is gone.
func (n *node) crash(powered bool) {
	if !n.up {
		return
	}
	w := n.w
	w.Note("%d crashes, powered %t", n.id, powered)
	n.up, n.paused, n.backlog = false, false, nil
	n.dirty = !powered
	for _, r := range n.replicas {
		r.m = nil
		end := r.log.end
		if r.log.restart(powered); w.forgetful && !powered {
			r.log.truncate(r.log.batchEnd(r.log.start))
		}
		if r.log.end < end {
			w.Sometimes("a crash lost records")
		}
		w.checker.Restarted(r.key, n.id, r.log.end)
	}
}

// stop ends the process after a controlled shutdown.
func (n *node) stop() {
	w := n.w
	w.Note("%d stops", n.id)
	w.Sometimes("stopped in order")
	for _, r := range n.replicas {
		r.log.flush()
		w.checker.Synced(r.key, n.id, r.log.synced)
	}
	dirty := n.dirty
	n.crash(true)
	n.clean, n.dirty = true, dirty
	w.back(n)
}

// misfortune does one thing of the menu.
func (w *world) misfortune() {
	a := clockwork.Pick(w.fault, w, actions)
	if a == nil {
		return
	}
	n, part := w.nodes[w.fault.IntN(len(w.nodes))], w.fault.IntN(len(w.ctl.parts))
	w.Inject(a.Name, fmt.Sprintf("broker %d, partition %d", n.id, part), func() bool { return a.Do(w, n, part) })
}

// peace ends all faults.
func (w *world) peace() {
	w.Note("-- peace")
	w.faulty = false
	w.net.Faults = clockwork.PacketFaults{}
	w.run(9 * time.Second) // the longest of them
	for _, n := range w.nodes {
		if !n.up {
			n.start()
		}
	}
}
