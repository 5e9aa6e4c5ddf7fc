package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/machine"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer"
	intake "github.com/ottla-kafka/ottla/consumer/seam"
	"github.com/ottla-kafka/ottla/wire"
)

// A failed handler may have written part of its output, and only an abort undoes that. So a pipe remembers the failure
// and aborts. When the record is delivered again, the pipe calls the handler once more, or writes the dead letter
// instead.

// retries is what a pipe remembers of failures from one transaction to the next.
type retries struct {
	notes  map[recordID]*note
	outage intake.Outage
	resume time.Time // backoff: no record is read before this time

	warning wait.Every // limits warnings about dead letters
	unheard int        // dead letters since the last warning
}

type recordID struct {
	consumer.TopicPartition
	topic  wire.UUID
	offset int64
}

func idOf(r *consumer.Record) recordID {
	return recordID{r.TopicPartition(), intake.TopicIDOf(*r), r.Offset}
}

// note is the retry state of a record whose handler call has failed.
type note struct {
	attempts int
	err      error
	dead     bool // it gets no more attempts
	down     bool // its last failure was Unavailable
	most     int  // size of the largest batch that it may be in; 0: any
}

// noteOf returns the note about a record, or the zero one.
func (x *retries) noteOf(r *consumer.Record) note {
	if n := x.notes[idOf(r)]; n != nil {
		return *n
	}
	return note{}
}

func (x *retries) change(r *consumer.Record) *note {
	if x.notes == nil {
		x.notes = map[recordID]*note{}
	}
	id := idOf(r)
	if x.notes[id] == nil {
		x.notes[id] = &note{}
	}
	return x.notes[id]
}

// retried wraps a handler's error after which the pipe aborts and continues.
type retried struct{ *HandlerError }

func (r retried) Unwrap() error { return r.HandlerError }

// call gives one or more records to the handler.
type call func(ctx context.Context, rs []consumer.Record) error

// process passes records to the handler, and writes those without attempts left to the dead-letter topic. batch says
// that the handler may return BatchErrors.
func (t *round) process(rs []consumer.Record, batch bool, handle call) error {
	x := &t.p.retries
	if len(x.notes) == 0 {
		return t.attempt(t.handling, rs, batch, handle)
	}
	if slices.ContainsFunc(rs, func(r consumer.Record) bool { return x.notes[idOf(&r)] != nil }) {
		defer t.stopReading(errDue) // commit soon, or the next failure would undo this work too
	}
	var part []consumer.Record
	most, attempts := len(rs), 0
	flush := func() (err error) {
		if len(part) > 0 {
			err = t.attempt(intake.WithAttempt(t.handling, attempts+1), part, batch, handle)
		}
		part = nil
		most = len(rs)
		attempts = 0
		return err
	}
	for i := range rs {
		n := x.noteOf(&rs[i])
		if n.dead {
			if err := t.writeDeadLetter(&rs[i], n.attempts, n.err); err != nil {
				return err
			}
			continue
		}
		limit := cmp.Or(n.most, len(rs))
		if len(part) >= min(most, limit) {
			if err := flush(); err != nil {
				return err
			}
		}
		part = append(part, rs[i])
		most = min(most, limit)
		attempts = max(attempts, n.attempts)
	}
	return flush()
}

// attempt calls the handler once. An error means that the transaction is to be aborted.
func (t *round) attempt(ctx context.Context, rs []consumer.Record, batch bool, handle call) error {
	given := rs
	if batch {
		given = slices.Clone(rs) // the handler may reorder it
	}
	err := handle(ctx, given)
	if err == nil {
		return nil
	}
	whole, each, wrong := intake.Classify(err, len(rs))
	if !batch {
		each, wrong = nil, nil
	}
	first := slices.IndexFunc(each, func(f intake.Failure) bool { return f.Err != nil })
	if each != nil && first < 0 {
		return nil
	}
	cause := t.failed(&rs[max(first, 0)], cmp.Or(wrong, err))
	failure, ok := cause.(*HandlerError)
	if !ok || wrong != nil {
		return cause
	}
	if errors.As(err, new(undecoded)) && !whole.Down && t.p.o.deadLetter != "" {
		return t.writeDeadLetter(&rs[0], 1, whole.Err)
	}
	if !t.p.noteFailure(rs, whole, each) {
		return failure
	}
	return retried{failure}
}

