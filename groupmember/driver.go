package groupmember

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/groupmember/internal/machine"
)

// step passes an event to the machine. Contexts of revoked or lost partitions end before it returns. Other goroutines
// send the requests and call the Listener.
func (m *Member) step(ev machine.Event) {
	m.mu.Lock()
	if m.ended {
		m.mu.Unlock()
		return
	}
	eff := m.machine.Step(time.Now(), ev)
	m.apply(&eff)
	m.place.update(ev, m.machine.State())
	m.todo = append(m.todo, eff)
	stop := m.stop
	ended := m.ended
	m.mu.Unlock()
	signal(m.wake)
	if ended && stop != nil {
		stop()
	}
}

// apply applies the effects that must take place under the lock, in the order of machine.Effects. m.mu is held.
func (m *Member) apply(eff *machine.Effects) {
	for _, l := range eff.Lost {
		m.loss.Store(true)
		m.loss = new(atomic.Bool)
		m.lost(l)
		m.notifyListener(func(to RebalanceListener) { to.Lost(l.Parts, l.Cause) })
	}
	if rev := eff.Revoke; rev != nil {
		cause := error(ErrRevoked)
		if m.machine.State() == machine.Leaving {
			cause = ErrClosed
		}
		r := m.revoking(rev, cause)
		done := sync.OnceFunc(func() { m.countDown(r) })
		if m.cfg.Listener == nil {
			m.callbacks.Post(done)
		} else {
			m.notifyListener(func(to RebalanceListener) { to.Revoked(rev.Parts, done) })
		}
	}
	if a := eff.Assigned; a != nil {
		m.addClaims(a.Added)
		m.rounds++
		given := Assignment{Generation: m.generationOf(a.Generation), Added: a.Added, All: a.All}
		m.notifyListener(func(to RebalanceListener) { to.Assigned(given) })
		if m.rounds == 1 {
			m.callbacks.Post(m.introduce)
		}
	}
	if eff.Rebalanced > 0 {
		seam.MeterOf(m.cl).Rebalanced(eff.Rebalanced)
	}
	if eff.Ended {
		m.finish(eff.Err)
	}
	partitionsChanged := eff.Assigned != nil || len(eff.Lost) > 0
	if partitionsChanged || eff.Ended || len(eff.Transitions) > 0 {
		m.changed.Notify()
	}
}

// introduce lets Await return. It runs after the Listener has returned from the first assignment.
func (m *Member) introduce() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.introduced = true
	m.changed.Notify()
}

// notifyListener queues a call of the Listener, if there is one.
func (m *Member) notifyListener(f func(RebalanceListener)) {
	if to := m.cfg.Listener; to != nil {
		m.callbacks.Post(func() { f(to) })
	}
}

// finish ends the member. m.mu is held.
func (m *Member) finish(err error) {
	err = publicError(err)
	m.ended = true
	m.cancel(cmp.Or(err, ErrClosed))
	if m.cfg.OnEnd != nil {
		m.callbacks.Post(func() { m.cfg.OnEnd(err) })
	}
	m.callbacks.Close()
	m.commits.Close()
}

// run is the member's main goroutine. It carries out the machine's effects in order, and wakes the machine at its
// deadlines.
func (m *Member) run() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		m.mu.Lock()
		todo := m.todo
		due := m.machine.Deadline()
		ended := m.ended
		detach := m.detach
		m.todo = nil
		m.mu.Unlock()
		for i := range todo {
			m.carryOut(&todo[i])
		}
		if ended {
			m.unlist()
			m.untrack()
			if m.freeConnClass != nil {
				m.freeConnClass()
			}
			detach()
			return
		}
		if len(todo) > 0 {
			continue // responses may have arrived already
		}
		left := time.Hour
		if !due.IsZero() {
			left = time.Until(due)
		}
		if left <= 0 {
			m.step(machine.Woke{})
			continue
		}
		timer.Reset(left)
		select {
		case <-m.wake:
		case <-timer.C:
			m.step(machine.Woke{})
		}
	}
}

