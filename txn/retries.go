package txn

import (
	"context"
	"errors"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/client/seam/wait"
)

// This file is for the code that ends and repeats transactions on behalf of the application.

// commitUntilKnown is Commit, repeated while the outcome is unknown. Its error is of class OutcomeUnknown only if ctx or
// the session has ended.
func (tx *Tx) commitUntilKnown(ctx context.Context, rand *backoff.Rand) error {
	for attempt := 1; ; attempt++ {
		err := tx.Commit(ctx)
		if Class(err) != OutcomeUnknown || ctx.Err() != nil || errors.Is(err, ErrFenced) {
			return err
		}
		tx.s.backOff(ctx, attempt, rand)
	}
}

// backOff waits after consecutive failures. Jitter spreads out the sessions that one rebalance has aborted.
func (s *Session) backOff(ctx context.Context, failures int, rand *backoff.Rand) {
	cfg := s.cl.Config()
	delays := backoff.Exponential{First: cfg.RetryBackoff, Most: cfg.RetryBackoffMax}
	_ = wait.Sleep(ctx, delays.After(failures, rand)) // the next attempt checks ctx
}

// logAbort warns of an abort, unless the session has logged its cause already.
func (s *Session) logAbort(group string, cause error) {
	if Class(cause) != Fenced && !errors.Is(cause, ErrTimedOut) {
		seam.Warn(s.cl, 0, "kafka transactions: aborted", "transactional.id", s.ID(), "group", group, "cause", cause)
	}
}

func (s *Session) logPermanent(err error) {
	s.cl.Logger().Error("kafka transactions: stopped, because a retry cannot help", "transactional.id", s.ID(), "error", err)
}
