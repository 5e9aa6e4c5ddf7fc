package txn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/producer/seam"
	"github.com/ottla-kafka/ottla/txn/internal/machine"
)

// Tx is one transaction. Its methods may be called from any goroutine. Once it is committed or aborted, it
// accepts no more records or offsets: [Tx.Submit], [Tx.Send], [Tx.SendAll] and [Tx.SendOffsets] fail, usually with
// [ErrEnded]. [Tx.Committed] still reports the outcome, and a second [Tx.Commit] of a committed transaction returns
// nil.
type Tx struct {
	s      *Session
	serial uint64
	life   context.Context // ends with the transaction, or when it can only be aborted
	cancel context.CancelCauseFunc
	late   *lateness // nil outside of Pipe
	by     caller
	size   txSize

	rejected atomic.Pointer[error] // set by reject; Commit then fails

	consumersKnow atomic.Bool // settle has returned from the consumers, while settled is set before it calls them

	addOffsets func(context.Context, *Tx) error // the first step of Commit

	committing chan struct{} // capacity 1: held by Commit, so that one call cannot recall or hurry the commit of another

	mu           sync.Mutex
	abortErr     error
	outcome      machine.Outcome
	err          error // why it is not committed
	settled      bool  // the consumers have got the outcome
	endRequested bool  // Commit or Abort was called
	onCommit     []func()
}

// lateness lets a handler of Pipe finish its current record within Grace after Pipe's ctx has ended. Otherwise the
// records before it would have to be aborted too.
type lateness struct{ ctx, bounded context.Context }

// newTx returns the transaction that the machine begins next. s.mu is held.
func newTx(s *Session) *Tx {
	tx := &Tx{s: s, serial: s.m.Serial() + 1, committing: make(chan struct{}, 1), addOffsets: s.intakes.send}
	tx.life, tx.cancel = context.WithCancelCause(context.Background())
	tx.size.limit = s.byteLimit.next(s.m.Implicit())
	tx.size.began = time.Now()
	return tx
}

// step passes an event about this transaction to the machine. It drops the event if another goroutine has ended the
// transaction and begun the next, which the machine would apply it to.
func (tx *Tx) step(e machine.Event) {
	s := tx.s
	s.mu.Lock()
	if s.tx == tx {
		s.stepLocked(e)
	}
	s.unlock()
}

// Submit adds a record to the transaction and does not wait for the broker. done may be nil. See
// [producer.Producer.Submit].
//
// If Submit returns an error, the record is not in the transaction. If the record fails after Submit has returned nil,
// done gets the error. In both cases the transaction can only be aborted, and [Tx.Commit] fails. That also applies to a
// value that a [producer.Typed] cannot encode for the transaction.
func (tx *Tx) Submit(ctx context.Context, r producer.Record, done func(producer.Ack, error)) error {
	if ctx.Err() != nil {
		if tx.late == nil || tx.late.ctx.Err() == nil {
			return tx.reject(tx.notSubmitted("Submit", ctx))
		}
		ctx = tx.late.bounded
	}
	if err := tx.s.p.Submit(ctx, tx.serial, r, done); err != nil {
		return tx.reject(tx.refused("Submit", err))
	}
	tx.size.bytes.Add(int64(sizeOf(&r)))
	return nil
}

// Send adds a record to the transaction and waits until the broker has it. If ctx is done first, Send returns an error.
// The record may still be part of the transaction, unless that error matches [producer.ErrNotWritten]. If it is not,
// [Tx.Commit] fails.
func (tx *Tx) Send(ctx context.Context, r producer.Record) (producer.Ack, error) {
	if ctx.Err() != nil {
		return producer.Ack{}, tx.reject(tx.notSubmitted("Send", ctx))
	}
	ack, err := tx.s.p.Send(ctx, tx.serial, r)
	if err != nil {
		return ack, tx.reject(tx.refused("Send", err))
	}
	return ack, nil
}

// SendAll adds many records to the transaction and waits until the brokers have them. It returns how many records were
// acknowledged. If one of them fails, so does [Tx.Commit]. See [producer.Producer.SendAll].
func (tx *Tx) SendAll(ctx context.Context, records iter.Seq[producer.Record]) (acked int, err error) {
	if ctx.Err() != nil {
		return 0, tx.reject(tx.notSubmitted("SendAll", ctx))
	}
	acked, err = tx.s.p.SendAll(ctx, tx.serial, records)
	if err != nil {
		return acked, tx.reject(tx.refused("SendAll", err))
	}
	return acked, nil
}