// carryOut executes the effects that need no lock: logging, metadata and requests.
func (m *Member) carryOut(eff *machine.Effects) {
	for _, t := range eff.Transitions {
		m.note(t)
	}
	m.report(eff)
	if eff.Track != nil {
		m.track(eff.Track)
	}
	if len(eff.FindNames) > 0 {
		m.findNames(eff.FindNames)
	}
	if eff.FindCoordinator {
		m.group.Go(m.findCoordinator) // ends with the member
	}
	if eff.RemoveFormer {
		m.group.Go(m.removeFormer) // ends with the member
	}
	for _, req := range eff.Send {
		m.issue(req)
	}
	m.mu.Lock()
	look := m.pattern != nil && !m.looking && !m.ended && m.machine.Generation().Protocol == machine.Classic
	m.looking = m.looking || look
	m.mu.Unlock()
	if look {
		m.group.Go(m.discover) // ends with the member
	}
}

// note reports a state transition to observers.
func (m *Member) note(t machine.Transition) {
	text := fmt.Sprintf("%s -> %s: %s (group %q, member %q, generation %d, %s)", t.From, t.To, t.Reason, m.cfg.GroupID, t.Generation.MemberID,
		t.Generation.ID, t.Generation.Protocol)
	seam.Note(m.cl, client.NoteEvent{Role: "groupmember", Kind: "member-state", Partition: -1, Text: text})
}

// issue sends one request. Its response or error comes back to the machine as an event.
func (m *Member) issue(req *machine.Request) {
	purpose := seam.Group
	if req.Held {
		purpose = m.joinConnClass()
	}
	seam.Issue(m.cl, req.Broker, purpose, &seam.Call{
		Key: req.Body.Key(), MinVersion: req.MinVersion, Timeout: req.Timeout, Append: req.Append,
		CoordinatorKey: m.cfg.GroupID,
		Done: func(r seam.Reply) {
			if req.Held {
				m.held.Add(-1)
			}
			m.onResponse(req, r)
		},
	})
}

// joinConnClass returns the member's dedicated connection for JoinGroup and SyncGroup. It opens a new one if an
// abandoned request still blocks the old one.
func (m *Member) joinConnClass() seam.Purpose {
	if m.freeConnClass != nil && m.held.Load() > 0 {
		m.freeConnClass()
		m.freeConnClass = nil
	}
	if m.freeConnClass == nil {
		m.connClass, m.freeConnClass = seam.Lane(m.cl, seam.Group)
	}
	m.held.Add(1)
	return m.connClass
}

// onResponse decodes a response and passes it to the machine. It runs on the connection's goroutine.
func (m *Member) onResponse(req *machine.Request, r seam.Reply) {
	if r.Err != nil {
		m.step(machine.Failed{Request: req, Err: r.Err, Final: seam.Final(r.Err), Unsupported: errors.Is(r.Err, client.ErrUnsupportedVersion)})
		return
	}
	resp, err := seam.Answer(req.Body, r)
	if err != nil {
		m.step(machine.Failed{Request: req, Err: err})
		return
	}
	m.step(machine.Answered{Request: req, Response: resp})
}

// findCoordinator looks up the group coordinator, and passes the result to the machine. It gives up when the member
// ends.
func (m *Member) findCoordinator() {
	broker, err := seam.FindCoordinator(m.ctx, m.cl, client.GroupCoordinator, m.cfg.GroupID)
	if err != nil {
		m.step(machine.CoordinatorFailed{Err: err, Final: seam.Final(err) && m.ctx.Err() == nil})
		return
	}
	m.step(machine.CoordinatorFound{Broker: broker})
}

// serve makes the calls of an inbox until it is closed.
func serve(inbox *wait.Inbox) {
	for inbox.Drain() {
		idle, cancel := inbox.Waiting(context.Background())
		<-idle.Done()
		cancel()
	}
}

// signal sends on a channel of capacity 1 without blocking.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
