package controller

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/config"
	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
)

// Activate starts the periodic work of an active controller: fencing brokers whose sessions end, and leader elections.
// Call it when this node leads the quorum and i has all records. Every broker gets a full session.
func (c *Controller) Activate(now time.Time, i *image.Image) {
	c.sessions.start(now, i)
	c.tasks.start(now)
}

// Resign stops the work that Activate started, and drops all broker sessions. It may be called at any time.
func (c *Controller) Resign() {
	c.sessions.stop()
	c.tasks.stop()
}

// EndSession ends the session of a broker whose process is known to have stopped. So it is fenced at once, and can
// register again.
func (c *Controller) EndSession(now time.Time, b *image.Broker) {
	if s := c.sessions.of(b); c.sessions.active && now.Before(s.until) {
		s.until = now
		c.sessions.set(b.ID, s)
	}
}

// Deadline is when Tick has something to do; zero is never. It changes with each call of another method.
func (c *Controller) Deadline() time.Time {
	return wait.Earlier(c.sessions.deadline(), c.tasks.deadline())
}

// Tick runs one piece of work that is due, if any. Call it until Deadline is after now. The result has no response.
func (c *Controller) Tick(now time.Time, v View) Result {
	if !c.sessions.active {
		return Result{}
	}
	if b := c.sessions.expired(now, v.Image); b != nil {
		return Result{Records: c.enter(v.Image, b, unfenced, fenced), MaySplit: true, Warn: true,
			Why: fmt.Sprintf("broker %d sent no heartbeat for %s (broker.session.timeout.ms) and is fenced", b.ID, c.sessions.timeout)}
	}
	return c.tasks.run(now, c.changes(v.Image))
}

// maxElections is how many records a task writes at a time. It continues a moment later, so that requests can run in
// between.
const (
	maxElections = 1000
	moment       = 10 * time.Millisecond
)

// A task is periodic work of the active controller.
type task struct {
	every time.Duration // 0: never
	next  time.Time
	why   string
	elect func(*changes)
}

type tasks []task

func newTasks(o *Options) tasks {
	all := tasks{{every: o.millis("unclean.leader.election.interval.ms"), elect: (*changes).electUncleanly,
		why: "partitions without a leader get one that may lack records (unclean.leader.election.enable)"}}
	if o.Config.Bool("auto.leader.rebalance.enable") {
		all = append(all, task{every: config.Duration(o.Config.Int("leader.imbalance.check.interval.seconds"), time.Second),
			elect: (*changes).electPreferred, why: "leaderships go back to the preferred replicas (auto.leader.rebalance.enable)"})
	}
	if o.Config.String("delegation.token.secret.key") != "" {
		all = append(all, task{every: o.millis("delegation.token.expiry.check.interval.ms"),
			elect: (*changes).sweepTokens, why: "delegation tokens have ended"})
	}
	return all
}

func (all tasks) start(now time.Time) {
	for i := range all {
		all[i].next = now.Add(all[i].every)
	}
}

func (all tasks) stop() {
	for i := range all {
		all[i].next = time.Time{}
	}
}

func (all tasks) deadline() (first time.Time) {
	for i := range all {
		first = wait.Earlier(first, all[i].next)
	}
	return first
}

// run does the first task that is due.
func (all tasks) run(now time.Time, s *changes) Result {
	for i := range all {
		t := &all[i]
		if now.Before(t.next) {
			continue
		}
		s.now = now
		t.elect(s)
		t.next = now.Add(t.every)
		if len(s.records) >= maxElections {
			t.next = now.Add(moment)
		}
		return Result{Records: s.records, MaySplit: true, Why: t.why}
	}
	return Result{}
}
