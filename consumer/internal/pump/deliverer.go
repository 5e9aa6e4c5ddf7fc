package pump

import (
	"context"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/streak"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/groupmember"
)

// Deliveries is the source of Deliveries and PollDeliveries. It is safe for concurrent use.
type Deliveries[T any] interface {
	// Begin begins a call of one of them, and End ends it.
	Begin(ctx context.Context, poll bool) error
	End()
	// Take waits for records, and passes up to n of them to add, which must not block or keep the pointer. Or it returns
	// the error of a partition, or the error that ends the call.
	Take(ctx context.Context, n int, add func(*T, Handle)) (*fetch.Failed, error)
	// Acknowledged reports whether an open delivery was acknowledged or renewed since the last call.
	Acknowledged() bool
}

// NewDeliveries makes the deliveries of a consumer. The limits are those of one claim.
func NewDeliveries[T any](from *Source[T], maxRecords, maxBytes int) Deliveries[T] {
	return &deliverer[T]{from: from, g: from.Group, maxRecords: maxRecords, maxBytes: maxBytes,
		gate: make(chan struct{}, 1), shared: streak.Shared[T]{Describe: from.Describe}}
}

// deliverer implements Deliveries and PollDeliveries in a consumer group. It has no goroutine: a call that finds no
// record works the pump, and the others wait for it. The pump stays installed between calls, since deliveries outlive
// them. Another way to read removes it, and so does Close.
type deliverer[T any] struct {
	from                 *Source[T]
	g                    *claims.Group
	maxRecords, maxBytes int // of one claim

	gate        chan struct{} // capacity 1: held while a call begins or ends; protects the next two
	calls       int           // together they hold the consumer's reader
	leaveReader func()

	// These are protected by Group.Mu.
	pump      *Pump[T]
	shared    streak.Shared[T]
	turns     turns[T]
	lookAhead bool               // read all that is fetched before the next delivery, so that each partition gets in line
	reading   bool               // a call works the pump
	interrupt context.CancelFunc // ends that call's wait for the reader; nil if it does not wait
	changed   wait.Signal        // wakes the other calls
	taken     T                  // a place for the record that is being delivered, so that it need not be on the heap
	answered  bool               // see Acknowledged
}