// Flush waits until the brokers have acknowledged or rejected all submitted records. You need not call it before
// [Tx.Commit], which also waits for them.
func (tx *Tx) Flush(ctx context.Context) error {
	if ctx.Err() != nil {
		return tx.s.fail("Flush", Abortable, context.Cause(ctx))
	}
	if err := tx.s.p.FlushWait(ctx); err != nil {
		return tx.refused("Flush", err)
	}
	return tx.s.noteResult(tx.Err())
}

// notSubmitted returns the error for a record whose ctx had ended before it was submitted.
func (tx *Tx) notSubmitted(op string, ctx context.Context) error {
	return tx.refused(op, fmt.Errorf("%w: %w", producer.ErrNotWritten, context.Cause(ctx)))
}

// refused wraps an error of the producer. An error of the session or the transaction takes precedence.
func (tx *Tx) refused(op string, err error) error {
	if over := tx.s.overErr(op); over != nil {
		return over
	}
	if errors.Is(err, seam.ErrOver) {
		if abortErr := tx.doomedBy(); abortErr != nil {
			return tx.s.fail(op, Abortable, fmt.Errorf("%w: %w", err, abortErr))
		}
		err = fmt.Errorf("%w (%s): %w", ErrEnded, tx.knownOutcome(), err)
	}
	return tx.s.failed(op, Abortable, err)
}

// Commit sends the buffered records, waits until the brokers have acknowledged all records, and commits. If it returns
// nil, read_committed readers see all records of the transaction.
//
// After an error, [Class] tells you what to do. For [Abortable], call [Tx.Abort]. For [OutcomeUnknown], call
// [Tx.Committed], or call Commit again. After OutcomeUnknown the session also finishes the transaction by itself, and
// the next [Session.Begin] waits for that. If ctx is done while records are still in flight, the transaction stays
// open, and you may call Commit again.
func (tx *Tx) Commit(ctx context.Context) error { return tx.s.noteResult(tx.commit(ctx)) }

func (tx *Tx) commit(ctx context.Context) error {
	s := tx.s
	tx.markEnding()
	if !tx.awaitOtherCommit(ctx) {
		return s.failed("Commit", OutcomeUnknown, fmt.Errorf("another call is still committing: %w", context.Cause(ctx)))
	}
	defer func() { <-tx.committing }()
	if err := tx.open("Commit"); err != nil {
		return err
	}
	if tx.knownOutcome() == machine.Open {
		if ctx.Err() != nil {
			return tx.uncommitted(context.Cause(ctx))
		}
		tx.step(machine.CommitAsked{})
		err := tx.incomplete()
		if err == nil {
			err = tx.addOffsets(ctx, tx)
		}
		if err != nil {
			tx.step(machine.Spoiled{Err: err})
		} else {
			tx.step(machine.CommitAllowed{})
		}
	}
	err := s.await(ctx, func() bool { return tx.decided() || tx.needsAbort() || s.ended() })
	if err != nil {
		tx.recall()
	}
	return tx.committed(ctx, err)
}

