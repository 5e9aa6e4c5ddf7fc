package quorum

import (
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/clockwork"
	"github.com/ottla-kafka/ottla/wire"
)

// node is a process with a replica: the driver of machine.Machine, one event at a time.
type node struct {
	w       *world
	id      int32
	dir     wire.UUID
	disk    *disk
	static  machine.Voters
	m       *machine.Machine // nil: the process does not run
	life    int
	port    uint16 // grows when it moves to another endpoint
	rate    float64
	offset  time.Duration // of its clock
	alarm   time.Time
	stepped time.Time // last
	writing bool      // a slow disk: the process waits for it
	paused  bool
	backlog []func()
	state   state
	invited bool      // an AddRaftVoter for it was sent
	next    []float64 // in scripts: the next election timeouts, 0 shortest, 1 longest
}

// scriptedTimeout replaces the random timeouts in a script. Unless the script says otherwise, a higher id waits longer.
func (n *node) scriptedTimeout(limit int64) int64 {
	share := float64(n.id) / 10
	if len(n.next) > 0 && limit > 1000 {
		share, n.next = n.next[0], n.next[1:]
	}
	return int64(share * float64(limit))
}

func (n *node) key() machine.Replica { return machine.Replica{ID: n.id, DirectoryID: n.dir} }

func (n *node) voter() machine.Voter {
	return machine.Voter{ID: n.id, DirectoryID: n.dir, MaxKRaftVersion: 1,
		Endpoints: []machine.Endpoint{{Name: "CONTROLLER", Host: "node", Port: uint16(n.id) + 100*n.port}}}
}

// clock is the node's own: it may be wrong, and slow or fast.
func (n *node) clock() time.Time {
	return clockwork.Epoch.Add(n.offset + time.Duration(float64(n.w.Now.Sub(clockwork.Epoch))*n.rate))
}

func (n *node) busy() bool { return n.m == nil || n.paused || n.writing }

// do has something happen to the process, later if it stands still.
func (n *node) do(f func()) {
	switch {
	case n.m == nil:
	case n.busy():
		n.backlog = append(n.backlog, f)
	default:
		f()
	}
}

func (n *node) goOn() {
	for !n.busy() && len(n.backlog) > 0 {
		f := n.backlog[0]
		n.backlog = n.backlog[1:]
		f()
	}
}

// start opens the node's directory.
func (n *node) start() {
	w := n.w
	if w.Now.Before(w.quiet) {
		return
	}
	o := machine.DefaultOptions()
	o.ClusterID, o.Self, o.Static, o.CampaignAtOnce = "cluster", n.voter(), n.static, n.id == 1
	o.Rand = w.roles.Int64N
	if w.calm {
		o.Rand = n.scriptedTimeout
	}
	o.FetchMaxBytes, o.SnapshotMaxBytes, o.AutoJoin = 600, 200, w.grows
	if w.dynamic {
		for _, other := range w.nodes {
			o.Bootstrap = append(o.Bootstrap, other.voter().Endpoints...)
		}
	}
	log := n.disk.history()
	log.CatchingUp = !n.disk.caughtUp && len(n.static) > 1 && n.static.Has(n.key())
	n.life++
	w.checker.Started(n.key(), n.disk.election, &log, func(from int64) []byte { return n.disk.read(from, 1<<30) })
	n.state = state{}
	if c := len(log.Checkpoints); c > 0 {
		n.restore(log.Checkpoints[c-1].ID)
	}
	w.Note("%d starts: log %d-%d", n.id, log.Start, log.End)
	n.stepped = n.clock()
	m, e := machine.New(n.stepped, o, n.disk.election, log)
	n.m = m
	n.carryOut(nil, e)
}

// restore loads a checkpoint into the state machine.
func (n *node) restore(id machine.CheckpointID) {
	_, sum, err := parseFile(n.disk.checkpoint(id).data)
	if err != nil {
		panic(err)
	}
	n.state = state{id.Offset, id.Epoch, sum}
	n.w.checker.Applied(n.key(), id.Offset, sum)
}

func (n *node) step(ev machine.Event) {
	n.stepped = n.clock()
	n.carryOut(ev, n.m.Step(n.stepped, ev))
}