// Begin registers a call. The first one takes the reader, and installs the pump unless that is done.
func (d *deliverer[T]) Begin(ctx context.Context, poll bool) error {
	select {
	case d.gate <- struct{}{}:
		defer func() { <-d.gate }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if d.calls == 0 {
		leave, err := d.from.Enter(ctx, Way{Poll: poll, Deliveries: true})
		if err != nil {
			return err
		}
		if err := d.install(); err != nil {
			leave()
			return err
		}
		d.leaveReader = leave
	}
	d.calls++
	return nil
}

func (d *deliverer[T]) End() {
	d.gate <- struct{}{}
	defer func() { <-d.gate }()
	d.calls--
	if d.calls == 0 {
		d.leaveReader()
	}
}

func (d *deliverer[T]) Acknowledged() bool {
	d.g.Mu.Lock()
	defer d.g.Mu.Unlock()
	answered := d.answered
	d.answered = false
	return answered
}

func (d *deliverer[T]) install() error {
	d.g.Mu.Lock()
	defer d.g.Mu.Unlock()
	switch {
	case d.g.Closed:
		return fetch.ErrClosed
	case d.pump != nil:
		return nil
	}
	p := &Pump[T]{from: d.from, Group: d.g, sink: d}
	if err := d.g.Install(p); err != nil {
		return err
	}
	d.pump = p
	return nil
}

// remove voids the open deliveries, so that their records are read again. g.Mu is held.
func (d *deliverer[T]) remove() {
	if d.pump != nil {
		d.g.Uninstall()
		d.pump, d.turns = nil, turns[T]{}
	}
}

func (d *deliverer[T]) Take(ctx context.Context, n int, add func(*T, Handle)) (*fetch.Failed, error) {
	g := d.g
	g.Tick()
	g.Mu.Lock() // not deferred: the lock is not held when an interceptor panics
	for dry, got := false, 0; ; {
		var failed *fetch.Failed
		var err error
		if ctx.Err() == nil && !d.mustLookAhead() {
			for got < n && d.turns.deliver(add, dry || d.reading) {
				got++
			}
		}
		switch some := got > 0; {
		case some && (got == n || dry || d.reading || ctx.Err() != nil):
			d.noteBacklog()
			g.Mu.Unlock()
			return nil, nil
		case ctx.Err() != nil:
			err = context.Cause(ctx)
		case d.pump == nil && !some:
			err = fetch.ErrClosed
		case d.pump == nil:
			dry = true
		case d.reading:
			_ = d.changed.Wait(ctx, &g.Mu) // the next round checks ctx
		default:
			dry, failed, err = d.read(ctx, some)
		}
		if failed != nil || err != nil {
			g.Mu.Unlock()
			return failed, err
		}
	}
}

func (d *deliverer[T]) mustLookAhead() bool { return d.lookAhead && !d.reading && d.pump != nil }

// noteBacklog tells the driver whether new records wait for the application. If so, looking ahead must not lift the
// bound on fetching.
func (d *deliverer[T]) noteBacklog() { d.g.Config.Driver.SetBusy(d.turns.fresh.first != nil) }

// read works the pump once. If there is nothing to deliver, it waits for records, or until one comes again. some says
// that the call has records already, so errors are left for the next call. dry means that it has found no records. g.Mu
// is held, except while it reads.
func (d *deliverer[T]) read(ctx context.Context, some bool) (dry bool, failed *fetch.Failed, err error) {
	g, p := d.g, d.pump
	block := !some && !d.turns.anyFresh() && !d.turns.anyReleased()
	d.noteBacklog()
	g.SetReadErr(nil)
	d.reading = true
	waiting := ctx
	if block {
		waiting, d.interrupt = context.WithCancel(ctx)
		defer d.interrupt()
	}
	g.Mu.Unlock()
	func() {
		defer d.stopReading()
		g.MarkDoneAndRejoin()
		var batch *fetch.Reading
		batch, failed, err = g.Config.Reader.Next(waiting, block)
		dry = batch == nil
		switch {
		case !dry:
			p.Offer(batch, d.room(batch))
		case some:
			if failed != nil {
				g.Config.Reader.PutBack(failed)
			}
			failed, err = nil, nil
		case err == fetch.ErrEnd:
			d.from.Ended()
		case err == context.Canceled && ctx.Err() == nil:
			err = nil
		}
	}()
	g.Mu.Lock()
	if dry {
		d.lookAhead = false
	}
	if failed != nil && errors.Is(failed.Err, groupmember.ErrStalled) {
		g.SetReadErr(failed.Err) // the read may have joined the group again, but the application may not go on
	}
	return dry, failed, err
}

func (d *deliverer[T]) stopReading() {
	d.g.Mu.Lock()
	defer d.g.Mu.Unlock()
	d.reading, d.interrupt = false, nil
	d.changed.Notify()
}

// room returns how many records of a batch fit into their buffer. No lock is held.
func (d *deliverer[T]) room(batch *fetch.Reading) int {
	d.g.Mu.Lock()
	defer d.g.Mu.Unlock()
	room, _ := d.BufferLimits()
	if cl := d.g.Claims[batch.Cell.TopicPartition]; cl != nil && BufferOf[T](cl) != nil {
		room -= BufferOf[T](cl).Work.Len()
	}
	return max(room, 1)
}

// acknowledge applies an acknowledgement. No lock is held. It often runs on a new goroutine, and growing that one's
// stack would cost more than all the rest. So rare work, with its large frames, is in other methods.
func (d *deliverer[T]) acknowledge(t *deliveryTracker[T], at Ticket, kind machine.AnswerKind) {
	g := d.g
	g.Tick()
	g.Mu.Lock()
	closed := t.counts(at, kind) && t.apply(at, kind)
	g.Mu.Unlock()
	if closed && kind == machine.Reject {
		d.warnRejected(t.TopicPartition, at.offset)
	}
	if closed && d.from.UntilEnd {
		g.Config.Driver.WakeReader()
	}
}

// warnRejected logs a rejected record. No lock is held.
func (d *deliverer[T]) warnRejected(tp claims.TopicPartition, offset int64) {
	seam.Warn(d.g.Config.Client, 1, "kafka consumer: a record was rejected and is skipped",
		"group", d.g.Config.ID, "topic", tp.Topic, "partition", tp.Partition, "offset", offset)
}

// onDue is called when the backoff of a released record has passed. No lock is held.
func (d *deliverer[T]) onDue(t *deliveryTracker[T], seq uint64) {
	d.g.Mu.Lock()
	defer d.g.Mu.Unlock()
	if t.Work.Has(seq) { // not after a seek
		t.due = append(t.due, seq)
		d.schedule(t)
	}
}

// schedule queues a claim that may have a record to deliver, and wakes the calls that wait.
func (d *deliverer[T]) schedule(t *deliveryTracker[T]) {
	fresh := t.hasFresh() && d.turns.fresh.join(&t.inFresh)
	released := t.hasReleased() && d.turns.released.join(&t.inReleased)
	if !fresh && !released {
		return
	}
	d.changed.Notify()
	if d.interrupt != nil {
		d.interrupt()
	}
}

func (d *deliverer[T]) Track(cl *claims.Claim) Tracker[T] {
	t := &deliveryTracker[T]{d: d, releases: map[uint64]release{}}
	cl.Confirmable = true
	t.inFresh.tracker, t.inReleased.tracker = t, t
	t.Work = streak.NewWork(cl.Done(), false, &d.shared)
	return t
}

func (d *deliverer[T]) BufferLimits() (records, bytes int) {
	return d.maxRecords, d.maxBytes
}

func (d *deliverer[T]) Check(w *claims.StallWatch, now time.Time) (*claims.Stall, string) {
	d.lookAhead = d.turns.anyFresh() // a slow application would otherwise stay with one partition for a whole fetch
	var found *claims.Stall
	for _, t := range TrackersOf[*deliveryTracker[T]](d.g) {
		if t.resting() {
			t.Rest()
			continue
		}
		t.WarnHeldBack(now, func(first machine.Job[T]) (string, error) { return t.whyHeldBack(first.Seq), nil })
		if found == nil {
			found = t.stalled(now, w.Limit)
		}
	}
	if found != nil {
		return found, ""
	}
	return w.Loop(now)
}
