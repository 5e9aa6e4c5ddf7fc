package txn

import (
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	clientseam "github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/producer/seam"
	"github.com/ottla-kafka/ottla/txn/internal/machine"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// The session has no goroutine of its own. The goroutine that brings an event steps the machine and carries out the
// effects: a caller, a connection, the producer's hooks, or the timer. Effects on the producer run under the lock, to
// keep the order of the steps; none of them blocks. Requests are sent without the lock.

// step passes events to the machine, and carries out the effects.
func (s *Session) step(events ...machine.Event) {
	s.mu.Lock()
	s.stepLocked(events...)
	s.unlock()
}

// stepLocked is step for callers that hold s.mu. They must release it with unlock.
func (s *Session) stepLocked(events ...machine.Event) {
	eff := s.m.Step(time.Now(), events...)
	s.apply(&eff)
	s.todo = append(s.todo, eff)

	if err := s.m.Trouble(); s.busy() || (err != nil && !s.ended()) {
		s.work.Waiting(err)
	} else {
		s.work.Moved()
	}
}

// unlock releases s.mu, and carries out the effects that the steps have queued.
func (s *Session) unlock() {
	todo := s.todo
	s.todo = nil
	s.mu.Unlock()
	for i := range todo {
		s.carryOut(&todo[i])
	}
}

// apply applies the effects that must take place under the lock, in the order of machine.Effects.
func (s *Session) apply(eff *machine.Effects) {
	switch {
	case eff.Seal:
		s.p.Seal()
	case eff.Unseal:
		s.p.Unseal(s.m.Serial())
	}
	if eff.Drop != nil {
		s.p.Drop(s.dropError(eff.Drop))
	}
	if len(eff.Enlisted) > 0 {
		s.p.Enlisted(eff.Enlisted)
	}
	if n := eff.Flush; n > 0 {
		s.flush(n)
	}
	if eff.Open {
		id, epoch := s.m.Producer()
		s.p.Begin(s.m.Serial(), id, epoch, s.m.Implicit())
	}
	if eff.Doomed != nil {
		s.tx.setAbortable(s.wrap("transaction", Abortable, eff.Doomed))
	}
	for _, job := range eff.Done {
		close(job.Owner.(chan struct{}))
	}
	if f := eff.Finished; f != nil {
		s.finished(f)
	}
	for _, r := range eff.Send {
		r.Owner = new(attempt)
	}
	if len(eff.Transitions) > 0 || len(eff.Done) > 0 || eff.Finished != nil || eff.Doomed != nil {
		s.changed.Notify()
	}
	if d := s.m.Deadline(); machine.Never(d) {
		s.timer.Stop()
	} else {
		s.timer.Reset(time.Until(d))
	}
}

// flush sends the buffered records of the newest transaction, and notes how long they take. A commit flushes
// again after its offsets, so only the first time counts. s.mu is held.
func (s *Session) flush(number int) {
	size := &s.tx.size
	size.flushing = cmp.Or(size.flushing, time.Now())
	s.p.Flush(func() {
		s.mu.Lock()
		defer s.unlock()
		size.flushed = cmp.Or(size.flushed, time.Now())
		s.stepLocked(machine.Flushed{Number: number})
	})
}

// finished records the outcome of the newest transaction.
func (s *Session) finished(f *machine.Finish) {
	var err error
	if f.Err != nil {
		err = s.wrap("transaction", s.classOf(f), f.Err)
		var e *Error
		if f.Outcome == machine.InDoubt && errors.As(err, &e) { // the session has ended, so it can never learn the outcome
			e.over = true
			e.Hint = "the session has ended and cannot find out; look in the output whether the transaction is committed"
		}
	}

	if size := &s.tx.size; f.Outcome == machine.Committed {
		s.byteLimit.committed(size.bytes.Load(), size.flushed.Sub(size.flushing), s.cfg.writeTime())
	} else {
		s.byteLimit.aborted(size.bytes.Load(), time.Since(size.began), s.cfg.Timeout, f.Err)
	}
	s.turns.Finished(time.Now())
	s.tx.finished(f.Outcome, err)
}

func (s *Session) classOf(f *machine.Finish) ErrorClass {
	switch {
	case f.Outcome == machine.InDoubt:
		return OutcomeUnknown
	case s.m.State() == machine.Over:
		return Fenced
	}
	return Abortable
}

// carryOut executes the effects that need no lock: logging, coordinator lookups and requests.
func (s *Session) carryOut(eff *machine.Effects) {
	for i := range eff.Transitions {
		s.note(&eff.Transitions[i])
	}
	for _, c := range eff.Find {
		s.finds.Go(func() { s.find(c) }) // ends with the session
	}
	for _, r := range eff.Send {
		s.issue(r)
	}
}

// note reports a state transition to observers. It also logs a session that has ended and a transaction that has timed
// out, because the application may not notice either for a long time.
func (s *Session) note(t *machine.Transition) {
	clientseam.Note(s.cl, client.NoteEvent{Role: "txn", Kind: "session-state", Partition: -1,
		Text: fmt.Sprintf("%s -> %s: %s (transactional id %q, producer id %d, epoch %d)", t.From, t.To, t.Reason, s.cfg.ID, t.ProducerID, t.Epoch)})
	refusedCommit := t.From == machine.Committing && t.To == machine.Aborting
	switch tx := s.newest(); {
	case tx == nil: // New returns the error
	case t.To == machine.Over && s.ofWriter: // nobody has to act, and an idle week is no fault
		s.cl.Logger().Info("kafka transactions: a writer renews its session", "transactional.id", s.cfg.ID, "cause", s.whyEnded("transaction"))
	case t.To == machine.Over:
		s.cl.Logger().Warn("kafka transactions: the session has ended", "transactional.id", s.cfg.ID, "error", s.whyEnded("transaction"))
	case (t.To == machine.Doomed || refusedCommit) && errors.Is(tx.Err(), ErrTimedOut):
		clientseam.Warn(s.cl, 0, "kafka transactions: the broker has aborted a transaction",
			"transactional.id", s.cfg.ID, "error", tx.Err())
	}
}

// attempt tracks whether a request was written to its connection, so that it can be withdrawn until then.
type attempt struct{ state atomic.Int32 }

const (
	issued  = iota // not written yet
	begun          // bytes may have been sent
	revoked        // withdrawn: it will not be written
)

var errRevoked = errors.New("called back before it was written")

// revoke withdraws a request. It returns false if the request may have been sent.
func (a *attempt) revoke() bool { return a.state.CompareAndSwap(issued, revoked) }

// issue sends one request. Its response or error comes back to the machine as an event.
func (s *Session) issue(r *machine.Request) {
	a := r.Owner.(*attempt)
	verifiedID := ""
	if r.Coordinator.Kind == client.GroupCoordinator { // it verifies the transaction with that one's coordinator
		verifiedID = s.cfg.ID
	}

	clientseam.Issue(s.cl, r.Broker, clientseam.Transactions, &clientseam.Call{
		Key: r.Body.Key(), MinVersion: r.MinVersion, MaxVersion: r.MaxVersion, Timeout: r.Timeout,
		CoordinatorKind: int8(r.Coordinator.Kind), CoordinatorKey: r.Coordinator.Key, TransactionalID: verifiedID,
		Append: func(dst []byte, version int16) ([]byte, error) {
			if !a.state.CompareAndSwap(issued, begun) {
				return dst, errRevoked
			}
			return r.Body.AppendTo(dst, version)
		},
		Done: func(reply clientseam.Reply) {
			if a.state.Load() != revoked {
				s.onResponse(r, reply)
			}
		},
	})
}

// onResponse decodes a response and passes it to the machine. It runs on the connection's goroutine.
func (s *Session) onResponse(r *machine.Request, reply clientseam.Reply) {
	if err := reply.Err; err != nil {
		s.step(machine.Failed{Request: r, Err: err, Written: reply.Written,
			Final: s.endsSession(err), Unsupported: errors.Is(err, client.ErrUnsupportedVersion)})
		return
	}
	resp, err := clientseam.Answer(r.Body, reply)
	if err != nil {
		s.step(machine.Failed{Request: r, Err: err, Written: true})
		return
	}
	s.step(machine.Answered{Request: r, Response: resp, Version: reply.Version, Broker: s.cl.BrokerName(r.Broker)})
}

// find looks up a coordinator, and passes the result to the machine.
func (s *Session) find(c machine.Coordinator) {
	broker, err := clientseam.FindCoordinator(s.life, s.cl, c.Kind, c.Key)
	if err != nil {
		s.step(machine.CoordinatorFailed{Coordinator: c, Err: err, Final: s.endsSession(err) && s.life.Err() == nil})
		return
	}
	s.step(machine.CoordinatorFound{Coordinator: c, Broker: broker})
}

// endsSession reports whether a request has failed for good. A session that has worked outlasts failures of TLS,
// unless it commits for a consumer, which they end too.
func (s *Session) endsSession(err error) bool {
	s.mu.Lock()
	id, _ := s.m.Producer()
	s.mu.Unlock()
	hasConsumer := s.transforming.Load() || len(s.intakes.feeds()) > 0
	outlasts := id >= 0 && errors.Is(err, client.ErrTLS) && !hasConsumer
	return clientseam.Final(err) && !outlasts
}

// hooks returns the callbacks through which the producer reports new partitions and failed batches.
func (s *Session) hooks() seam.Hooks {
	return seam.Hooks{
		Resends: s.ofWriter,
		Enlist:  func(parts []client.TopicPartition) { s.step(machine.PartitionsUsed{Parts: parts}) },
		Doomed: func(d seam.Doom) {
			err := d.Err
			if d.Code != errcode.None {
				err = d.Code
			}
			switch {
			case d.Expired && err == nil:
				err = producer.ErrDeliveryTimeout
			case d.Expired:
				err = fmt.Errorf("%w, last attempt: %w", producer.ErrDeliveryTimeout, err)
			}
			op := &client.OpError{Op: "Produce", Topic: d.Topic, Partition: d.Partition, Err: err}
			s.step(machine.BatchFailed{TopicPartition: d.TopicPartition, InDoubt: d.InDoubt, Sequenced: d.Sequenced, Code: d.Code, Err: op})
		},
	}
}
