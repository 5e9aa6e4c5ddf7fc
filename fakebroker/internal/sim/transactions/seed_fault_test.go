//go:build explore

package transactions

import (
	"math/rand/v2"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
	machine "github.com/ottla-kafka/ottla/txn/seam/explore"
)

// menu is what can go wrong in a seed.
type menu struct {
	loss    bool // single packets are lost
	late    bool // connections break, and what was sent on them arrives all the same, later
	slow    bool // packets take seconds
	lag     bool // what was appended is committed some time later
	moves   bool // the coordinator moves
	brokers bool // brokers crash
	refuse  bool // the coordinator's log takes nothing for a while
	zombies bool // there are several sessions of one id
	crash   bool // sessions die
	pause   bool // processes stand still
	cut     bool // processes lose the network, perhaps in one direction only
	last    bool // the id is at the end of its epochs
	slowISR bool // brokers respond with REQUEST_TIMED_OUT to some batches that they have appended
}

func drawMenu(r *rand.Rand) menu {
	on := func() bool { return clockwork.Chance(r, 2) }
	return menu{on(), on(), on(), on(), on(), on(), on(), on(), on(), on(), on(), clockwork.Chance(r, 4), on()}
}

// actions are the things that may happen. Each gets a live node, or nil if there is none.
var actions = []clockwork.Fault[*menu, func(*world, *node) bool]{
	{Name: "nothing", Do: func(*world, *node) bool { return true }},
	{Name: "another session", On: func(m *menu) bool { return m.zombies }, Do: func(w *world, _ *node) bool {
		if len(w.live()) >= 4 || len(w.nodes) >= 60 {
			return false
		}
		w.add()
		return true
	}},
	{Name: "crash of a session", On: func(m *menu) bool { return m.crash }, Do: func(_ *world, n *node) bool {
		if n != nil {
			n.dead = true
		}
		return n != nil
	}},
	{Name: "close of a session", On: func(m *menu) bool { return m.crash }, Do: func(_ *world, n *node) bool {
		if n != nil {
			n.do(func() { n.step(machine.Ended{}); n.dead = true })
		}
		return n != nil
	}},
	{Name: "pause", On: func(m *menu) bool { return m.pause }, Do: func(w *world, n *node) bool {
		if n == nil || n.paused {
			return false
		}
		n.paused = true
		w.After(clockwork.Between(w.fault, 100*time.Millisecond, 12*time.Second), func() {
			n.paused = false
			list := n.backlog
			n.backlog = nil
			for _, f := range list {
				n.do(f)
			}
		})
		return true
	}},
	{Name: "cut", On: func(m *menu) bool { return m.cut }, Do: func(w *world, n *node) bool {
		if n == nil {
			return false
		}
		way := w.fault.IntN(3)
		n.mute, n.deaf = way != 1, way != 0
		w.After(clockwork.Between(w.fault, 0, 10*time.Second), func() { n.mute, n.deaf = false, false })
		return true
	}},
	{Name: "connections break", Do: func(w *world, n *node) bool {
		if n == nil {
			return false
		}
		n.hangUp(0)
		return true
	}},
	{Name: "coordinator moves", On: func(m *menu) bool { return m.moves }, Do: func(w *world, _ *node) bool {
		if !w.up[3-w.coord.leader] {
			return false
		}
		w.coord.move(clockwork.Between(w.fault, 0, time.Second))
		return true
	}},
	{Name: "broker crashes", On: func(m *menu) bool { return m.brokers }, Do: func(w *world, _ *node) bool {
		id := int32(1 + w.fault.IntN(2))
		if !w.up[1] || !w.up[2] {
			return false
		}
		w.crash(id, clockwork.Between(w.fault, 0, 4*time.Second), clockwork.Chance(w.fault, 2))
		return true
	}},
	{Name: "log refuses", On: func(m *menu) bool { return m.refuse }, Do: func(w *world, _ *node) bool {
		w.coord.refusing = w.Now.Add(clockwork.Between(w.fault, 0, 2*time.Second))
		return true
	}},
}

// hangUp ends connections: to one broker, or to all.
func (n *node) hangUp(to int32) {
	for _, l := range []**lane{&n.txnLane, &n.groupLane, &n.data[1], &n.data[2]} {
		old := *l
		if calls := old.Calls(); to != 0 && (len(calls) == 0 || calls[0].To != to) {
			continue
		}
		old.mute, old.deaf = true, true
		n.w.After(n.w.net.Delay(), func() { n.w.breaks(l, old) })
	}
}

// crash takes a broker down for a while; the other one takes over the coordinator, or it comes back as it was.
func (w *world) crash(id int32, away time.Duration, takeover bool) {
	w.up[id] = false
	for _, p := range w.leaders {
		if p.broker == id {
			p.crash()
		}
	}
	if w.offsets.broker == id {
		w.offsets.life++
	}
	if w.coord.leader == id {
		w.coord.drop(true)
		if takeover {
			w.coord.leader = 3 - id
			w.coord.load(100 * time.Millisecond)
		}
	}
	for _, n := range w.nodes {
		n.hangUp(id)
	}
	w.After(away, func() {
		w.up[id] = true
		for _, p := range w.leaders {
			if p.broker == id {
				p.open()
				w.checker.moved = true
			}
		}
		if w.offsets.broker == id {
			w.offsets.open()
		}
		if w.coord.leader == id && w.coord.shard == nil {
			w.coord.load(50 * time.Millisecond)
		}
	})
}

// live are the nodes that have a session that goes on.
func (w *world) live() (out []*node) {
	for _, n := range w.nodes {
		if !n.dead && !n.over {
			out = append(out, n)
		}
	}
	return out
}

// misfortune does one thing of the menu.
func (w *world) misfortune() {
	var n *node
	target := "-"
	if live := w.live(); len(live) > 0 {
		n = live[w.fault.IntN(len(live))]
		target = n.name
	}
	a := clockwork.Pick(w.fault, &w.menu, actions)
	w.Inject(a.Name, target, func() bool { return a.Do(w, n) })
	if len(w.live()) == 0 {
		w.add()
	}
}
