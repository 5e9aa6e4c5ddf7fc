package journal

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
)

// session implements link.
type session struct {
	s        *txn.Session
	k        brokers
	isLong   bool                 // it has begun while sending.Timeout asked for the long timeout
	topics   map[string]time.Time // that it has made the client track, with their last use
	suspects *suspects
}

// These end a session, because Kafka fixes the transaction timeout when a session begins.
var (
	errLongTimeout  = errors.New("the records of one database transaction did not reach Kafka in time")
	errUsualTimeout = errors.New("the sender returns to the usual transaction timeout")
)

func (l session) commit(ctx context.Context, units []sending.Unit) (receipt, error) {
	began := time.Now()
	if l.isLong && !l.k.timeout.IsLong(began) {
		return receipt{}, errUsualTimeout
	}
	last, err := l.write(ctx, units)
	now := time.Now()
	l.k.timeout.Took(began, now, units)
	_, isRejected := errors.AsType[sending.Rejection](err)
	needsMoreTime := !l.isLong && l.k.timeout.IsLong(now)
	if err != nil && !isRejected && needsMoreTime {
		return last, fmt.Errorf("%w: %w", errLongTimeout, err)
	}
	return last, err
}

// write commits the units, and begins with their suspects.
func (l session) write(ctx context.Context, units []sending.Unit) (last receipt, err error) {
	first, overtakes := l.suspects.find(units)
	if overtakes {
		err := l.transact(ctx, units, func(ctx context.Context, w writer) error {
			return cmp.Or(w.try(ctx, &units[0], first), errAccepted)
		})
		if err != errAccepted { // joined with another error, it means that the abort has failed
			return last, err
		}
		first = nil
	}

	err = l.transact(ctx, units, func(ctx context.Context, w writer) (err error) {
		if len(first) > 0 {
			if err := w.try(ctx, &units[0], first); err != nil {
				return err
			}
		}
		if err := w.submitAll(ctx, units, first); err != nil {
			return err
		}
		last, err = l.k.writeReceipts(ctx, w.tx, idsOf(units))
		return err
	})
	return last, err
}

// transact runs one transaction. It returns a sending.Rejection if a record of the units has made it fail.
func (l session) transact(ctx context.Context, units []sending.Unit, f func(context.Context, writer) error) error {
	ctx, stop := l.watchTopics(ctx, units)
	defer stop()
	var rejected rejections
	err := l.s.Do(ctx, func(ctx context.Context, tx *txn.Tx) error { return f(ctx, writer{tx, l.k, &rejected}) })

	r, indexes := rejected.result()
	l.suspects.note(units, indexes)
	if r != nil && txn.Class(err) == txn.Abortable {
		return *r
	}
	if err != nil && ctx.Err() != nil && txn.Class(err) == txn.Abortable {
		return context.Cause(ctx) // of watchTopics
	}
	return err
}

// close aborts an open transaction if the broker responds within a second. Otherwise the next session does.
func (l session) close() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	_ = l.s.Shutdown(ctx)
	l.untrack(time.Now())
}

// writer submits the records of units to a transaction.
type writer struct {
	tx       *txn.Tx
	k        brokers
	rejected *rejections
}

// try submits some records of a unit, and waits for their results.
func (w writer) try(ctx context.Context, u *sending.Unit, indexes []int) error {
	for _, at := range indexes {
		if err := w.submit(ctx, u.Records[at], w.noter(at)); err != nil {
			return err
		}
	}
	return w.tx.Flush(ctx)
}

// submitAll leaves out the records that try has submitted.
func (w writer) submitAll(ctx context.Context, units []sending.Unit, tried []int) error {
	note := w.noter(0)
	for i := range units {
		for at, r := range units[i].Records {
			if len(tried) > 0 && tried[0] == at {
				tried = tried[1:]
				continue
			}
			if len(units) == 1 { // only then is the index kept, so a full page needs no function for each record
				note = w.noter(at)
			}
			if err := w.submit(ctx, r, note); err != nil {
				return err
			}
		}
	}
	return nil
}

func (w writer) submit(ctx context.Context, r producer.Record, note func(producer.Ack, error)) error {
	err := w.tx.Submit(ctx, r, note)
	note(producer.Ack{Topic: r.Topic}, err)
	return err
}

// noter returns the callback for the record with an index.
func (w writer) noter(index int) func(producer.Ack, error) {
	return func(ack producer.Ack, err error) {
		if err != nil && ack.Topic != w.k.topic {
			w.rejected.add(w.k.rejectionOf(ack.Topic, err), index)
		}
	}
}
