package quorum

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// menu is what can go wrong in a seed.
type menu struct {
	crash, cut, pause            bool
	loss, twice, slowNet         bool
	slowDisk, full, clocks       bool
	checkpoints                  int // one in so many
	replace, change, move, leave bool
}

func drawMenu(r *rand.Rand) menu {
	on := func() bool { return clockwork.Chance(r, 2) }
	return menu{crash: on(), cut: on(), pause: on(), loss: on(), twice: on(), slowNet: on(), slowDisk: on(), full: on(), clocks: on(),
		checkpoints: []int{0, 5, 40}[r.IntN(3)], replace: on(), change: on(), move: on(), leave: on()}
}

// actions are the things that may happen. Each gets a random node.
var actions = []clockwork.Fault[*world, func(*world, *node) bool]{
	{Name: "crash", On: func(w *world) bool { return w.menu.crash }, Do: func(w *world, n *node) bool {
		if n.m == nil {
			return false
		}
		if clockwork.Chance(w.fault, 2) {
			n.disk.fuse = 1 + w.fault.IntN(5)
		} else {
			n.crash()
		}
		w.back(n)
		return true
	}},
	{Name: "cut", On: func(w *world) bool { return w.menu.cut }, Do: func(w *world, n *node) bool {
		w.net.Isolate(w.fault, n.id, w.ids(), 8*time.Second)
		return true
	}},
	{Name: "split", On: func(w *world) bool { return w.menu.cut }, Do: func(w *world, _ *node) bool {
		side := clockwork.Sides(w.fault, w.ids())
		w.net.Split(w.ids(), side, clockwork.Between(w.fault, 0, 10*time.Second))
		return true
	}},
	{Name: "pause", On: func(w *world) bool { return w.menu.pause }, Do: func(w *world, n *node) bool {
		if n.busy() {
			return false
		}
		n.pause(clockwork.Between(w.fault, 100*time.Millisecond, 8*time.Second))
		return true
	}},
	{Name: "disk full", On: func(w *world) bool { return w.menu.full }, Do: func(w *world, n *node) bool {
		n.disk.full = true
		w.After(clockwork.Between(w.fault, 0, 5*time.Second), func() { n.disk.full = false })
		return true
	}},
	{Name: "clock jumps", On: func(w *world) bool { return w.menu.clocks }, Do: func(w *world, n *node) bool {
		if n.m != nil { // timers go by the monotonic clock: it changes with the process
			return false
		}
		n.offset = clockwork.Between(w.fault, -10*time.Minute, 10*time.Minute)
		return true
	}},
	{Name: "new disk", On: func(w *world) bool { return w.menu.replace && w.dynamic },
		Do: func(w *world, n *node) bool {
			// A lost disk is a lost voter, and with few voters a lost majority. So the node must be no voter, for good:
			// no request to add it is pending, and its removal is committed.
			l := w.leader()
			if l == nil || l.m.Voters().Has(n.key()) || n.m == nil || n.invited {
				return false
			}
			if sets := l.m.Log().Voters; sets[len(sets)-1].Offset >= l.m.HighWatermark() {
				return false
			}
			n.replaceDisk()
			w.back(n)
			return true
		}},
	{Name: "move", On: func(w *world) bool { return w.menu.move && w.dynamic }, Do: func(w *world, n *node) bool {
		if n.m == nil {
			return false
		}
		n.crash()
		n.port++
		w.back(n)
		return true
	}},
	{Name: "leave office", On: func(w *world) bool { return w.menu.leave }, Do: func(w *world, _ *node) bool {
		l := w.leader()
		if l == nil || l.busy() {
			return false
		}
		l.step(machine.Resign{Epoch: l.m.Election().Epoch})
		return true
	}},
}

// back starts a node again after a while.
func (w *world) back(n *node) {
	w.After(clockwork.Between(w.fault, 0, 6*time.Second), func() {
		n.disk.fuse = 0
		if n.m == nil {
			n.start()
		}
	})
}

func (n *node) pause(d time.Duration) {
	n.paused = true
	n.schedule(d, func() {
		n.paused = false
		n.goOn()
	})
}

// order sends a request of an administrator to a leader: any that takes itself for one.
func (w *world) order(req message.Request, done func(message.Response)) bool {
	var leaders []*node
	for _, n := range w.nodes {
		if n.m != nil && n.m.Role() == machine.Leader {
			leaders = append(leaders, n)
		}
	}
	if len(leaders) == 0 {
		return false
	}
	l := leaders[w.fault.IntN(len(leaders))]
	_, version, _ := wire.Versions(req.Key())
	body := w.Encode(req.Key(), version, req.AppendTo)
	l.receive(req.Key(), version, body, func(a response) {
		if a.err {
			return
		}
		done(a.resp)
	})
	return true
}

func (w *world) responded(what string, n *node, code int16, text *string) {
	w.Sometimes(what + ": " + errcode.Code(code).Name())
	if text == nil {
		text = new("")
	}
	w.Note("%s %d: %s %s", what, n.id, errcode.Code(code).Name(), *text)
}

func (w *world) addVoter(n *node) bool {
	n.invited = true
	req := message.NewAddRaftVoterRequest()
	req.ClusterId = nil
	req.VoterId, req.VoterDirectoryId, req.AckWhenCommitted = n.id, n.dir, clockwork.Chance(w.fault, 2)
	for _, e := range n.voter().Endpoints {
		req.Listeners = append(req.Listeners, message.AddRaftVoterRequestListener{Name: e.Name, Host: e.Host, Port: e.Port})
	}
	return w.order(req, func(resp message.Response) {
		r := resp.(*message.AddRaftVoterResponse)
		w.responded("add voter", n, r.ErrorCode, r.ErrorMessage)
	})
}

func (w *world) removeVoter(n *node) bool {
	if l := w.leader(); l != nil && len(l.m.Voters()) < 3 {
		return false
	}
	req := message.NewRemoveRaftVoterRequest()
	req.ClusterId = nil
	req.VoterId, req.VoterDirectoryId = n.id, n.dir
	return w.order(req, func(resp message.Response) {
		r := resp.(*message.RemoveRaftVoterResponse)
		w.responded("remove voter", n, r.ErrorCode, r.ErrorMessage)
	})
}

// reform changes the voters now and then.
func (w *world) reform() {
	w.After(clockwork.Between(w.fault, 0, 2*time.Second), func() {
		if w.menu.change {
			n, l := w.nodes[w.fault.IntN(len(w.nodes))], w.leader()
			if l != nil && l.m.Voters().Has(n.key()) || l == nil && clockwork.Chance(w.fault, 2) {
				w.removeVoter(n)
			} else {
				w.addVoter(n)
			}
		}
		w.reform()
	})
}

// misfortune does one thing of the menu.
func (w *world) misfortune() {
	a := clockwork.Pick(w.fault, w, actions)
	if a == nil {
		return
	}
	n := w.nodes[w.fault.IntN(len(w.nodes))]
	w.Inject(a.Name, fmt.Sprint(n.id), func() bool { return a.Do(w, n) })
}

// peace ends all faults.
func (w *world) peace() {
	w.Note("-- peace")
	w.faulty = false
	w.net.Faults = clockwork.PacketFaults{}
	w.menu = menu{checkpoints: w.menu.checkpoints}
	w.run(11 * time.Second) // the longest of them
	for _, n := range w.nodes {
		n.disk.fuse, n.disk.full = 0, false
		if n.m == nil {
			n.start()
		}
	}
}
