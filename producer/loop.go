package producer

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/producer/internal/machine"
)

// loop drives the state machine. Other goroutines put work into its inbox.
//
// At most one goroutine runs the loop at a time, so the machine needs no lock. Any goroutine may take over an idle
// loop: the producer's own (for Submit and timers), a caller of Send, a connection's reader with a response, or a
// compressor. This saves Send a goroutine switch in each direction. Code that runs in the loop never blocks.
type loop struct {
	p *Producer
	m *machine.Machine // only for the goroutine that runs the loop

	mu      sync.Mutex
	running bool
	inbox
	deadline time.Time
	asleep   time.Time // when the producer's goroutine will wake up by itself

	begun atomic.Pointer[machine.Event] // a transaction that has begun, until the machine is told

	flushing, needsMemory demand

	returning atomic.Int32 // calls of Send that have their results and have not run since
	holding   atomic.Bool  // awaitingSeal is not empty

	wake chan struct{} // wakes the producer's goroutine; capacity 1
	stop chan struct{} // closed by Close

	// Only for the goroutine that runs the loop.
	doing        inbox
	events       []machine.Event
	gathered     []*machine.Batch
	extra        []machine.Event    // from effects, for the next step
	inFlight     requests           // issued and without a response
	cancelled    []*machine.Request // cancelled requests, to be recycled after the step
	implicit     bool               // leaders add partitions to the open transaction (KIP-890)
	response     response
	links        map[int32]*link // by broker
	awaitingSeal []*part         // partitions that the machine wants sealed; see holdSeals and keepsFilling
	holdUntil    time.Time
	aborted      error // see abort
}

// inbox is the work of one iteration of the loop.
type inbox struct {
	controls   []func()
	changed    []*part // partitions with a newly opened or sealed batch
	replies    []*request
	compressed []*batch // batches whose compression has finished
	sample     bool     // the waits are asked for; any number of callers share one sample
}

func newLoop(p *Producer, m *machine.Machine) *loop {
	return &loop{
		p: p, m: m, wake: make(chan struct{}, 1), stop: make(chan struct{}), deadline: farAway, asleep: farAway,
		links: map[int32]*link{},
	}
}

// link is what the producer knows of the way to one broker.
type link struct {
	near  atomic.Bool // a response has shown a short round trip
	used  bool        // a record was meant for the broker; only for the loop
	stall stall
}

func (l *loop) linkTo(broker int32) *link {
	if l.links[broker] == nil {
		l.links[broker] = new(link)
	}
	return l.links[broker]
}

var farAway = time.Unix(1<<40, 0)

// main is the producer's goroutine; Close ends it.
func (l *loop) main() {
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	for {
		l.run(true)
		l.mu.Lock()
		d := l.deadline
		l.asleep = d
		idle := l.empty() || l.running
		l.mu.Unlock()
		if !idle {
			continue
		}
		if machine.Never(d) {
			timer.Stop()
		} else {
			timer.Reset(time.Until(d))
		}
		select {
		case <-timer.C:
		case <-l.wake:
		case <-l.stop:
			return
		}
	}
}

// runInline runs the loop on the caller's goroutine, unless it is already running.
func (l *loop) runInline() { l.run(false) }

// maxInlineIterations limits how many iterations runInline does before it leaves the rest to the producer's goroutine.
const maxInlineIterations = 32

// run processes the inbox until it is empty. It returns at once if another goroutine is doing so. Otherwise it
// makes at least one iteration, because a deadline may have passed. own is true on the producer's goroutine.
func (l *loop) run(own bool) {
	l.mu.Lock()
	if l.running {
		l.mu.Unlock()
		return
	}
	l.running = true
	l.mu.Unlock()

	for n := 0; ; n++ {
		l.mu.Lock()
		if (n > 0 && l.empty()) || (!own && n == maxInlineIterations) {
			l.running = false
			again := !l.empty()
			l.deadline = l.m.Deadline()
			if len(l.awaitingSeal) > 0 && !l.keepsFilling() && l.holdUntil.Before(l.deadline) {
				l.deadline = l.holdUntil
			}
			if !own && (again || l.deadline.Before(l.asleep)) {
				l.signal()
			}
			l.mu.Unlock()
			return
		}

		done := l.doing
		l.doing = l.inbox
		l.inbox = inbox{done.controls[:0], done.changed[:0], done.replies[:0], done.compressed[:0], false}
		l.mu.Unlock()
		l.processInbox()
	}
}

func (l *loop) empty() bool {
	return len(l.controls)+len(l.changed)+len(l.replies)+len(l.compressed) == 0 && !l.sample
}

