package harness

import (
	"context"
	"errors"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/history"
	"github.com/ottla-kafka/ottla/groupmember"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// Tx is a recorded transaction, with the methods of txn.Tx.
type Tx struct {
	tx     *txn.Tx
	r      *Recorder
	h      *history.Txn
	commit *history.Call // started when the commit became possible; nil before that
	// done holds, by group, the offset after the last processed record. commits holds the matching offset commits,
	// which start with the transaction's commit.
	done    map[string]map[history.TopicPartition]int64
	commits map[string]*history.Call
}

// Begin calls s.Begin and records it.
func (r *Recorder) Begin(ctx context.Context, s *txn.Session) (*Tx, error) {
	tx, err := s.Begin(ctx)
	r.settle()
	if err != nil {
		return nil, err
	}
	return r.begun(tx), nil
}

func (r *Recorder) begun(tx *txn.Tx) *Tx {
	t := &Tx{tx: tx, r: r, h: r.Process.Begin(), done: map[string]map[history.TopicPartition]int64{}, commits: map[string]*history.Call{}}
	r.mu.Lock()
	r.last = t
	r.mu.Unlock()
	return t
}

// settle records the outcome of the previous transaction, if that was in doubt.
func (r *Recorder) settle() {
	r.mu.Lock()
	t := r.last
	r.last = nil
	r.mu.Unlock()
	if t != nil && t.commit != nil {
		t.ended(nil)
	}
}

// Do calls s.Do and records it.
func (r *Recorder) Do(ctx context.Context, s *txn.Session, f func(ctx context.Context, tx *Tx) error) error {
	var t *Tx
	err := s.Do(ctx, func(ctx context.Context, tx *txn.Tx) error {
		r.settle()
		t = r.begun(tx)
		err := f(ctx, t)
		if err == nil {
			t.committing()
		}
		return err
	})
	if t != nil {
		t.ended(err)
	}
	return err
}

// Pipe calls s.Pipe and records it. Each record counts as processed in its transaction.
func (r *Recorder) Pipe(ctx context.Context, s *txn.Session, c *consumer.Consumer,
	handle func(ctx context.Context, tx *Tx, rec consumer.Record) error, opts ...txn.PipeOption) error {
	var t *Tx
	over := func(err error) {
		if t != nil {
			t.ended(err)
			t = nil
		}
	}
	hooks := []txn.PipeOption{ // before the caller's own
		txn.OnCommit(func(int) { over(nil) }),
		txn.OnAbort(func(cause error) { over(cause); r.rewound() }),
	}
	group := c.Config().Group.ID
	err := s.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, rec consumer.Record) error {
		if t == nil || t.tx != tx {
			over(errors.New("another transaction has begun"))
			t = r.begun(tx)
		}
		t.Processed(group, rec)
		err := handle(ctx, t, rec)
		if err == nil {
			t.committing() // from now on Pipe may commit at any time
		}
		return err
	}, append(hooks, opts...)...)
	over(err)
	r.rewound()
	return err
}

// Processed records that the transaction processes an input record for a group. Pipe calls it itself.
func (t *Tx) Processed(group string, rec consumer.Record) {
	tp := history.TopicPartition(rec.TopicPartition())
	t.h.Processed(group, tp, rec.Offset)
	if t.done[group] == nil {
		t.done[group] = map[history.TopicPartition]int64{}
	}
	t.done[group][tp] = rec.Offset + 1
}

// Submit is txn.Tx.Submit.
func (t *Tx) Submit(ctx context.Context, rec producer.Record, done func(producer.Ack, error)) error {
	call := t.h.Send(rec.Topic, t.r.value(rec.Value))
	return submitted(call, t.tx.Submit(ctx, rec, recordResult(call, done)))
}

// Send is txn.Tx.Send.
func (t *Tx) Send(ctx context.Context, rec producer.Record) (producer.Ack, error) {
	call := t.h.Send(rec.Topic, t.r.value(rec.Value))
	ack, err := t.tx.Send(ctx, rec)
	recordResult(call, nil)(ack, err)
	return ack, err
}

// SendOffsets is txn.Tx.SendOffsets.
func (t *Tx) SendOffsets(ctx context.Context, group string, g groupmember.Generation, offsets map[groupmember.TopicPartition]groupmember.Offset) error {
	var list []history.Offset
	for tp, o := range offsets {
		list = append(list, history.Offset{TopicPartition: history.TopicPartition(tp), Offset: o.At})
	}
	call := t.h.CommitOffsets(group, list...)
	delete(t.done, group) // the explicit offsets replace them
	err := t.tx.SendOffsets(ctx, group, g, offsets)
	if err != nil {
		call.Info(err)
	} else {
		call.OK()
	}
	return err
}

// Tx returns the transaction itself, for calls that need no record.
func (t *Tx) Tx() *txn.Tx { return t.tx }

// Commit is txn.Tx.Commit.
func (t *Tx) Commit(ctx context.Context) error {
	t.committing()
	err := t.tx.Commit(ctx)
	t.ended(err)
	return err
}

// Abort is txn.Tx.Abort.
func (t *Tx) Abort(ctx context.Context) error {
	call := t.h.Abort()
	err := t.tx.Abort(ctx)
	if err != nil {
		call.Info(err)
	} else {
		call.OK()
	}
	if t.commit != nil {
		t.ended(errors.Join(errors.New("aborted"), err))
	}
	t.r.rewound()
	return err
}

// committing records that the transaction may be committed from now on.
func (t *Tx) committing() {
	if t.commit != nil {
		return
	}
	for group := range t.done {
		t.commits[group] = t.h.CommitOffsets(group)
	}
	t.commit = t.h.Commit()
}

// ended records the transaction's outcome as far as the session knows it. It trusts the error classes: after an
// Abortable or Fenced error, the transaction must never be committed.
func (t *Tx) ended(err error) {
	now, cancel := context.WithCancel(context.Background())
	cancel() // do not wait for the outcome
	committed, unknown := t.tx.Committed(now)
	class, aborted := txn.Class(err), !committed && unknown == nil
	switch {
	case committed:
		t.committing()
		t.offsets(nil)
		t.commit.OK()
	case t.commit == nil:
		if aborted {
			t.h.Abort().OK()
		}
	case errors.Is(unknown, txn.ErrOpen) && err != nil && t.tx.Err() == nil:
		// ctx ended before the commit began. The transaction is still open, and a later call records its outcome.
	case aborted, err != nil && class != txn.OutcomeUnknown:
		t.offsets(errNotCommitted)
		t.commit.Fail(errors.Join(errNotCommitted, err))
	default:
		t.offsets(errInDoubt)
		t.commit.Info(errors.Join(errInDoubt, err))
	}
	if err != nil {
		t.r.rewound()
	}
}

var (
	errNotCommitted = errors.New("the transaction was not committed")
	errInDoubt      = errors.New("the transaction is in doubt")
)

// offsets ends the implicit offset commits. After an error their outcome is unknown.
func (t *Tx) offsets(err error) {
	for group, call := range t.commits {
		var list []history.Offset
		for tp, offset := range t.done[group] {
			list = append(list, history.Offset{TopicPartition: tp, Offset: offset})
		}
		call.With(list...)
		if err != nil {
			call.Info(err)
		} else {
			call.OK()
		}
	}
}
