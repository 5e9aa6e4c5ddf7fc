package txn

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/producer/seam"
	"github.com/ottla-kafka/ottla/txn/internal/writing"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// writerTx makes one transaction of a Writer, on a goroutine of its own. It reports what happens to the machine.
type writerTx struct {
	w      *Writer
	s      *Session
	ctx    context.Context // once it has ended, the transaction commits only if its EndTxn may have been sent
	cancel context.CancelFunc
	turn   context.Context // of its abort; ends when the session is found to be blocked
	leave  context.CancelFunc

	fillsBatches bool // the brokers are slow, so each request counts

	began time.Time
	bytes int64
	acks  map[*writerCall][]producer.Ack // of calls with interceptors. A late callback must not reach the next attempt

	mu       sync.Mutex // for the callbacks of records, and for watch
	targets  map[writing.Target]bool
	missing  map[writing.Target]bool
	rejected map[*writing.Call]error
	stalled  map[string]error // see writing.Failure
	blocked  bool
	watcher  *time.Timer
}

func newWriterTx(w *Writer, s *Session) *writerTx {
	t := &writerTx{w: w, s: s, began: time.Now(), acks: map[*writerCall][]producer.Ack{},
		targets: map[writing.Target]bool{}, missing: map[writing.Target]bool{}, rejected: map[*writing.Call]error{},
		stalled: map[string]error{}}
	t.turn, t.leave = context.WithCancel(w.life)
	t.ctx, t.cancel = context.WithCancel(t.turn)
	return t
}

func (t *writerTx) run() {
	w := t.w
	t.mu.Lock()
	t.watcher = time.AfterFunc(watchEvery, t.watch)
	t.mu.Unlock()
	defer t.stopWatching()

	tx, err := t.write()
	if Class(err) == OutcomeUnknown {
		w.step(w.m.InDoubt)
		err = t.awaitOutcome(tx)
	}
	switch Class(err) {
	case none:
		t.committed(tx)
	case OutcomeUnknown:
		w.step(func() { w.m.Failed(time.Now(), writing.Failure{Cause: writing.Undecided, Err: err}) })
	default:
		t.abort(tx, err)
	}
}

// write begins, fills and commits the transaction. tx is nil if it has not begun.
func (t *writerTx) write() (tx *Tx, err error) {
	defer t.cancel()
	tx, err = t.s.Begin(t.ctx)
	if err != nil {
		return nil, err
	}
	if t.fillsBatches {
		defer t.s.p.(requestSizer).FillBatches()()
	}
	for calls := t.take(); len(calls) > 0; calls = t.take() {
		for _, c := range calls {
			if err := t.submit(tx, c.Owner.(*writerCall)); err != nil {
				return tx, err
			}
		}
	}
	return tx, tx.Commit(t.ctx)
}

func (t *writerTx) take() (calls []*writing.Call) {
	w := t.w
	w.step(func() { calls = w.m.Take(w.byteLimit.most) })

	t.mu.Lock()
	defer t.mu.Unlock()
	for _, c := range calls {
		t.bytes += c.Bytes
		for _, to := range c.Targets {
			t.targets[to] = true
		}
	}
	return calls
}

func (t *writerTx) submit(tx *Tx, c *writerCall) error {
	check := func(_ producer.Ack, err error) {
		if err != nil && namesRecord(err) {
			t.reject(c, err)
		}
	}
	var acks []producer.Ack
	if len(c.ends) > 0 {
		acks = make([]producer.Ack, len(c.records))
		t.acks[c] = acks
	}

	p := t.s.p.(stepwise)
	for i := range c.records {
		done := check
		if acks != nil {
			done = func(ack producer.Ack, err error) {
				acks[i] = ack
				check(ack, err)
			}
		}
		err := p.Enqueue(t.ctx, tx.serial, &c.records[i], done)
		if err == nil {
			continue
		}
		isOfSession := errors.Is(err, seam.ErrOver) || errors.Is(err, producer.ErrBufferFull)
		if !isOfSession && t.ctx.Err() == nil { // its topic has changed since the checks
			t.reject(c, err)
		}
		return tx.refused("Send", err)
	}
	return nil
}

func (t *writerTx) reject(c *writerCall, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.rejected[&c.Call] = cmp.Or(t.rejected[&c.Call], err)
}

// awaitOutcome is for a commit without a response, which the session repeats by itself. It returns nil if that succeeds.
func (t *writerTx) awaitOutcome(tx *Tx) error {
	committed, err := tx.Committed(t.w.life)
	if committed || err != nil {
		return err
	}
	_, err = tx.result()
	return cmp.Or(err, t.s.fail("Commit", Abortable, ErrAborted))
}

func (t *writerTx) committed(tx *Tx) {
	w := t.w
	t.s.mu.Lock()
	took := tx.size.flushed.Sub(t.began)
	t.s.mu.Unlock()
	w.step(func() {
		for c, acks := range t.acks {
			c.acks = acks
		}
		w.byteLimit.committed(t.bytes, took, w.cfg.writeTime())
		w.wrote = took
		w.m.Committed()
	})
}

// abort ends a transaction that has failed with err. Its records have their results only after that.
func (t *writerTx) abort(tx *Tx, err error) {
	w := t.w
	age := time.Since(t.began)
	if errors.Is(err, context.Canceled) { // its callers may have left before the first watch
		t.noteRefusals(false)
	}
	w.step(w.m.Aborting)
	if tx != nil {
		err = cmp.Or(tx.doomedBy(), err) // the first cause, and not that of a record which came after it
		_ = tx.Abort(t.turn)             // it fails only if the session or the writer ends, which aborts too
	}

	f := t.failure(err)
	if f.Blocked {
		t.s.Abandon() // the start of its successor aborts the transaction, and tells when the markers are written
	}
	w.step(func() {
		w.byteLimit.aborted(t.bytes, age, w.cfg.Timeout, err)
		w.m.Failed(time.Now(), f)
	})
}

func (t *writerTx) failure(err error) writing.Failure {
	if errors.Is(err, errcode.OperationNotAttempted) { // all that a coordinator's error shows of a deleted topic
		t.w.cl.RefreshMetadata()
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.findMissing()
	f := writing.Failure{Cause: causeOf(err), Err: err, Rejected: maps.Clone(t.rejected), Missing: maps.Clone(t.missing),
		Blocked: t.blocked, Stalled: maps.Clone(t.stalled), Oversize: t.oversize()}
	switch {
	case len(f.Rejected)+len(f.Missing)+len(f.Stalled) > 0:
		f.Cause = writing.Records
	case f.Blocked:
		f.Cause = writing.Passing
	case errors.Is(err, context.Canceled): // it also has the last error of a wait, which is not the cause
		f.Cause = writing.Interrupted
	}
	if topic := refusedTopic(err); topic != "" && f.Cause == writing.Records {
		f.Refused = map[string]error{topic: err}
	}
	return f
}

// oversize returns the records that were rejected for their size. With compression, a larger one might still fit.
// t.mu is held.
func (t *writerTx) oversize() (list []writing.Oversize) {
	if cmp.Or(t.w.cfg.Producer.Compression, producer.None) != producer.None {
		return nil
	}
	for c, err := range t.rejected {
		op, _ := errors.AsType[*client.OpError](err)
		if op == nil || !errors.Is(err, errcode.MessageTooLarge) {
			continue
		}
		o := writing.Oversize{Topic: op.Topic, Err: op}
		for i, to := range c.Targets {
			if to.Topic == op.Topic {
				o.Bytes = max(o.Bytes, c.Sizes[i])
			}
		}
		list = append(list, o)
	}
	return list
}
