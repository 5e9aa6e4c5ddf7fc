package share

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// An Acquisition is a record that this member has acquired from a share group. Consumer.mu protects all but its offset
// and delivery count.
type Acquisition = machine.Loan[acquisitionInfo]

// Count returns the delivery count of a record.
func Count(l *Acquisition) int { return int(l.Item.count) }

// ContextOf returns a context that ends when the record's consumer is closed.
func ContextOf(l *Acquisition) context.Context { return l.Item.part.s.c.ctx }

type acquisitionInfo struct {
	part  *partition
	count int16
	taken bool // a reader has taken the record
}

// A fetchedSet has the records that one ShareFetch acquired from one partition. Readers get copies, so a later fetch
// can reuse the slice of records.
type fetchedSet struct {
	acquisitions []Acquisition
	records      Records // parallel to acquisitions
	popped       int
}

// maxSpares limits the slices of records that are kept for reuse.
const maxSpares = 8

// A Reader is one loop, or one worker of Run, in a share group. Consumer.mu protects it.
type Reader struct {
	AutoAck   bool // it acknowledges records and renews their locks for the application
	Most      int  // records to fetch at a time; zero for max.poll.records
	WaitsOnce bool // after its first record, it ends with an error instead of waiting
	// Load copies the reader's next record, because its list is used again. It is called with the consumer's lock.
	Load func(from Records, index int)

	// These are only set for Run. A worker uses one context for all its records, until a lock is lost.
	Parent, ctx context.Context
	cancel      context.CancelCauseFunc

	id          string       // of the goroutine
	acquisition *Acquisition // the record that the application is processing
	since       time.Time
}

// Context returns the context for the reader's record: a child of Parent that ends when the lock is lost. Only the
// reader's goroutine may call it.
func (r *Reader) Context() context.Context { return r.ctx }

var errNoneReady = errors.New("no more records are ready")

// Read calls use for each record, after r.Load. It returns nil when use asks to stop. Otherwise the error says why it
// ended.
func (c *Consumer) Read(ctx context.Context, r *Reader, use func(*Acquisition) (machine.AnswerKind, bool)) error {
	r.id = goroutine.ID()
	c.mu.Lock()
	err := c.join()
	if err == nil {
		err = c.recover()
	}
	c.readers = append(c.readers, r)
	c.mu.Unlock()
	defer c.leave(r)
	for kind, more := machine.Release, true; more && err == nil; {
		err = c.take(ctx, r, kind)
		if err == nil {
			kind, more = use(r.acquisition)
		}
	}
	return err
}

// leave unregisters a reader, and releases the record that it still has after a break or a panic.
func (c *Consumer) leave(r *Reader) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.finish(time.Now(), r, machine.Release)
	c.readers = slices.DeleteFunc(c.readers, func(o *Reader) bool { return o == r })
	if r.cancel != nil {
		r.cancel(nil)
	}
	c.changed.Notify()
}

// finish acknowledges the reader's current record, unless the application does that itself. c.mu is held.
func (c *Consumer) finish(now time.Time, r *Reader, kind machine.AnswerKind) {
	l := r.acquisition
	if l == nil {
		return
	}
	needsAck := l.Open() || (l.State == machine.Lapsed && kind != machine.Release)
	if r.AutoAck && needsAck {
		c.acknowledge(now, l, kind)
	}
	r.acquisition = nil
	c.pace.Finished(now)
}

// take finishes the reader's previous record, and waits for its next one.
func (c *Consumer) take(ctx context.Context, r *Reader, kind machine.AnswerKind) error {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.finish(now, r, kind)
	for {
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case c.closing:
			return fetch.ErrClosed
		case c.err != nil:
			c.errReturned = true
			return c.err
		}
		r.acquisition = c.pop(now, r)
		if r.acquisition != nil {
			break
		}
		if r.WaitsOnce && !r.since.IsZero() {
			return errNoneReady
		}
		c.idle++
		c.wakeSessions()
		_ = c.changed.Wait(ctx, &c.mu) // the switch above checks ctx
		c.idle--
		now = time.Now()
	}
	r.acquisition.Item.taken = true
	r.since = now
	c.taken = now
	if r.Parent != nil && (r.ctx == nil || r.ctx.Err() != nil) {
		r.ctx, r.cancel = context.WithCancelCause(r.Parent)
	}
	if c.resting > 0 && c.fetchCount() > 0 {
		c.wakeSessions()
	}
	return nil
}

// pop returns the next buffered record whose lock has not expired, or nil. c.mu is held.
func (c *Consumer) pop(now time.Time, r *Reader) *Acquisition {
	for len(c.ready) > 0 {
		first := &c.ready[0]
		l := &first.acquisitions[first.popped]
		r.Load(first.records, first.popped)
		first.popped++
		if first.popped == len(first.acquisitions) {
			first.records.Clear()
			if len(c.spares) < maxSpares {
				c.spares = append(c.spares, first.records)
			}
			c.ready = slices.Delete(c.ready, 0, 1)
		}
		c.waiting--
		if l.Open() && now.Before(l.Until) {
			return l
		}
	}
	return nil
}

// suspectDeliveries is the delivery count from which brokers deliver a batch in smaller pieces, to isolate a poison
// pill.
const suspectDeliveries = 3

// fetchCount returns how many records to fetch now. c.mu is held.
func (c *Consumer) fetchCount() int {
	if c.closing || c.err != nil || len(c.readers) == 0 {
		return 0
	}
	most := c.cfg.MaxPollRecords
	if c.cfg.Grows {
		most = max(most, c.pace.Burst())
	}
	fetchCount := c.pace.Room(c.idle, c.waiting, min(most, cmp.Or(c.readers[0].Most, most)))
	if fetchCount > 0 && c.idle <= c.waiting && c.suspects() {
		return 0 // if a poison pill crashes this member, prefetched records would lose a delivery too
	}
	return fetchCount
}

// suspects reports whether the member has a record that has failed several times.
func (c *Consumer) suspects() bool {
	waits := func(set fetchedSet) bool { return Count(&set.acquisitions[set.popped]) >= suspectDeliveries }
	holds := func(r *Reader) bool { return r.acquisition != nil && Count(r.acquisition) >= suspectDeliveries }
	return slices.ContainsFunc(c.ready, waits) || slices.ContainsFunc(c.readers, holds)
}
