package txn

import (
	"context"
	"errors"
	"fmt"
)

// Do runs f in a transaction. It commits if f returns nil. It aborts if f returns an error or panics; the panic then continues.
// The ctx of f also ends when the transaction can only be aborted.
//
// Do does not run f again. Class tells you whether you may; after Abortable, run Do again with the same work. The error is that
// of f, joined with that of the abort, or that of the commit. If f calls Commit or Abort itself, Do returns what f returns.
//
// Concurrent calls take turns in the order of their arrival, each within its ctx. A call that would miss its deadline
// may pass those with time to spare. While calls miss their deadlines, one with too little time left for a transaction
// lets later ones go first.
//
// Do fails with ErrOpen at once if it gets the ctx of a running f, if Begin or Pipe has a transaction open, or while
// Transform runs. It also does after a third of TransactionTimeout behind one transaction, so that a call from f with
// another ctx cannot hang.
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
