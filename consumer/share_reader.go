package consumer

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// An acquisition is a record that this member has acquired from a share group. queue.mu protects all but its offset and
// delivery count.
type acquisition = machine.Loan[acquisitionInfo]

type acquisitionInfo struct {
	part  *sharedPart
	count int16
	taken bool // a reader has taken the record
}

// A fetchedSet has the records that one ShareFetch acquired from one partition. Readers get copies, so a later fetch
// can reuse the slice of records.
type fetchedSet struct {
	acquisitions []acquisition
	records      []Record // parallel to acquisitions
	popped       int
}

// maxSpares limits the slices of records that are kept for reuse.
const maxSpares = 8

// A shareReader is one loop, or one worker of Run, in a share group. queue.mu protects it.
type shareReader struct {
	autoAck   bool // it acknowledges records and renews their locks for the application
	most      int  // records to fetch at a time; zero for max.poll.records
	waitsOnce bool // after its first record, it ends with errNoneReady instead of waiting

	// These are only set for Run. A worker uses one context for all its records, until a lock is lost.
	parent, ctx context.Context
	cancel      context.CancelCauseFunc

	id          string       // of the goroutine
	acquisition *acquisition // the record that the application is processing
	record      Record       // its content
	since       time.Time
}

var errNoneReady = errors.New("no more records are ready")

// read calls use for each record, and returns nil when use asks to stop. Otherwise the error says why it ended.
func (q *queue) read(ctx context.Context, r *shareReader, use func(*acquisition, *Record) (kind machine.AnswerKind, more bool)) error {
	if err := q.c.checkReadContext(ctx); err != nil {
		return err
	}
	r.id = goroutine.ID()
	q.mu.Lock()
	err := q.join()
	if err == nil {
		err = q.recover()
	}
	q.readers = append(q.readers, r)
	q.mu.Unlock()
	defer q.leave(r)
	for kind, more := machine.Release, true; more && err == nil; {
		err = q.take(ctx, r, kind)
		if err == nil {
			kind, more = use(r.acquisition, &r.record)
		}
	}
	return err
}

// leave unregisters a reader, and releases the record that it still has after a break or a panic.
func (q *queue) leave(r *shareReader) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.finish(time.Now(), r, machine.Release)
	q.readers = slices.DeleteFunc(q.readers, func(o *shareReader) bool { return o == r })
	if r.cancel != nil {
		r.cancel(nil)
	}
	q.changed.Notify()
}

// finish acknowledges the reader's current record, unless the application does that itself. q.mu is held.
func (q *queue) finish(now time.Time, r *shareReader, kind machine.AnswerKind) {
	l := r.acquisition
	if l == nil {
		return
	}
	needsAck := l.Open() || (l.State == machine.Lapsed && kind != machine.Release)
	if r.autoAck && needsAck {
		q.acknowledge(now, l, kind)
	}
	r.acquisition = nil
	q.pace.Finished(now)
}

// take finishes the reader's previous record, and waits for its next one.
func (q *queue) take(ctx context.Context, r *shareReader, kind machine.AnswerKind) error {
	now := time.Now()
	q.mu.Lock()
	defer q.mu.Unlock()
	q.finish(now, r, kind)
	for {
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case q.closing:
			return ErrClosed
		case q.err != nil:
			q.errReturned = true
			return q.err
		}
		r.acquisition = q.pop(now, &r.record)
		if r.acquisition != nil {
			break
		}
		if r.waitsOnce && !r.since.IsZero() {
			return errNoneReady
		}
		q.idle++
		q.wakeSessions()
		_ = q.changed.Wait(ctx, &q.mu) // the switch above checks ctx
		q.idle--
		now = time.Now()
	}
	r.acquisition.Item.taken = true
	r.since = now
	q.taken = now
	if r.parent != nil && (r.ctx == nil || r.ctx.Err() != nil) {
		r.ctx, r.cancel = context.WithCancelCause(r.parent)
	}
	if q.resting > 0 && q.fetchCount() > 0 {
		q.wakeSessions()
	}
	return nil
}

// pop returns the next buffered record whose lock has not expired, or nil. q.mu is held.
func (q *queue) pop(now time.Time, r *Record) *acquisition {
	for len(q.ready) > 0 {
		first := &q.ready[0]
		l := &first.acquisitions[first.popped]
		*r = first.records[first.popped]
		first.popped++
		if first.popped == len(first.acquisitions) {
			clear(first.records)
			if len(q.spares) < maxSpares {
				q.spares = append(q.spares, first.records[:0])
			}
			q.ready = slices.Delete(q.ready, 0, 1)
		}
		q.waiting--
		if l.Open() && now.Before(l.Until) {
			return l
		}
	}
	return nil
}

// suspectDeliveries is the delivery count from which brokers deliver a batch in smaller pieces, to isolate a poison pill.
const suspectDeliveries = 3

// fetchCount returns how many records to fetch now. q.mu is held.
func (q *queue) fetchCount() int {
	if q.closing || q.err != nil || len(q.readers) == 0 {
		return 0
	}
	most := q.c.cfg.MaxPollRecords
	if q.grows {
		most = max(most, q.pace.Burst())
	}
	fetchCount := q.pace.Room(q.idle, q.waiting, min(most, cmp.Or(q.readers[0].most, most)))
	if fetchCount > 0 && q.idle <= q.waiting && q.suspects() {
		return 0 // if a poison pill crashes this member, prefetched records would lose a delivery too
	}
	return fetchCount
}

// suspects reports whether the member has a record that has failed several times.
func (q *queue) suspects() bool {
	return slices.ContainsFunc(q.ready, func(l fetchedSet) bool { return l.acquisitions[l.popped].Item.count >= suspectDeliveries }) ||
		slices.ContainsFunc(q.readers, func(r *shareReader) bool {
			return r.acquisition != nil && r.acquisition.Item.count >= suspectDeliveries
		})
}
