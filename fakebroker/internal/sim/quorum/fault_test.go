package quorum

import (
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

// action is one thing that may happen to a node. It returns false when it cannot at present.
type action struct {
	name    string
	enabled func(w *world) bool
	do      func(w *world, n *node) bool
}

var actions = []action{
	{"crash", func(w *world) bool { return w.menu.crash }, func(w *world, n *node) bool {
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
	{"cut", func(w *world) bool { return w.menu.cut }, func(w *world, n *node) bool {
		w.isolate(n, w.fault.IntN(3), clockwork.Between(w.fault, 0, 8*time.Second))
		return true
	}},
	{"split", func(w *world) bool { return w.menu.cut }, func(w *world, _ *node) bool {
		var side []*node
		for _, n := range w.nodes {
			if clockwork.Chance(w.fault, 2) {
				side = append(side, n)
			}
		}
		w.split(side, clockwork.Between(w.fault, 0, 10*time.Second))
		return true
	}},
	{"pause", func(w *world) bool { return w.menu.pause }, func(w *world, n *node) bool {
		if n.busy() {
			return false
		}
		n.pause(clockwork.Between(w.fault, 100*time.Millisecond, 8*time.Second))
		return true
	}},
	{"disk full", func(w *world) bool { return w.menu.full }, func(w *world, n *node) bool {
		n.disk.full = true
		w.After(clockwork.Between(w.fault, 0, 5*time.Second), func() { n.disk.full = false })
		return true
	}},
	{"clock jumps", func(w *world) bool { return w.menu.clocks }, func(w *world, n *node) bool {
		if n.m != nil { // timers go by the monotonic clock: it changes with the process
			return false
		}
		n.offset = clockwork.Between(w.fault, -10*time.Minute, 10*time.Minute)
		return true
	}},
	{"new disk", func(w *world) bool { return w.menu.replace && w.dynamic }, func(w *world, n *node) bool {
		// A lost disk is a lost voter, and with few voters a lost majority. So the node must be no voter, for good: no
		// request to add it is pending, and its removal is committed.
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
	{"move", func(w *world) bool { return w.menu.move && w.dynamic }, func(w *world, n *node) bool {
		if n.m == nil {
			return false
		}
		n.crash()
		n.port++
		w.back(n)
		return true
	}},
	{"leave office", func(w *world) bool { return w.menu.leave }, func(w *world, _ *node) bool {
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

// isolate cuts a node off: nothing leaves, nothing arrives, or both.
func (w *world) isolate(n *node, how int, d time.Duration) {
	for _, o := range w.nodes {
		if how != 0 {
			w.cutOff(n, o, d)
		}
		if how != 1 {
			w.cutOff(o, n, d)
		}
	}
}

func (w *world) cutOff(from, to *node, d time.Duration) {
	link := [2]int32{from.id, to.id}
	w.cuts[link] = true
	w.After(d, func() { delete(w.cuts, link) })
}

// split separates some nodes from the others.
func (w *world) split(side []*node, d time.Duration) {
	in := map[*node]bool{}
	for _, n := range side {
		in[n] = true
	}
	for _, a := range w.nodes {
		for _, b := range w.nodes {
			if in[a] != in[b] {
				w.cutOff(a, b, d)
			}
		}
	}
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
	body, err := req.AppendTo(nil, version)
	if err != nil {
		w.fail("%s does not encode: %v", req.Key(), err)
	}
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
	var open []action
	for _, a := range actions {
		if a.enabled(w) {
			open = append(open, a)
		}
	}
	if len(open) == 0 {
		return
	}
	a, n := open[w.fault.IntN(len(open))], w.nodes[w.fault.IntN(len(w.nodes))]
	w.Note("-- %s (%d)", a.name, n.id)
	if a.do(w, n) {
		w.Sometimes("fault: " + a.name)
	}
}

// peace ends all faults.
func (w *world) peace() {
	w.Note("-- peace")
	w.faulty = false
	w.menu = menu{checkpoints: w.menu.checkpoints}
	w.run(11 * time.Second) // the longest of them
	for _, n := range w.nodes {
		n.disk.fuse, n.disk.full = 0, false
		if n.m == nil {
			n.start()
		}
	}
}
