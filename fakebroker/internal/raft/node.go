package raft

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/loggers"
	"github.com/ottla-kafka/ottla/fakebroker/internal/raft/machine"
	"github.com/ottla-kafka/ottla/fakebroker/internal/vfs"
	"github.com/ottla-kafka/ottla/wire"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Node is a replica of the metadata log with its disk and its timer: the driver of machine.Machine. It is safe for
// concurrent use. Each caller takes stepLock, steps the machine and does the disk writes itself, so a single-node
// quorum never waits for another goroutine. Messages are sent after the lock is released.
type Node struct {
	o        Options
	election *machine.Election // before Start
	history  machine.History   // before Start; then the machine's

	stepLock    chan struct{} // held during a step, including its disk I/O
	m           *machine.Machine
	files       []CheckpointFile
	timer       *time.Timer
	waiting     map[uint64]func(message.Response, error) // callbacks of unfinished requests, by ticket
	ticket      uint64
	part        vfs.File       // the snapshot that is being fetched
	afterUnlock []func()       // callbacks to run after stepLock is released
	deferred    deferredWrites // writes that a startup on a full disk has deferred
	failed      error          // the disk error that stopped the node
	closed      bool
	seldom      loggers.Seldom
	stopped     chan struct{} // closed when Close need not wait for a new leader any more

	mu   sync.Mutex // guards view only
	view view
}

// view is the state that the controller reads without stepLock.
type view struct {
	leader    LeaderAndEpoch
	end, high int64
	version   int16
	voters    Voters
	failed    error

	catchingUp bool
}

// Start starts the replica. A single node is the leader when it returns.
func (n *Node) Start(now time.Time) error {
	n.stepLock <- struct{}{}
	n.deferred.allowed = n.o.Transport == nil && n.history.End > 0
	n.waiting, n.stopped = map[uint64]func(message.Response, error){}, make(chan struct{})
	if n.o.Observer != nil {
		n.o.Observer.Started(n.key(), n.election, &n.history, func(from int64) []byte {
			data, _ := n.o.Log.Read(nil, from, 1<<30)
			return data
		})
	}
	m, e := machine.New(now, n.o.machine(n.static()), n.election, n.history)
	n.m = m
	err := n.applyEffects(now, nil, e)
	n.release()
	return err
}

func (n *Node) key() machine.Replica {
	return machine.Replica{ID: n.o.Self.ID, DirectoryID: n.o.Self.DirectoryID}
}

// step passes an event to the machine and applies the effects. The caller holds stepLock.
func (n *Node) step(now time.Time, ev machine.Event) error {
	return n.applyEffects(now, ev, n.m.Step(now, ev))
}

// applyEffects applies a step's effects: first those on the disk, then the messages. A disk error stops the node,
// because it no longer knows what it has acknowledged.
func (n *Node) applyEffects(now time.Time, ev machine.Event, e machine.Effects) error {
	var full error
	for {
		if e.Truncate != nil && n.o.Observer != nil {
			n.o.Observer.Truncating(n.key(), *e.Truncate)
		}
		d := disk{n, now, nil}
		next, err := e.Persist(&d)
		if err != nil {
			n.fail(err)
			return err
		}
		if n.o.Observer != nil {
			n.o.Observer.Stepped(n.key(), n.m, ev, &e, next)
		}
		if d.full != nil {
			full = d.full
		}
		n.queueOutput(&e)
		if next == nil {
			break
		}
		ev, e = next, n.m.Step(now, next)
	}
	n.arm(now)
	return full
}

// queueOutput handles the effects that follow the disk writes. It logs notes, and queues the responses and requests.
func (n *Node) queueOutput(e *machine.Effects) {
	for _, note := range e.Notes {
		if note.Warn && n.seldom.Due(note.Text, time.Now()) {
			n.o.Logger.Warn("quorum: " + note.Text)
		} else {
			n.o.Logger.Debug("quorum: " + note.Text)
		}
	}
	if e.Watermark != nil {
		n.o.Log.SetHighWatermark(*e.Watermark)
	}
	for _, a := range e.Replies {
		done := n.waiting[a.Ticket]
		delete(n.waiting, a.Ticket)
		if err := n.fill(&a); err != nil {
			n.o.Logger.Error("metadata log cannot be read", "err", err)
			n.later(func() { done(nil, err) })
			continue
		}
		n.later(func() { done(a.Response, nil) })
	}
	for _, c := range e.Calls {
		n.later(func() { n.call(c) })
	}
	n.updateView()
}