// processInbox handles l.doing. Control functions run first, because they introduce new partitions to the machine.
func (l *loop) processInbox() {
	l.events = l.events[:0]
	l.report(&l.flushing, machine.Hurried, machine.Relaxed)
	l.report(&l.needsMemory, machine.Pressed, machine.Eased)

	for i, f := range l.doing.controls {
		f()
		l.doing.controls[i] = nil
		if len(l.events) > 0 { // the next function reads the machine, which must know what this one has done
			l.stepNow()
		}
	}
	if l.doing.sample {
		l.p.sampleWaits()
	}

	for i, pt := range l.doing.changed {
		e := l.gather(pt, false, &l.events)
		if n := len(e.Batches); n > 0 {
			pt.queued.Store(int32(pt.m.Queued() + n))
			pt.blocked.CompareAndSwap(0, e.Batches[0].Created.UnixNano())
		}
		l.noteUse(pt.topic, e)
		if pt.leader >= 0 && !pt.link.Load().used {
			pt.link.Load().used = true
			seam.Connect(l.p.cl, pt.leader, seam.Produce) // while the records wait for a producer id or for linger.ms
		}
		l.doing.changed[i] = nil
	}
	l.doing.changed = l.doing.changed[:0]
	for _, b := range l.doing.compressed {
		b.m.Size = b.size()
		l.events = append(l.events, machine.Event{Kind: machine.Prepared, Batch: &b.m})
	}

	// Skip requests that were revoked after they failed unwritten. The machine already knows that they ended, and may
	// have reused r.m.
	l.doing.replies = slices.DeleteFunc(l.doing.replies, func(r *request) bool { return r.written.Load() == revoked })
	for _, r := range l.doing.replies {
		l.inFlight.remove(r)
		r.decode(&l.response)
		r.noteAttempts()
		l.applyWindow(r)
		l.events = append(l.events, machine.Event{Kind: machine.Replied, Request: r.m})
	}

	l.step()
	for i, r := range l.doing.replies {
		l.m.Recycle(r.m)
		l.doing.replies[i] = nil
	}
	clear(l.doing.compressed)
	l.recycle()
}

// applyWindow passes on what the connection has measured. l.response has the response of r, if there is one.
func (l *loop) applyWindow(r *request) {
	w := r.reply.Window
	if w == (seam.Window{}) {
		return
	}
	if l.p.cfg.concurrentBrokers {
		return // there is no window, and even a near broker responds so late that it needs the largest batches
	}
	r.m.Window = w.Size(2 * l.p.requestSize) // one for the broker to work on, and one on its way
	if l.response.msg.ThrottleTimeMs > 0 {   // the response was quick, but the next request has to wait
		r.m.Window = min(r.m.Window, l.p.requestSize)
	}
	l.linkTo(r.m.Broker).near.Store(!w.Distant())
}

// gather appends a partition's Gathered event to events and returns it. The records may belong to a transaction that
// began during this iteration, so a pending Begun event goes first.
func (l *loop) gather(pt *part, seal bool, events *[]machine.Event) *machine.Event {
	e := pt.gather(seal, &l.gathered)
	l.takeBegun(events)
	*events = append(*events, e)
	return &(*events)[len(*events)-1]
}

// stepNow passes the events collected so far to the machine, for callers that depend on the result.
func (l *loop) stepNow() {
	l.step()
	l.events = l.events[:0]
	l.recycle()
}

// recycle returns the requests that were revoked before the last step to the machine's pool.
func (l *loop) recycle() {
	for i, m := range l.cancelled {
		l.m.Recycle(m)
		l.cancelled[i] = nil
	}
	l.cancelled = l.cancelled[:0]
}

// step passes l.events to the machine and carries out the effects. It repeats while the effects produce new events.
func (l *loop) step() {
	now := time.Now()
	if !now.Before(l.m.ExpireAt()) {
		l.revokeExpired(now)
	}
	eff := l.m.Step(now, l.events...)
	for {
		clear(l.gathered)
		l.gathered = l.gathered[:0]
		l.extra = l.extra[:0]

		l.countReturning(eff.Verdicts, now)
		l.seal(eff.Seal, now)
		for _, mb := range eff.Prepare {
			l.p.compressPool.add(batchOf(mb))
		}
		for _, mb := range eff.Split {
			l.extra = append(l.extra, l.divide(batchOf(mb)))
		}
		for _, mb := range eff.Release {
			l.release(batchOf(mb))
		}
		for _, mb := range eff.Discard {
			l.discard(batchOf(mb))
		}

		if l.p.txnID != nil {
			l.callHooks(eff) // before the callbacks, so that a flush cannot return before a failure is known
		}
		if l.p.cfg.stopOnFailure {
			l.stopAtFailure(eff.Verdicts)
		}
		for i := range eff.Verdicts {
			if v := &eff.Verdicts[i]; v.Partial {
				l.extra = append(l.extra, l.failRecords(v, now))
			} else {
				l.completeBatch(v)
			}
		}

		for _, r := range eff.Send {
			l.send(r)
		}
		if eff.InitProducerID {
			l.requestProducerID()
		}
		if eff.Refresh {
			l.refresh()
		}
		l.noteBumps(eff.Bumped)

		if len(l.extra) == 0 {
			return
		}
		now = time.Now()
		eff = l.m.Step(now, l.extra...)
	}
}

// maxHold limits the wait of holdSeals.
const maxHold = 500 * time.Microsecond

