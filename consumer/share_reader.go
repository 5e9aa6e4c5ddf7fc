package consumer

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer/machine"
)

// A loan is a record that this member has acquired. The queue's lock guards all but its offset and count.
type loan = machine.Loan[borrowed]

type borrowed struct {
	part  *sharedPart
	count int16
	taken bool // by a reader
}

// A lot is what one fetch has brought of one partition. Readers get copies of the records, so the list serves another fetch later.
type lot struct {
	loans   []loan
	records []Record // one for each loan
	popped  int
}

// maxSpares bounds the lists of records that are kept for that.
const maxSpares = 8

// A shareReader is a loop, or one worker of Run. The queue's lock guards it.
type shareReader struct {
	answers bool // it answers for the application, and keeps the lock meanwhile
	most    int  // records to fetch at a time; zero for max.poll.records

	// Only for Run. The records of a worker share one context, until a lock is lost.
	parent, ctx context.Context
	cancel      context.CancelCauseFunc

	id     string // of the goroutine
	loan   *loan  // that the application works on
	record Record // of that loan
	since  time.Time
}

// read calls use for one record after the other, until use says no more. Otherwise the error says why it ended.
func (q *queue) read(ctx context.Context, r *shareReader, use func(*loan, *Record) (kind machine.AnswerKind, more bool)) error {
	if err := q.c.ended(ctx); err != nil {
		return err
	}
	r.id = goroutineID()
	q.mu.Lock()
	err := q.join()
	if err == nil {
		err = q.recover()
	}
	q.readers = append(q.readers, r)
	q.mu.Unlock()
	defer q.leave(r)
	for kind, more := machine.Release, true; more && err == nil; {
		if err = q.take(ctx, r, kind); err == nil {
			kind, more = use(r.loan, &r.record)
		}
	}
	return err
}

// leave ends a reader. After a break or a panic it still has a record.
func (q *queue) leave(r *shareReader) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.finish(time.Now(), r, machine.Release)
	q.readers = slices.DeleteFunc(q.readers, func(o *shareReader) bool { return o == r })
	if r.cancel != nil {
		r.cancel(nil)
	}
	q.broadcast()
}

// finish answers for the record that a reader has. q.mu is held.
func (q *queue) finish(now time.Time, r *shareReader, kind machine.AnswerKind) {
	l := r.loan
	if l == nil {
		return
	}
	if r.answers && (l.Open() || l.State == machine.Lapsed && kind != machine.Release) {
		q.answer(now, l, kind)
	}
	r.loan = nil
	q.pace.Finished(now)
}

// take answers for the reader's last record, and gives it the next one.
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
			q.told = true
			return q.err
		}
		if r.loan = q.pop(now, &r.record); r.loan != nil {
			break
		}
		q.idle++
		q.pokeAll()
		_ = q.wait(ctx) // the switch looks at ctx
		q.idle--
		now = time.Now()
	}
	r.loan.Item.taken, r.since, q.taken = true, now, now
	if r.parent != nil && (r.ctx == nil || r.ctx.Err() != nil) {
		r.ctx, r.cancel = context.WithCancelCause(r.parent)
	}
	if q.resting > 0 && q.room() > 0 {
		q.pokeAll()
	}
	return nil
}

// pop returns the next record whose lock has not ended, or nil. q.mu is held.
func (q *queue) pop(now time.Time, r *Record) *loan {
	for len(q.ready) > 0 {
		first := &q.ready[0]
		l := &first.loans[first.popped]
		*r = first.records[first.popped]
		if first.popped++; first.popped == len(first.loans) {
			if clear(first.records); len(q.spares) < maxSpares {
				q.spares = append(q.spares, first.records[:0])
			}
			q.ready = slices.Delete(q.ready, 0, 1)
		}
		if q.waiting--; l.Open() && now.Before(l.Until) {
			return l
		}
	}
	return nil
}

// suspect is the delivery from which on brokers hand a batch out in pieces, to find the record that ends its members.
const suspect = 3

// room is how many records to fetch now. q.mu is held.
func (q *queue) room() int {
	if q.closing || q.err != nil || len(q.readers) == 0 {
		return 0
	}
	most := q.c.cfg.MaxPollRecords
	if q.grows {
		most = max(most, q.pace.Burst())
	}
	room := q.pace.Room(q.idle, q.waiting, min(most, cmp.Or(q.readers[0].most, most)))
	if room > 0 && q.idle <= q.waiting && q.suspects() {
		return 0 // records that are fetched ahead would fail with it
	}
	return room
}

// suspects reports whether the member has a record that has failed several times.
func (q *queue) suspects() bool {
	return slices.ContainsFunc(q.ready, func(l lot) bool { return l.loans[l.popped].Item.count >= suspect }) ||
		slices.ContainsFunc(q.readers, func(r *shareReader) bool { return r.loan != nil && r.loan.Item.count >= suspect })
}