// awaitOtherCommit takes tx.committing. It returns false if it has to wait, and ctx ends first.
func (tx *Tx) awaitOtherCommit(ctx context.Context) bool {
	select {
	case tx.committing <- struct{}{}:
		return true
	default:
	}
	select {
	case tx.committing <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

// open returns why op (Commit or Abort) can no longer end the transaction. It returns nil if it can, or if the outcome
// is unknown.
func (tx *Tx) open(op string) error {
	s := tx.s
	s.mu.Lock()
	current, state := s.tx == tx, s.m.State()
	s.mu.Unlock()
	switch out, err := tx.result(); {
	case out == machine.Committed && op == "Commit":
		return nil
	case out == machine.Aborted && op == "Abort" && current:
		return nil
	case out == machine.Aborted && err != nil:
		return err
	case out == machine.Aborted || out == machine.Committed || !current:
		return s.fail(op, Abortable, fmt.Errorf("%w: it is %s", ErrEnded, out))
	case state == machine.Doomed && op == "Commit":
		return tx.Err()
	}
	return nil
}

// recall withdraws a commit whose caller has stopped waiting, unless its EndTxn may have been sent.
func (tx *Tx) recall() {
	s := tx.s
	s.mu.Lock()
	defer s.unlock()
	if s.tx != tx {
		return
	}
	var events []machine.Event
	if air := s.m.Air(); air != nil && air.Commit() && air.Owner.(*attempt).revoke() {
		events = append(events, machine.Failed{Request: air, Err: errRevoked})
	}
	s.stepLocked(append(events, machine.CommitRecalled{})...)
}

// committed returns the result of Commit. cause is why the wait ended early, or nil.
func (tx *Tx) committed(ctx context.Context, cause error) error {
	out, err := tx.result()
	switch out {
	case machine.Committed:
		_ = tx.settle(ctx)
		return nil
	case machine.Aborted:
		return cmp.Or(err, tx.s.fail("Commit", Abortable, ErrAborted)) // another goroutine may have called Abort
	case machine.InDoubt:
		if err != nil {
			return errors.Join(err, tx.lookUp(ctx))
		}
		return tx.s.failed("Commit", OutcomeUnknown, fmt.Errorf("no response to EndTxn: %w", cause))
	}
	return tx.uncommitted(fmt.Errorf("the brokers do not have all records and offsets yet: %w", cause))
}

// uncommitted returns why an open transaction was not committed: its abortable error, the end of the session, or else
// cause.
func (tx *Tx) uncommitted(cause error) error {
	return cmp.Or(tx.Err(), tx.s.overErr("Commit"), tx.s.failed("Commit", Abortable, cause))
}

// Abort ends the transaction, and read_committed readers see none of its records. If ctx is done first, the abort
// continues in the background, and the next [Session.Begin] waits for it.
//
// A transaction cannot be aborted while its commit request is waiting for a response. In that case, Abort waits for the
// response, and fails if the commit has succeeded.
func (tx *Tx) Abort(ctx context.Context) error { return tx.s.noteResult(tx.abort(ctx, ErrAborted)) }

func (tx *Tx) abort(ctx context.Context, cause error) error {
	s := tx.s
	tx.markEnding()
	if err := tx.open("Abort"); err != nil {
		return err
	}
	if tx.knownOutcome() == machine.Open {
		tx.step(machine.AbortAsked{Cause: s.fail("Abort", Abortable, cause)})
	}
	err := s.await(ctx, func() bool { return tx.decided() || s.ended() })
	out, why := tx.result()
	switch {
	case out == machine.Committed:
		_ = tx.settle(ctx)
		return s.failed("Abort", OutcomeUnknown, errors.New("the transaction is committed: the response to its commit was lost"))
	case out == machine.InDoubt && why != nil:
		return errors.Join(why, tx.lookUp(ctx))
	case err != nil && out == machine.InDoubt:
		return s.failed("Abort", OutcomeUnknown, err)
	case err != nil && out == machine.Open:
		return s.failed("Abort", Abortable, fmt.Errorf("the abort has no response yet; it continues, and the next Begin waits for it: %w", err))
	}
	if over := s.overErr("Abort"); over != nil {
		return over
	}
	if err := tx.settle(ctx); err != nil {
		return s.failed("Abort", Abortable, fmt.Errorf("aborted, but the consumer could not go back to the committed offsets: %w", err))
	}
	return nil
}

// settle passes the transaction's outcome to the consumers, once.
func (tx *Tx) settle(ctx context.Context) error {
	tx.mu.Lock()
	out, first := tx.outcome, !tx.settled
	if out == machine.Committed || out == machine.Aborted {
		tx.settled = true
	}
	tx.mu.Unlock()
	switch {
	case !first:
	case out == machine.Committed:
		defer tx.consumersKnow.Store(true)
		tx.s.intakes.settle()
	case out == machine.Aborted:
		defer tx.consumersKnow.Store(true)
		return tx.s.intakes.rewind(ctx)
	}
	return nil
}

// lookUpLimit limits lookUp. It can be short, because fencing a session also ends its transaction.
const lookUpLimit = 5 * time.Second

// lookUp rewinds the consumers to their groups' committed offsets, once. It is for a session that has ended and will
// never learn the transaction's outcome. Otherwise the consumer's next session could repeat committed work.
func (tx *Tx) lookUp(ctx context.Context) error {
	tx.mu.Lock()
	first := !tx.settled
	tx.settled = true
	tx.mu.Unlock()
	if !first {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, lookUpLimit)
	defer cancel()
	if err := tx.s.intakes.rewind(ctx); err != nil {
		return fmt.Errorf("the committed offsets of the consumer are not known either: %w", err)
	}
	return nil
}

// Err returns why the transaction can only be aborted, or nil while it can be committed.
func (tx *Tx) Err() error {
	if err := tx.doomedBy(); err != nil || tx.knownOutcome() != machine.Open {
		return err
	}
	return tx.incomplete()
}

// doomedBy returns the abortable error of the machine, or nil.
func (tx *Tx) doomedBy() error {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	return tx.abortErr
}

// Context returns a context that is canceled when the transaction ends, or as soon as the transaction can only be
// aborted. Its cause is the error that Err returns, or [ErrEnded]. A record that was rejected before it reached the
// buffer does not cancel the context, because its caller has got the error.
func (tx *Tx) Context() context.Context { return tx.life }

// Committed reports whether the transaction is committed. Use it after an error of class [OutcomeUnknown]: it waits for
// the broker's response for as long as ctx allows. It works even if the session has since begun other transactions.
//
//	if err := tx.Commit(ctx); txn.Class(err) == txn.OutcomeUnknown {
//		committed, err := tx.Committed(context.Background())
//		...
//
// The error matches [ErrOpen] if neither [Tx.Commit] nor [Tx.Abort] was called. It is of class OutcomeUnknown if ctx is
// done first. If the session was fenced before the response arrived, the error is of class OutcomeUnknown and also
// matches [ErrFenced]. In that case, only reading the output topics shows whether the transaction is committed.
func (tx *Tx) Committed(ctx context.Context) (bool, error) {
	s := tx.s
	waited := s.await(ctx, func() bool {
		out, _, over := tx.ending()
		switch out {
		case machine.Open:
			return s.tx != tx || !s.isIn(machine.Committing, machine.Aborting)
		case machine.InDoubt:
			return over || s.ended()
		}
		return true
	})
	switch out, err := tx.result(); {
	case out == machine.Committed:
		return true, nil
	case out == machine.Aborted:
		return false, nil
	case out == machine.InDoubt && err != nil:
		return false, err
	case out == machine.InDoubt:
		return false, s.failed("Committed", OutcomeUnknown, fmt.Errorf("no response to EndTxn: %w", waited))
	case waited != nil:
		return false, s.failed("Committed", OutcomeUnknown, fmt.Errorf("the transaction is still ending: %w", waited))
	}
	return false, s.fail("Committed", Abortable, fmt.Errorf("%w: neither Commit nor Abort has ended it", ErrOpen))
}

// knownOutcome returns the transaction's outcome, as far as it is known.
func (tx *Tx) knownOutcome() machine.Outcome {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	return tx.outcome
}

// decided reports whether the transaction is known to be committed or aborted.
func (tx *Tx) decided() bool {
	out := tx.knownOutcome()
	return out == machine.Committed || out == machine.Aborted
}

// needsAbort reports whether the transaction has failed, and its caller must abort it. One that was in doubt is
// aborted by the machine.
func (tx *Tx) needsAbort() bool {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	return tx.abortErr != nil && tx.outcome == machine.Open
}

func (tx *Tx) markEnding() {
	tx.mu.Lock()
	tx.endRequested = true
	tx.mu.Unlock()
}

// endedByCaller reports whether Commit or Abort has ended the transaction, rather than the end of its session.
func (tx *Tx) endedByCaller() bool {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	return tx.endRequested && tx.outcome != machine.Open
}

// ending returns the outcome, and whether the consumers have got it. over means that it will stay unknown.
func (tx *Tx) ending() (out machine.Outcome, settled, over bool) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	return tx.outcome, tx.settled, tx.outcome == machine.InDoubt && tx.err != nil
}

func (tx *Tx) result() (machine.Outcome, error) {
	tx.mu.Lock()
	defer tx.mu.Unlock()
	return tx.outcome, tx.err
}

// setAbortable records the error after which the transaction can only be aborted. The session's lock is held, as for
// finished.
func (tx *Tx) setAbortable(err error) {
	tx.mu.Lock()
	tx.abortErr = err
	tx.mu.Unlock()
	tx.cancel(err)
}

func (tx *Tx) finished(out machine.Outcome, err error) {
	tx.mu.Lock()
	tx.outcome, tx.err = out, err
	if out == machine.Committed {
		for _, f := range tx.onCommit {
			f()
		}
	}
	if tx.abortErr == nil && out == machine.Aborted { // aborted by the end of the session, without an earlier error
		tx.abortErr = err
	}
	tx.mu.Unlock()
	tx.cancel(cmp.Or(err, ErrEnded))
}
