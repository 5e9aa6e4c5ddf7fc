package txn

import (
	"context"
	"errors"
	"fmt"
)

// Do runs f in a transaction. It commits if f returns nil. It aborts if f returns an error or panics; the panic then
// continues. The ctx of f is also canceled as soon as the transaction can only be aborted.
//
// Do never retries f. [Class] tells you whether you may: after an [Abortable] error, call Do again with the same work.
// If f fails, Do returns the error of f, joined with any error from the abort. Otherwise it returns the error from the
// commit. If f calls [Tx.Commit] or [Tx.Abort] itself, Do returns what f returns.
//
// Concurrent calls run one at a time, in the order of their arrival, and each waits only until its ctx is done. A call
// that would otherwise miss its deadline may overtake calls that have time to spare. While calls are missing their
// deadlines, a call with too little time left for a transaction lets later calls go first.
//
// Do fails immediately with [ErrOpen] if it is called with the ctx of a running f, if [Session.Begin] or [Session.Pipe]
// has a transaction open, or while [Session.Transform] is running. It also fails with ErrOpen after waiting a third of
// [TransactionTimeout] for a single transaction. This keeps a nested call from hanging if f passes it a different ctx.
func (s *Session) Do(ctx context.Context, f func(ctx context.Context, tx *Tx) error) error {
	tx, err := s.beginInTurn(ctx)
	if err != nil {
		return err
	}
	err = tx.run(ctx, f)
	if tx.endedByCaller() {
		return err
	}
	if err == nil {
		err = tx.Commit(ctx)
		if Class(err) != Abortable {
			return err
		}
	}
	return worst(err, tx.Abort(ctx))
}

// inside is the key that marks the ctx of a transaction's function.
type inside struct{ tx *Tx }

// run calls f, and aborts the transaction if f panics or ends its goroutine.
func (tx *Tx) run(ctx context.Context, f func(ctx context.Context, tx *Tx) error) error {
	inner, cancel := context.WithCancelCause(context.WithValue(ctx, inside{tx}, true))
	defer cancel(nil)
	stop := context.AfterFunc(tx.Context(), func() { cancel(context.Cause(tx.Context())) })
	defer stop()
	returned := false
	defer func() {
		if !returned { // a panic or runtime.Goexit, which continues after the abort
			_ = tx.abort(ctx, fmt.Errorf("%w: the function given to Do panicked", ErrAborted))
		}
	}()
	err := f(inner, tx)
	returned = true
	return err
}

// worst joins two errors with the more serious class first, because Class looks at the first one.
func worst(err, other error) error {
	if Class(other) > Class(err) {
		return errors.Join(other, err)
	}
	if other == nil {
		return err
	}
	return errors.Join(err, other)
}