// noteFailure records what to do with the records of a failed call when they are delivered again. It returns false if
// the pipe must end.
func (p *pipe) noteFailure(rs []consumer.Record, whole intake.Failure, each []intake.Failure) bool {
	x, now := &p.retries, time.Now()
	if each == nil {
		spent := func(r consumer.Record) bool { return p.isLast(x.noteOf(&r).attempts+1, whole) }
		if len(rs) > 1 && !whole.Down && whole.Delay == 0 && p.o.deadLetter != "" && slices.ContainsFunc(rs, spent) {
			for i := range rs { // halve the batch: one bad record must not send the others to the DLQ
				x.change(&rs[i]).most = (len(rs) + 1) / 2
			}
			return true
		}
		each = slices.Repeat([]intake.Failure{whole}, len(rs))
	}
	var wait, delay time.Duration
	down := false
	for i, f := range each {
		if f.Err == nil {
			continue
		}
		n := x.change(&rs[i])
		n.down = f.Down
		if f.Down {
			down, delay = true, max(delay, f.Delay)
			continue
		}
		n.attempts, n.err = n.attempts+1, f.Err
		n.dead = p.isLast(n.attempts, f)
		if !n.dead {
			seam.MeterOf(p.s.cl).RecordRetries.Add(1)
			wait = max(wait, cmp.Or(f.Delay, handlerBackoff.After(n.attempts, &p.rand)))
		} else if p.o.deadLetter == "" {
			return false
		}
	}
	if down {
		x.outage.Failed(now, true, delay) // no warning here, since each abort logs one
		wait = max(wait, x.outage.Next().Sub(now))
	}
	x.resume = now.Add(wait)
	return true
}

// handlerBackoff equals the default backoff of consumer.Run.
var handlerBackoff = machine.Backoff{First: 100 * time.Millisecond, Most: 10 * time.Second}

// isLast reports whether a record gets no attempt after this one.
func (p *pipe) isLast(attempt int, f intake.Failure) bool {
	limit := 1
	if p.o.attempts != nil {
		limit = *p.o.attempts
	} else if p.o.deadLetter != "" || f.Delay > 0 {
		limit = consumer.DefaultRunOptions().Attempts
	}
	return f.Permanent || attempt >= limit
}

// writeDeadLetter writes a dead letter in the transaction.
func (t *round) writeDeadLetter(r *consumer.Record, attempts int, cause error) error {
	p := t.p
	if err := t.tx.Submit(t.handling, intake.DeadLetter(*r, p.o.deadLetter, p.c.Config().Group.ID, attempts, cause), nil); err != nil {
		return t.failed(r, fmt.Errorf("%w; writing it to %s: %w", cause, p.o.deadLetter, err))
	}
	t.deadLetters++
	if t.deadLetters == 1 {
		t.firstDeadLetter = &HandlerError{TopicPartition: r.TopicPartition(), Offset: r.Offset, Err: cause}
	}
	return nil
}

// settled runs after a commit. It reports dead letters, and drops the retry state of committed records.
func (t *round) settled() {
	p, x := t.p, &t.p.retries
	if t.deadLetters > 0 {
		seam.MeterOf(p.s.cl).DeadLetters.Add(int64(t.deadLetters))
		x.unheard += t.deadLetters
		if x.warning.Due(time.Now(), time.Minute) {
			p.s.cl.Logger().Warn("kafka transactions: a record could not be processed and is in the dead-letter topic", "transactional.id", p.s.ID(),
				"topic", t.firstDeadLetter.Topic, "partition", t.firstDeadLetter.Partition, "offset", t.firstDeadLetter.Offset, "error", t.firstDeadLetter.Err, "records", x.unheard)
			x.unheard = 0
		}
	}
	if len(x.notes) == 0 {
		return
	}
	positions := map[consumer.TopicPartition]int64{}
	for _, part := range p.c.Partitions() {
		positions[part.TopicPartition] = part.Position
	}
	down := false
	maps.DeleteFunc(x.notes, func(id recordID, n *note) bool {
		at, read := positions[id.TopicPartition]
		gone := !read || at > id.offset
		down = down || (n.down && !gone)
		return gone
	})
	if !down {
		x.outage = intake.Outage{}
	}
}

// rest waits for the next attempt. No record is in progress, so a rebalance is not delayed. It returns early if ctx,
// the session or the consumer ends.
func (p *pipe) rest(ctx context.Context) {
	step := min(time.Second, p.c.Config().Group.MaxPollInterval/4+1)
	for left := time.Until(p.retries.resume); left > 0 && intake.Rest(p.c) == nil; left = time.Until(p.retries.resume) {
		select {
		case <-time.After(min(left, step)):
		case <-ctx.Done():
			return
		case <-p.s.life.Done():
			return
		}
	}
}