// carryOut does what a step wants, in the order of Effects. A slow disk holds up the process and everything that would leave.
func (n *node) carryOut(ev machine.Event, e machine.Effects) {
	w := n.w
	for _, note := range e.Notes {
		w.Note("%d: %s", n.id, note.Text)
		if change, _, ok := strings.Cut(note.Text, " in epoch"); ok && strings.Contains(change, " -> ") {
			w.Sometimes(change)
		}
		if strings.HasPrefix(note.Text, "log truncated") {
			w.Sometimes("log truncated")
		}
		if note.Warn {
			w.Sometimes("warned")
		}
	}
	if w.late {
		w.checker.Left(n.key(), n.m, ev, &e)
		n.send(&e)
	}
	if e.Election != nil && w.faulty && w.menu.crash && clockwork.Chance(w.disk, 10) {
		w.Sometimes("crash soon after a vote or a new epoch")
		n.schedule(clockwork.Between(w.disk, 0, 20*time.Millisecond), func() {
			n.crash()
			w.After(clockwork.Between(w.disk, 0, 300*time.Millisecond), func() {
				if n.m == nil {
					n.start()
				}
			})
		})
	}
	wrote := e.Election != nil || e.Append != nil || e.Piece != nil || e.Truncate != nil
	next, err := e.Persist(n.disk)
	if err == errCrash {
		n.crash()
		w.Sometimes("crash in the middle of a step")
		return
	}
	if err != nil {
		w.Fail("node %d: %v", n.id, err)
	}
	w.checker.Stepped(n.key(), n.m, ev, &e, next)
	rest := func() {
		if !w.late {
			n.send(&e)
		}
		if w.eager {
			n.read(n.disk.end())
		} else if e.Watermark != nil {
			n.read(*e.Watermark)
		}
		if next != nil {
			if f, ok := next.(machine.Fetched); ok && f.Whole {
				n.restore(f.ID)
				w.Sometimes("checkpoint fetched")
			}
			n.step(next)
			return
		}
		n.arm()
	}
	if !wrote || !w.faulty || !w.menu.slowDisk || !clockwork.Chance(w.disk, 8) {
		rest()
		return
	}
	w.Sometimes("slow disk")
	n.writing = true
	n.schedule(clockwork.Between(w.disk, 0, 3*time.Second), func() {
		n.writing = false
		rest()
		n.goOn()
	})
}

// schedule does something to this life of the process.
func (n *node) schedule(d time.Duration, f func()) {
	life := n.life
	n.w.After(d, func() {
		if n.m != nil && n.life == life {
			f()
		}
	})
}

// arm sets the alarm for the machine's deadline.
func (n *node) arm() {
	at := n.m.Deadline()
	if at.IsZero() || at.Equal(n.alarm) {
		return
	}
	if !at.After(n.stepped) {
		n.w.Fail("node %d, %s, would wake for ever", n.id, n.m.Role())
	}
	n.alarm = at
	n.schedule(time.Duration(float64(at.Sub(n.clock()))/n.rate)+time.Microsecond, func() {
		n.do(func() {
			if n.alarm.Equal(at) {
				n.alarm = time.Time{}
				n.step(machine.Woke{})
			}
		})
	})
}

func (n *node) append(values [][]byte) {
	last, e, err := n.m.Append(n.clock(), n.m.Election().Epoch, values)
	if err != nil {
		n.w.Fail("append by leader %d: %v", n.id, err)
	}
	n.w.Sometimes("append")
	n.w.Note("%d appends offset %d", n.id, last)
	n.carryOut(nil, e)
}

// read has the state machine apply what is committed, and write a checkpoint now and then.
func (n *node) read(high int64) {
	w := n.w
	if n.state.next < n.disk.start {
		return // the checkpoint that takes its place is about to be loaded
	}
	read := false
	for i := range n.disk.log {
		b := &n.disk.log[i]
		if b.BaseOffset < n.state.next || b.end > high {
			continue
		}
		err := machine.ReadBatches(b.bytes, func(b machine.Batch) error {
			for _, v := range b.Values {
				n.state.apply(v)
			}
			return nil
		}, nil)
		if err != nil {
			w.Fail("node %d: %v", n.id, err)
		}
		n.state.next, n.state.epoch, read = b.end, b.Epoch, true
		w.checker.Applied(n.key(), b.end, n.state.sum)
	}
	if read && w.menu.checkpoints > 0 && clockwork.Chance(w.disk, w.menu.checkpoints) {
		n.checkpoint(clockwork.Chance(w.disk, 2))
	}
}

// checkpoint writes down the state machine, and perhaps drops the log that it stands for.
func (n *node) checkpoint(clean bool) {
	id := machine.CheckpointID{Offset: n.state.next, Epoch: n.state.epoch}
	if n.w.hasty {
		id = machine.CheckpointID{Offset: n.disk.end(), Epoch: n.m.Election().Epoch}
	}
	n.w.checker.Checkpointed(n.key(), id)
	n.disk.keep(id, n.m.Log().VotersBelow(id.Offset), n.state, clean)
	n.m.Kept(n.disk.start, n.disk.list())
	n.w.Sometimes("checkpoint written")
}

// crash ends the process; what was not synced may be lost.
func (n *node) crash() {
	if n.m == nil {
		return
	}
	n.w.Note("%d crashes", n.id)
	n.m, n.backlog, n.writing, n.paused, n.alarm = nil, nil, false, false, time.Time{}
	n.disk.crash()
}

// replaceDisk starts the node with an empty directory, which makes it another replica.
func (n *node) replaceDisk() {
	n.crash()
	n.dir, n.disk = n.w.directory(), newDisk(n.w)
	n.w.Note("%d has a new disk", n.id)
}
