package txn

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/txn/internal/machine"
	"github.com/ottla-kafka/ottla/txn/internal/turns"
)

// beginInTurn begins a transaction when the queue chooses this call. Only the call that has the turn watches the
// session, so a change of its state wakes one goroutine, however many wait.
func (s *Session) beginInTurn(ctx context.Context) (*Tx, error) {
	if ctx.Err() != nil {
		return s.Begin(ctx) // for its error
	}
	if _, err := s.otherDo(ctx); err != nil {
		return nil, err
	}

	hasTurn := make(chan struct{}, 1)
	call := &turns.Call{Arrived: time.Now(), Owner: hasTurn}
	call.Deadline, _ = ctx.Deadline()
	s.changeTurns(func() { s.turns.Join(call) })
	defer s.changeTurns(func() { s.turns.Leave(time.Now(), call) })
	for {
		select {
		case <-hasTurn:
		case <-ctx.Done():
			return nil, s.fail("Do", Abortable, fmt.Errorf("waiting for other calls of Do: %w", s.interrupted(ctx)))
		}
		if tx, yielded, err := s.useTurn(ctx, call); !yielded {
			return tx, err
		}
	}
}

// changeTurns changes the queue under the lock. If that passes the turn on, it wakes the new holder and returns true.
func (s *Session) changeTurns(change func()) (passed bool) {
	s.mu.Lock()
	before := s.turns.Holder()
	change()
	holder := s.turns.Holder()
	s.mu.Unlock()

	if holder == before || holder == nil {
		return false
	}
	holder.Owner.(chan struct{}) <- struct{}{} // has room: a call takes each signal before it can get the turn again
	return true
}

// useTurn begins a transaction when the last one has ended, unless the queue then prefers another call.
func (s *Session) useTurn(ctx context.Context, call *turns.Call) (tx *Tx, yielded bool, err error) {
	for {
		if err := s.awaitOtherDo(ctx, call.Arrived); err != nil {
			return nil, false, err
		}
		// The commit may be most of a transaction's time, so the queue chooses only after it.
		if err := s.awaitIdle(ctx); err != nil {
			return nil, false, err
		}
		if s.changeTurns(func() { s.turns.Yield(time.Now()) }) {
			return nil, true, nil
		}

		tx, err := s.begin(ctx, byDo)
		if ctx.Err() != nil || !errors.Is(err, ErrOpen) { // a transaction is open again when its commit has failed
			return tx, false, err
		}
	}
}

// otherDo returns the open transaction, or nil. It fails if a call of Do with this ctx must not wait for that.
func (s *Session) otherDo(ctx context.Context) (*Tx, error) {
	s.mu.Lock()
	tx, open := s.tx, s.hasOpen()
	s.mu.Unlock()

	switch {
	case s.transforming.Load():
		return nil, s.fail("Do", Abortable, errTransforming)
	case !open:
		return nil, nil
	case tx.by != byDo:
		return nil, s.fail("Do", Abortable, fmt.Errorf("%w; Commit or Abort it", ErrOpen))
	case ctx.Value(inside{tx}) != nil:
		return nil, s.fail("Do", Abortable, fmt.Errorf("%w: Do was called inside Do; use the Tx of the outer call", ErrOpen))
	}
	return tx, nil
}

// awaitOtherDo waits until the open transaction begins to end, if there is one.
func (s *Session) awaitOtherDo(ctx context.Context, called time.Time) error {
	other, err := s.otherDo(ctx)
	if other == nil {
		return err
	}

	limit := s.cfg.Timeout / 3
	waited := min(time.Since(called), time.Since(other.size.began))
	ctx, cancel := context.WithTimeoutCause(ctx, limit-waited,
		fmt.Errorf("%w after %s, a third of transaction.timeout.ms; is this call inside it?", ErrOpen, limit))
	defer cancel()
	err = s.await(ctx, func() bool { return s.tx != other || !s.isIn(machine.InTransaction, machine.Doomed) })
	if err != nil {
		return s.fail("Do", Abortable, fmt.Errorf("waiting for another call of Do: %w", err))
	}
	return nil
}
