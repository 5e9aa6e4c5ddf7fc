package fetch

import (
	"math"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/memory"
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

// AddTogether puts off all plans until done is called, so the caller must not wait for anything meanwhile. Otherwise
// the first of several new partitions may reach a long poll, and the others would wait fetch.max.wait.ms behind it.
func (d *Driver) AddTogether() (done func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.adding++
	return func() {
		d.mu.Lock()
		d.adding--
		d.mu.Unlock()
		signal(d.changed)
	}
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
	if d.closed || d.adding > 0 {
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

// The rest of this file takes the snapshots for memory.Decide, and applies its decisions. d.mu is held in all of it.

// snapshot returns the present state, without FirstFetchDue.
func (d *Driver) snapshot() memory.State {
	s := d.state()
	s.HasWork, s.Idle = d.hasWork(), d.applicationIdle()
	s.StandsIn = d.haveStandIn()
	return s
}

// hasWork reports whether a pump can continue without another fetch.
func (d *Driver) hasWork() bool {
	demand := memory.Demand(d.demand.Load())
	return demand == memory.Saturated || (demand == memory.Hungry && d.queue.firstDue() != nil)
}

// applicationIdle reports whether the application has run out of records.
func (d *Driver) applicationIdle() bool {
	return !d.busy.Load() && d.queue.firstDue() == nil && !d.allAtEnd()
}

// allAtEnd reports whether all partitions have reached the current loop's end offsets. d.mu is held.
func (d *Driver) allAtEnd() bool {
	for _, c := range d.cells {
		if !c.atEnd() {
			return false
		}
	}
	return d.ends != nil
}

// topicState returns the present state of all topics. It visits each of them.
func (d *Driver) topicState() memory.Topics {
	s := memory.Topics{Use: d.state().Use, Ahead: d.limits.Ahead, Partitions: len(d.cells)}
	for _, t := range d.topics {
		s.Add(t.all(s))
	}
	return s
}

// firstFetchIsDue returns memory.State.FirstFetchDue.
func (d *Driver) firstFetchIsDue() bool {
	s := d.topicState()
	for _, t := range d.topics {
		untouched := t.recordBytes.Load() == 0 && t.held() == 0
		if untouched && s.Serves(t.all(s)) && t.hasBacklog(d.machine) {
			return true
		}
	}
	return false
}

// ration limits what the machine's next plan may fetch. The machine keeps a limit until the next one, so the first plan
// after a shortage has to lift it.
func (d *Driver) ration() {
	s := d.snapshot()
	next := memory.Decide(s)
	if next.TakesTurns && s.Several && d.firstFetchIsDue() {
		s.FirstFetchDue = true
		next = memory.Decide(s)
	}
	isRationed, wasRationed := next.TakesTurns || next.OnlySmall, s.TookTurns || d.onlySmall
	if isRationed || wasRationed {
		d.applyRation(next)
	}
}

func (d *Driver) applyRation(next memory.Decision) {
	d.onlySmall = next.OnlySmall
	d.takesTurns.Store(next.TakesTurns)
	d.lacksRoom.Store(next.TakesTurns && next.Room < next.Turn)
	topics := d.watchTopics(next.OnlySmall || (next.TakesTurns && len(d.topics) > 1))
	mayFetch := func(tp machine.TopicPartition, unread int64) bool {
		return topics.MayFetch(next, d.cells[tp].snapshot(topics, unread))
	}

	var ration machine.Rationed
	if next.OnlySmall {
		d.endStarving(d.topics, topics)
		ration = machine.Rationed{Turn: math.MaxInt32, IsSmall: mayFetch, Strict: true}
	} else if next.TakesTurns {
		ration = machine.Rationed{Room: int(min(next.Room, math.MaxInt32)), Turn: int(next.Turn), IsSmall: mayFetch}
	}
	d.step(ration)
	if d.rationIsOver() {
		signal(d.wake)
	}
}

// recheckEvery is the longest time between two plans while a topic is held back. Nothing announces that other topics or
// other consumers hold less memory.
const recheckEvery = 250 * time.Millisecond

// watchTopics returns topicState for a plan. If that holds topics back, it notes which have kept up, and at how many
// bytes each runs out and has to wake the planner.
func (d *Driver) watchTopics(holdsBack bool) memory.Topics {
	d.holdsTopicsBack = holdsBack
	for _, t := range d.topics {
		t.keptUp = holdsBack && t.hasKeptUp(d.machine)
	}
	s := d.topicState()
	for _, t := range d.topics {
		var low int64
		if holdsBack {
			low = s.Low(t.all(s))
		}
		t.low.Store(low)
	}
	return s
}

// rationIsOver reports whether the application has run out of work since the last plan.
func (d *Driver) rationIsOver() bool { return d.TakesTurns() && !d.hasWork() }

// mayUnpark reports whether another plan would send a parked fetch.
func (d *Driver) mayUnpark() bool {
	return len(d.parked) > 0 && memory.Decide(d.snapshot()).Planned != memory.Park
}

// admit returns the fetches that may be sent now, and parks the others. Their backlogs count as resident from here on,
// until the responses take their place. Otherwise the reader could use up the room that the plan has given to them.
func (d *Driver) admit(planned []*machine.Fetch) (out []*machine.Fetch) {
	d.parked = append(d.parked, planned...)
	if len(d.parked) == 0 {
		return nil
	}
	if !d.onlySmall { // small fetches never wait
		switch memory.Decide(d.snapshot()).Planned {
		case memory.Park:
			return nil
		case memory.Replan:
			signal(d.wake)
			return nil
		}
	}

	out, d.parked = d.parked, nil
	if d.atLimit() && d.ends != nil {
		d.evictCells((*Cell).atEnd, true) // or they would all fill up while the loop waits for one
	}
	if d.atLimit() { // the application is idle, and needs only enough to continue
		shrink(int64(d.Share()), out...)
	}
	if d.onlySmall {
		shrink(d.topicState().SmallFetch(d.brokers), out...)
	}
	for _, f := range out {
		d.add(inResident, int64(f.Backlog))
	}
	return out
}

// shrink limits fetches that are not sent yet to so many bytes each.
func shrink(bytes int64, fetches ...*machine.Fetch) {
	for _, f := range fetches {
		f.MaxBytes = int32(min(int64(f.MaxBytes), bytes))
		f.Backlog = min(f.Backlog, f.MaxBytes)
	}
}
