package fetch

import (
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// GatherFor returns how long changes of single partitions wait for more of them, before work that visits all of
// them, such as a plan. That work after each Add, Seek or Resume would make changing them one by one quadratic.
func GatherFor(partitions int) time.Duration {
	const many, each = 256, time.Microsecond
	if partitions < many {
		return 0
	}
	return time.Duration(partitions) * each
}

// run is the driver's goroutine. It plans after each change and at each deadline, and carries out the effects,
// including the calls of Options.Notice.
func (d *Driver) run() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		due, partitions := d.plan()
		rested := time.Now().Add(GatherFor(partitions))
		if !d.await(timer, due, rested) {
			return
		}
	}
}

// plan steps the machine and carries out all queued effects. It returns the next deadline and the partition count.
func (d *Driver) plan() (due time.Time, partitions int) {
	d.mu.Lock()
	if d.closed {
		d.mu.Unlock()
		return due, 0
	}
	d.todo.Wake = false
	d.resumeEvicted()
	d.ration()
	d.step(machine.Woke{})
	todo := d.todo
	d.todo = machine.Effects{Wake: todo.Wake}
	todo.Fetches = d.admit(todo.Fetches)
	due, partitions = d.machine.Deadline(), len(d.cells)
	if d.holdsTopicsBack {
		due = earlier(due, time.Now().Add(recheckEvery))
	}
	brokers, small := d.toConnect, d.onlySmall
	d.toConnect = nil
	ready := !d.queue.empty()
	d.mu.Unlock()
	if ready {
		signal(d.ready)
	}
	for _, id := range brokers {
		d.connect(id)
	}
	d.carryOut(&todo, small)
	d.awaitRoom()
	return due, partitions
}

// earlier returns the earlier of a deadline, of which zero means never, and a time.
func earlier(due, t time.Time) time.Time {
	if due.IsZero() || t.Before(due) {
		return t
	}
	return due
}

// await waits for a reason to plan. A signal on d.changed counts from rested on. It returns false after Close.
func (d *Driver) await(timer *time.Timer, due, rested time.Time) bool {
	wait := time.Hour
	if !due.IsZero() {
		wait = max(time.Until(due), 0)
	}
	timer.Reset(wait)
	changed := d.changed
	for {
		select {
		case <-d.ctx.Done():
			return false
		case <-d.wake:
			return true
		case <-timer.C:
			return true
		case <-changed:
		}
		rest := time.Until(rested)
		if rest <= 0 {
			return true
		}
		changed = nil
		if due.IsZero() || rested.Before(due) {
			timer.Reset(rest)
		}
	}
}
