package txn

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/internal/machine"
)

// Close ends the session. It aborts an open transaction. If a commit is in progress, Close waits for the broker's
// response. Close needs no context, so it also works after your program's contexts have been canceled. It takes at most
// [client.CloseTimeout] (30 s). Closing the client closes its sessions first.
//
// If the error is of class [Abortable], the broker has not confirmed the abort. The broker then aborts the transaction
// after transaction.timeout.ms. If the error is of class [OutcomeUnknown], the last commit still has no response.
func (s *Session) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), s.cl.Config().CloseTimeout)
	defer cancel()
	return s.Shutdown(ctx)
}

// Shutdown is like [Session.Close], but ctx sets the time limit. If ctx is already done, Shutdown does not wait. Close
// and Shutdown may be called several times, even concurrently. The earliest of their deadlines then applies to all of
// them, and they return the same error.
func (s *Session) Shutdown(ctx context.Context) error {
	if ctx.Err() != nil {
		s.cancelClose(context.Cause(ctx))
	}
	defer context.AfterFunc(ctx, func() { s.cancelClose(context.Cause(ctx)) })()
	if s.closing.Swap(true) {
		<-s.closed // soon after the ctx of any Shutdown has ended
		return s.closeErr
	}
	s.closeErr = s.shutDown(s.closeCtx)
	s.gone()
	return s.closeErr
}

// Abandon ends the session immediately, as if the process had been killed. It sends nothing to the broker. The broker
// aborts an open transaction after transaction.timeout.ms, or when a new session starts with the same transactional id.
func (s *Session) Abandon() {
	first := !s.closing.Swap(true)
	s.step(machine.Ended{}) // releases a Shutdown that is waiting
	s.end()
	s.timer.Stop()
	gone, cancel := context.WithCancel(context.Background())
	cancel()
	_ = s.p.Close(gone)
	if first {
		s.intakes.release(func(f *feed) bool { return f.parked })
		s.gone()
	}
}

// attach registers the session with the client, which then closes it. The lock makes a concurrent Close of the client
// wait until detach is set.
func (s *Session) attach() {
	s.mu.Lock()
	defer s.mu.Unlock()
	stopWaits := seam.WaitsFrom(s.cl, s.waits)
	stopProbe := seam.LivenessFrom(s.cl, s.needsRestart)
	seam.SharedOf[newestSession](s.cl).Store(new(time.Now()))
	detach := seam.Attach(s.cl, seam.Session, s.Shutdown)
	s.detach = func() {
		stopProbe()
		stopWaits()
		detach()
	}
	seam.MeterOf(s.cl).Describe("transactional_id", s.cfg.ID)
}

// gone unregisters the session from the client, and releases all waiting calls of Shutdown.
func (s *Session) gone() {
	s.cancelClose(nil)
	s.mu.Lock()
	detach := s.detach
	s.mu.Unlock()
	detach()
	close(s.closed)
}

func (s *Session) shutDown(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, s.cfg.Timeout, fmt.Errorf("transaction.timeout.ms (%s) has passed", s.cfg.Timeout))
	defer cancel()
	s.step(machine.AbortAsked{Cause: s.fail("Close", Fenced, ErrClosed)})
	err := s.await(ctx, func() bool { return !s.isIn(machine.Committing, machine.Aborting) })
	if err != nil {
		s.mu.Lock()
		inDoubt := s.m.InDoubt()
		s.mu.Unlock()
		if inDoubt {
			err = s.failed("Close", OutcomeUnknown, fmt.Errorf("the commit has no response yet: %w", err))
		} else {
			err = s.failed("Close", Abortable,
				fmt.Errorf("the broker has not confirmed the abort, and aborts after transaction.timeout.ms (%s): %w",
					s.cfg.Timeout, err))
		}
	}
	s.step(machine.Ended{})
	if lost := s.leave(ctx); lost != nil {
		err = errors.Join(err, lost)
	}
	s.end()
	s.timer.Stop()
	var lost *producer.LostError
	if perr := s.p.Close(ctx); perr != nil && !errors.As(perr, &lost) { // the lost records belonged to an aborted transaction
		err = errors.Join(err, perr)
	}
	_ = s.finds.Wait(context.Background()) // returns at once: their ctx has ended
	return err
}

// leave passes the last transaction's result to the consumers, as far as it can be found out. It then releases the
// parked consumers.
func (s *Session) leave(ctx context.Context) (err error) {
	if tx := s.newest(); tx != nil {
		switch out, settled, over := tx.ending(); {
		case settled:
		case over:
			err = tx.lookUp(ctx)
		case out == machine.Committed:
			err = tx.settle(ctx)
		}
	}
	s.intakes.release(func(f *feed) bool { return f.parked })
	return err
}
