package consumer

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/streak"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// deliverer implements Deliveries and PollDeliveries in a consumer group. It has no goroutine: a call that finds no
// record works the pump, and the others wait for it. The pump stays installed between calls, since deliveries outlive
// them. Another way to read removes it, and so does Close.
type deliverer struct {
	c *Consumer
	g *claims.Group

	gate        chan struct{} // capacity 1: held while a call begins or ends; protects the next two
	calls       int           // together they hold the consumer's reader
	leaveReader func()

	// These are protected by Group.Mu.
	pump      *pump
	shared    streak.Shared[Record]
	ready     []*deliveryTracker // may have a record to deliver; served round robin
	reading   bool               // a call works the pump
	interrupt context.CancelFunc // ends that call's wait for the reader; nil if it does not wait
	changed   wait.Signal        // wakes the other calls
	rejected  wait.Every         // limits the warnings about rejected records
}

func newDeliverer(c *Consumer) *deliverer {
	return &deliverer{c: c, g: c.group, gate: make(chan struct{}, 1),
		shared: streak.Shared[Record]{Describe: describeRecord}}
}

// begin registers a call. The first one takes the reader, and installs the pump unless that is done.
func (d *deliverer) begin(ctx context.Context, poll bool) error {
	select {
	case d.gate <- struct{}{}:
		defer func() { <-d.gate }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if d.calls == 0 {
		leave, err := d.c.enter(ctx, way{poll: poll, deliveries: true})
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

func (d *deliverer) end() {
	d.gate <- struct{}{}
	defer func() { <-d.gate }()
	d.calls--
	if d.calls == 0 {
		d.leaveReader()
	}
}

func (d *deliverer) install() error {
	d.g.Mu.Lock()
	defer d.g.Mu.Unlock()
	switch {
	case d.g.Closed:
		return ErrClosed
	case d.pump != nil:
		return nil
	}
	p := &pump{c: d.c, g: d.g, sink: d}
	if err := d.g.Install(p); err != nil {
		return err
	}
	d.pump = p
	return nil
}

// remove voids the open deliveries, so that their records are read again. g.Mu is held.
func (d *deliverer) remove() {
	if d.pump != nil {
		d.g.Uninstall()
		d.pump, d.ready = nil, nil
	}
}

// loop yields deliveries and the errors of partitions. It returns the error that ends the loop, or nil.
func (d *deliverer) loop(ctx context.Context, yield func(Delivery, error) bool) error {
	if err := d.begin(ctx, false); err != nil {
		return err
	}
	defer d.end()
	c := d.c
	var one [1]Delivery
	for {
		list, failed, err := d.take(ctx, one[:0], 1)
		switch {
		case err != nil:
			return err
		case failed != nil:
			if !yield(Delivery{Record: noRecord(failed.TopicPartition)}, c.partitionError(failed)) || c.cfg.FailFast {
				return nil
			}
		case !yield(list[0], nil):
			return nil
		}
	}
}

func (d *deliverer) poll(ctx context.Context, n int) ([]Delivery, error) {
	if err := d.begin(ctx, true); err != nil {
		return nil, err
	}
	defer d.end()
	list, failed, err := d.take(ctx, nil, n)
	if failed != nil {
		err = d.c.partitionError(failed)
	}
	return list, err
}

// take waits for records, and appends up to n deliveries to the empty list. Like Reader.Next, it returns one of three.
func (d *deliverer) take(ctx context.Context, list []Delivery, n int) ([]Delivery, *fetch.Failed, error) {
	g := d.g
	g.Ticks.Add(1)
	g.Mu.Lock() // not deferred: the lock is not held when an interceptor panics
	for dry := false; ; {
		var failed *fetch.Failed
		var err error
		if ctx.Err() == nil {
			list = d.collect(list, n)
		}
		switch some := len(list) > 0; {
		case some && (len(list) == n || dry || d.reading || ctx.Err() != nil):
			g.Mu.Unlock()
			return list, nil, nil
		case ctx.Err() != nil:
			err = context.Cause(ctx)
		case d.pump == nil && !some:
			err = ErrClosed
		case d.pump == nil:
			dry = true
		case d.reading:
			_ = d.changed.Wait(ctx, &g.Mu) // the next round checks ctx
		default:
			dry, failed, err = d.read(ctx, !some)
		}
		if failed != nil || err != nil {
			g.Mu.Unlock()
			return nil, failed, err
		}
	}
}

// collect appends the records that may be delivered now, until the list has n.
func (d *deliverer) collect(list []Delivery, n int) []Delivery {
	for len(list) < n && len(d.ready) > 0 {
		t := d.ready[0]
		if t.deliverable() {
			list = append(list, t.deliver())
			continue
		}
		t.queued = false
		d.ready = slices.Delete(d.ready, 0, 1)
	}
	return list
}

// read works the pump once. With block it waits for records, or until one comes again; without it, it leaves errors for
// the next call. dry means that it has found no records. g.Mu is held, except while it reads.
func (d *deliverer) read(ctx context.Context, block bool) (dry bool, failed *fetch.Failed, err error) {
	g, p := d.g, d.pump
	waiting, interrupt := context.WithCancel(ctx)
	defer interrupt()
	d.reading, d.interrupt = true, interrupt
	g.Mu.Unlock()
	func() {
		defer d.stopReading()
		g.MarkDoneAndRejoin()
		var batch *fetch.Reading
		batch, failed, err = d.c.reader.Next(waiting, block)
		dry = batch == nil
		switch {
		case !dry:
			p.offer(batch, d.room(batch))
		case !block:
			if failed != nil {
				d.c.reader.PutBack(failed)
			}
			failed, err = nil, nil
		case err == fetch.ErrEnd:
			d.c.untilEnd.polling = false
		case err == context.Canceled && ctx.Err() == nil:
			err = nil
		}
	}()
	g.Mu.Lock()
	return dry, failed, err
}

func (d *deliverer) stopReading() {
	d.g.Mu.Lock()
	defer d.g.Mu.Unlock()
	d.reading, d.interrupt = false, nil
	d.changed.Notify()
}

// room returns how many records of a batch fit into their buffer. No lock is held.
func (d *deliverer) room(batch *fetch.Reading) int {
	d.g.Mu.Lock()
	defer d.g.Mu.Unlock()
	room, _ := d.bufferLimits()
	if cl := d.g.Claims[batch.Cell.TopicPartition]; cl != nil && bufferOf(cl) != nil {
		room -= bufferOf(cl).work.Len()
	}
	return max(room, 1)
}

// schedule queues a claim that may have a record to deliver, and wakes the calls that wait.
func (d *deliverer) schedule(t *deliveryTracker) {
	if t.queued || !t.deliverable() {
		return
	}
	t.queued = true
	d.ready = append(d.ready, t)
	d.changed.Notify()
	if d.interrupt != nil {
		d.interrupt()
	}
}

func (d *deliverer) track(cl *claims.Claim) bufferTracker {
	t := &deliveryTracker{d: d, releases: map[uint64]int{}}
	t.work = streak.NewWork(cl.Done(), false, &d.shared)
	return t
}

func (d *deliverer) bufferLimits() (records, bytes int) {
	cfg := &d.c.cfg
	return cmp.Or(cfg.MaxUnacknowledged, defaultUnacknowledged), cfg.MaxPartitionBytes
}

func (d *deliverer) check(w *claims.StallWatch, now time.Time) (*claims.Stall, string) {
	var found *claims.Stall
	for _, t := range trackersOf[*deliveryTracker](d.g) {
		if t.resting() {
			t.head.since = time.Time{}
			continue
		}
		t.warnHeldBack(d.c, now, func(first machine.Job[Record]) (string, error) { return t.whyHeldBack(first.Seq), nil })
		if found == nil {
			found = t.stalled(now, w.Limit)
		}
	}
	if found != nil {
		return found, ""
	}
	return w.Loop(now)
}
