package producer

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/producer/internal/machine"
)

// Flush sends all buffered records immediately. It waits until each record has been acknowledged or has failed, and its
// callback has run. If ctx is done first, Flush returns an error that wraps context.Cause(ctx), and the records are
// still sent. If ctx is already done, Flush does nothing.
//
// If records without a callback were lost, Flush returns a [*LostError] that counts them. It leaves out the records
// that another Flush has reported before this call began. So if goroutines share a producer, one of them can get the
// error for the records of another. Pass a callback to learn the result of each record: Flush does not report those.
//
// With [StopOnFailure], Flush returns [ErrStopped] if any record has failed. A nil error then means that all earlier
// records were acknowledged.
func (p *Producer) Flush(ctx context.Context) error {
	unreported := p.losses.beginFlush()
	if err := p.flush(ctx); err != nil {
		return err
	}
	if err := p.whyStopped(); err != nil {
		return err
	}
	return p.losses.endFlush(unreported)
}

func (p *Producer) flush(ctx context.Context) error {
	if err := context.Cause(ctx); err != nil {
		return fmt.Errorf("flush: %w", err)
	}
	select {
	case <-p.closeDone:
		return ErrClosed
	default:
	}

	defer p.loop.raise(&p.loop.flushing)()
	done := make(chan struct{})
	f := &place{reached: func() { close(done) }}
	p.unfinished.insert(f, &p.unfinished.end)
	select {
	case <-done:
	case <-ctx.Done():
	case <-p.closeDone:
	}

	if !p.unfinished.remove(f) { // success wins if ctx ended at the same moment
		return nil
	}
	if err := context.Cause(ctx); err != nil {
		return fmt.Errorf("flush: %w", p.explain(err, ""))
	}
	return ErrClosed
}

// awaitAppends waits for the records that are being appended to a batch. Call it after records are refused, so that a
// flush covers all that were not.
func (p *Producer) awaitAppends() {
	for pt := range p.partitions {
		pt.mu.Lock()
		pt.mu.Unlock() //lint:ignore SA2001 taking the lock is the wait
	}
}

// unfinished is a doubly linked list of the batches whose callbacks have not run yet, oldest first. A flush takes a
// place at the end, and is done when it reaches the front. So it costs the same for any number of batches, and leaves
// nothing behind if it gives up.
type unfinished struct {
	mu  sync.Mutex
	end place // also precedes the first
}

// place is an element of unfinished. Its links are nil while it is not in the list.
type place struct {
	prev, next *place
	reached    func() // of a flush; it must not block
}

func (u *unfinished) init() { u.end.prev, u.end.next = &u.end, &u.end }

// insert puts x before next.
func (u *unfinished) insert(x, next *place) {
	u.mu.Lock()
	x.prev, x.next = next.prev, next
	x.prev.next = x
	next.prev = x
	u.unlock()
}

// remove takes x out of the list, and reports whether it was there.
func (u *unfinished) remove(x *place) (found bool) {
	u.mu.Lock()
	defer u.unlock()
	if x.next == nil {
		return false
	}
	x.unlink()
	return true
}

// unlock releases the lock, and ends the flushes that have reached the front.
func (u *unfinished) unlock() {
	var done []*place
	for f := u.end.next; f.reached != nil; f = u.end.next {
		f.unlink()
		done = append(done, f)
	}
	u.mu.Unlock()

	for _, f := range done {
		f.reached()
	}
}

func (x *place) unlink() {
	x.prev.next = x.next
	x.next.prev = x.prev
	x.prev, x.next = nil, nil
}

// demand counts the callers for which batches should not linger. The machine only learns whether there are any, so
// calls that keep giving up cost the loop next to nothing.
type demand struct {
	callers  atomic.Int32
	reported bool // only for the loop
}

// raise counts one more caller until end is called.
func (l *loop) raise(d *demand) (end func()) {
	d.callers.Add(1)
	l.control(func() {})
	return func() { d.callers.Add(-1) }
}

// report tells the machine if a demand has begun or ended.
func (l *loop) report(d *demand, begun, ended machine.Kind) {
	wanted := d.callers.Load() > 0
	switch {
	case wanted && !d.reported:
		l.event(machine.Event{Kind: begun})
	case !wanted && d.reported:
		l.event(machine.Event{Kind: ended})
	}
	d.reported = wanted
}
