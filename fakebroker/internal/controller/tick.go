package controller

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/image"
)

// Activate begins the work of an active controller: brokers whose sessions end are fenced, leaderships go back to where they belong. Call
// it when this node has become the leader of the quorum and i holds all records there are. Every broker gets a full session.
func (c *Controller) Activate(now time.Time, i *image.Image) {
	c.sessions.start(now, i)
	c.tasks.start(now)
}

// Resign ends what Activate has begun, and forgets what is known of brokers. It may be called at any time.
func (c *Controller) Resign() {
	c.sessions.stop()
	c.tasks.stop()
}

// EndSession says that a broker's process is known to have ended. So it is replaced at once, and can come back.
func (c *Controller) EndSession(now time.Time, b *image.Broker) {
	if s := c.sessions.of(b); c.sessions.active && now.Before(s.until) {
		s.until = now
		c.sessions.set(b.ID, s)
	}
}

// Deadline is when Tick has something to do; zero is never. It changes with each call of another method.
func (c *Controller) Deadline() time.Time { return earlier(c.sessions.deadline(), c.tasks.deadline()) }

func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}

// Tick does one thing whose time has come, if any; call it again until Deadline is after now. The result has no response.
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

// maxElections is how many leaders a task changes at a time. When there are more it goes on a moment later, so that requests come in between.
const (
	maxElections = 1000
	moment       = 10 * time.Millisecond
)

// A task is done again and again while a controller is active.
type task struct {
	every time.Duration // 0: never
	next  time.Time
	why   string
	elect func(*changes)
}

type tasks []task

func newTasks(o *Options) tasks {
	all := tasks{{every: o.millis("unclean.leader.election.interval.ms"), elect: (*changes).electAnybody,
		why: "partitions without a leader get one that may lack records (unclean.leader.election.enable)"}}
	if o.Config.Bool("auto.leader.rebalance.enable") {
		all = append(all, task{every: time.Duration(o.Config.Int("leader.imbalance.check.interval.seconds")) * time.Second,
			elect: (*changes).electPreferred, why: "leaderships go back to the preferred replicas (auto.leader.rebalance.enable)"})
	}
	if o.Config.String("delegation.token.secret.key") != "" {
		all = append(all, task{every: o.millis("delegation.token.expiry.check.interval.ms"), elect: (*changes).sweepTokens, why: "delegation tokens have ended"})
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
		first = earlier(first, all[i].next)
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