// countReturning counts the calls of Send that a response is about to wake, if there are several.
func (l *loop) countReturning(results []machine.Verdict, now time.Time) {
	n := 0
	for i := range results {
		b := batchOf(results[i].Batch)
		if results[i].Outcome != machine.Acked || b.Async > 0 {
			return
		}
		n += len(b.Waiters)
	}
	if n < 2 {
		return
	}
	for i := range results {
		for _, w := range batchOf(results[i].Batch).Waiters {
			if w.Send.withdrawn {
				n--
			} else {
				w.Send.returning = true
			}
		}
	}
	l.returning.Add(int32(n))
	if len(l.awaitingSeal) == 0 {
		l.holdUntil = now.Add(maxHold)
	}
}

// holdSeals reports whether open batches should stay open for a moment, because woken calls of Send have not run yet.
// Their goroutines often send again at once. Without the wait they would miss the next request by microseconds, and
// each call would take two round trips.
func (l *loop) holdSeals(now time.Time) bool {
	if !now.Before(l.holdUntil) || l.p.closed.Load() {
		return false
	}
	l.holding.Store(true) // first, so that the last call either sees this or is seen below
	return l.returning.Load() > 0
}

// seal carries out the machine's Seal effects, and those that were held back.
func (l *loop) seal(parts []*machine.Partition, now time.Time) {
	for _, mp := range parts {
		if pt := mp.Owner.(*part); !pt.awaitsSeal {
			pt.awaitsSeal = true
			l.awaitingSeal = append(l.awaitingSeal, pt)
		}
	}
	if len(l.awaitingSeal) == 0 || l.keepsFilling() || l.holdSeals(now) {
		return
	}
	l.holding.Store(false)
	for _, pt := range l.awaitingSeal {
		pt.awaitsSeal = false
		l.gather(pt, true, &l.extra)
	}
	l.awaitingSeal = l.awaitingSeal[:0]
}

// release frees a batch's memory, possibly before its callbacks have run. If the callback queue is over its limit, the
// memory stays in use until they have run. That backpressure bounds the queue.
func (l *loop) release(b *batch) {
	if !b.completed && l.p.callbacks.overLimit() {
		b.releaseLate = true
		return
	}
	b.dropBuffer(l.p.mem)
	l.p.unref(b)
}

// discard frees a batch that has no callbacks to run, because it was split or emptied.
func (l *loop) discard(b *batch) {
	l.p.unfinished.remove(&b.place)
	b.completed = true
	l.release(b)
	l.p.unref(b)
}

// notify reports a changed partition to the loop. With inline, the caller runs the loop. Otherwise notify wakes the
// producer's goroutine if there is work for it.
func (l *loop) notify(pt *part, res addResult, opened time.Time, inline bool) {
	l.mu.Lock()
	if res&notInInbox != 0 {
		l.changed = append(l.changed, pt)
	}
	if !inline && !l.running && l.mustWake(pt, res, opened) {
		l.signal()
	}
	l.mu.Unlock()
	if inline {
		l.runInline()
	}
}

// mustWake reports whether a change of a partition cannot wait for the loop's timer or the next response. The caller
// holds l.mu and the loop is not running, so its state may be read.
func (l *loop) mustWake(pt *part, res addResult, opened time.Time) bool {
	cfg := &l.p.cfg
	saturated := pt.m.Saturated()
	toLeader := func(r *request) bool { return r.m.Broker == pt.leader }
	switch {
	case res&batchSealed != 0 && (!saturated || cfg.Compression != None):
		return true
	case res&batchUrgent != 0 && !slices.ContainsFunc(l.inFlight, toLeader):
		return true
	case res&batchOpened == 0:
		return false
	case saturated:
		return l.asleep.Sub(opened) > cfg.DeliveryTimeout
	}
	return l.asleep.Sub(opened) > cfg.Linger
}

// signal wakes the producer's goroutine.
func (l *loop) signal() {
	select {
	case l.wake <- struct{}{}:
	default:
	}
}

// control schedules f to run in the loop.
func (l *loop) control(f func()) {
	l.post(func() { l.controls = append(l.controls, f) })
}

// post calls add with l.mu held, to put work into the inbox. Once the loop is told to stop, the work is dropped: the loop
// ends only with an empty inbox, so calls that keep coming would hold up Close.
func (l *loop) post(add func()) {
	select {
	case <-l.stop:
		return
	default:
	}
	l.mu.Lock()
	add()
	if !l.running {
		l.signal()
	}
	l.mu.Unlock()
}

// event queues an event for the machine's next step. Only code that runs in the loop may call it.
func (l *loop) event(e machine.Event) { l.events = append(l.events, e) }

// replied adds a finished request to the inbox, and runs the loop on the connection's goroutine if it is idle.
func (l *loop) replied(r *request) {
	l.mu.Lock()
	l.replies = append(l.replies, r)
	l.mu.Unlock()
	l.runInline()
}

// prepared adds a compressed batch to the inbox, and runs the loop on the compressor's goroutine if it is idle.
func (l *loop) prepared(b *batch) {
	l.mu.Lock()
	l.compressed = append(l.compressed, b)
	l.mu.Unlock()
	l.runInline()
}