// updateView publishes the machine's state, and queues Options.Changed if the leader or the high watermark has changed.
func (n *Node) updateView() {
	e := n.m.Election()
	v := view{LeaderAndEpoch{e.Leader, e.Epoch}, n.m.Log().End, n.m.HighWatermark(), n.m.KRaftVersion(), n.m.Voters(), nil, n.m.CatchingUp()}
	if e.Leader == n.o.Self.ID && !n.m.Leads() {
		v.leader.LeaderID = NoLeader
	}
	n.mu.Lock()
	changed := v.leader != n.view.leader || v.high != n.view.high
	n.view = v
	n.mu.Unlock()
	if changed && n.o.Changed != nil {
		n.later(n.o.Changed)
	}
	if n.m.Stopped() && !isClosed(n.stopped) {
		close(n.stopped)
	}
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// later queues f for the next release. The caller holds stepLock.
func (n *Node) later(f func()) { n.afterUnlock = append(n.afterUnlock, f) }

// release releases stepLock, and then runs the queued callbacks.
func (n *Node) release() {
	list := n.afterUnlock
	n.afterUnlock = nil
	<-n.stepLock
	for _, f := range list {
		f()
	}
}

// arm sets the timer for the machine's deadline. A single node has none.
func (n *Node) arm(now time.Time) {
	at := n.m.Deadline()
	switch {
	case at.IsZero() || n.closed:
		if n.timer != nil {
			n.timer.Stop()
		}
	case n.timer == nil:
		n.timer = time.AfterFunc(at.Sub(now), n.wake) // until Close
	default:
		n.timer.Reset(at.Sub(now))
	}
}

func (n *Node) wake() { n.event(machine.Woke{}) }

// event steps the machine for a timer or a response.
func (n *Node) event(ev machine.Event) {
	n.stepLock <- struct{}{}
	if !n.closed && n.failed == nil {
		_ = n.step(time.Now(), ev) // fail has recorded the error
	}
	n.release()
}

// call sends a request; its outcome is an event.
func (n *Node) call(c machine.Call) {
	if n.o.Transport == nil {
		return
	}
	n.o.Transport.Send(c.To, c.Request, c.Timeout, func(resp message.Response, err error) {
		if err != nil {
			n.event(machine.Failed{Call: c.ID, Unsupported: errors.Is(err, wire.ErrUnsupportedVersion)})
			return
		}
		n.event(machine.Responded{Call: c.ID, Response: resp})
	})
}

// Handle handles a request of the quorum: Vote, BeginQuorumEpoch, EndQuorumEpoch, Fetch and FetchSnapshot of the
// metadata log, DescribeQuorum, AddRaftVoter, RemoveRaftVoter or UpdateRaftVoter. done is called once, now or later,
// and must not block. It gets an error if the node has stopped.
func (n *Node) Handle(req message.Request, done func(message.Response, error)) {
	n.stepLock <- struct{}{}
	switch {
	case n.closed:
		n.later(func() { done(nil, ErrClosed) })
	case n.failed != nil:
		err := n.failed
		n.later(func() { done(nil, err) })
	default:
		n.ticket++
		n.waiting[n.ticket] = done
		_ = n.step(time.Now(), machine.Requested{Ticket: n.ticket, Request: req})
	}
	n.release()
}

// fail stops the node after a disk error.
func (n *Node) fail(err error) {
	n.failed = fmt.Errorf("raft: the metadata log failed, restart the node: %w", err)
	n.o.Logger.Error("metadata log failed", "dir", n.o.Dir, "err", err)
	n.end(n.failed)
	n.mu.Lock()
	n.view.failed = err
	n.mu.Unlock()
	if n.o.Changed != nil {
		n.later(n.o.Changed)
	}
}

// end fails all unfinished requests with err.
func (n *Node) end(err error) {
	if n.timer != nil {
		n.timer.Stop()
	}
	for _, ticket := range slices.Sorted(maps.Keys(n.waiting)) {
		done := n.waiting[ticket]
		n.later(func() { done(nil, err) })
	}
	clear(n.waiting)
	n.mu.Lock()
	n.view.leader.LeaderID = NoLeader
	n.mu.Unlock()
}

// Leader returns the current leader. It names this node only once its high watermark covers everything committed before
// its epoch. A state machine that has read that far may write.
func (n *Node) Leader() LeaderAndEpoch { return n.currentView().leader }

// EndOffset is the offset that the next record gets.
func (n *Node) EndOffset() int64 { return n.currentView().end }

// HighWatermark is the first offset that is not committed yet.
func (n *Node) HighWatermark() int64 { return n.currentView().high }

// KRaftVersion is 1 if the voters are stored in the log, and 0 for a static quorum.
func (n *Node) KRaftVersion() int16 { return n.currentView().version }

// Voters returns the current voters, with their endpoints.
func (n *Node) Voters() Voters { return n.currentView().voters }

// Err returns the disk error that has stopped this node, or nil.
func (n *Node) Err() error { return n.currentView().failed }

func (n *Node) currentView() view {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.view
}
