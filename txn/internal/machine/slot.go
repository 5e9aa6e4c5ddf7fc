package machine

import (
	"cmp"
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// slot is the state of one coordinator: its broker, the request in flight, and the backoff.
//
//	unknown -> finding    something has to be sent there, and the time for it has come
//	finding -> known      CoordinatorFound
//	finding -> unknown    CoordinatorFailed
//	known   -> unknown    it moved, or the connection to it ended
type slot struct {
	who      Coordinator
	broker   int32 // -1 unknown
	finding  bool
	inFlight *Request
	failures int
	retryAt  time.Time
	trouble  error // error of the last attempt
}

// soonFirst is the first backoff after CONCURRENT_TRANSACTIONS. Kafka's is 20 ms.
const soonFirst = 5 * time.Millisecond

// backOff counts a failure, and starts the backoff before the next attempt.
func (m *Machine) backOff(now time.Time, s *slot, v action) {
	s.failures++
	b := backoff.Exponential{First: m.cfg.RetryBackoff, Most: m.cfg.RetryBackoffMax}
	if v == retrySoon {
		b = backoff.Exponential{First: min(soonFirst, m.cfg.RetryBackoff), Most: m.cfg.RetryBackoff}
	}
	s.retryAt = now.Add(b.After(s.failures, &m.rand))
}

// reset clears the backoff after a success.
func (s *slot) reset() {
	s.failures = 0
	s.retryAt = time.Time{}
	s.trouble = nil
}

// Trouble returns the last error of a request that is being retried, or nil.
func (m *Machine) Trouble() error { return cmp.Or(m.txn.trouble, m.group.trouble) }

// send sends the next request to each coordinator, if one is due.
func (m *Machine) send(now time.Time) {
	m.pump(now, &m.txn, m.nextForTxn)
	m.pump(now, &m.group, m.nextForGroup)
}

func (m *Machine) pump(now time.Time, s *slot, next func() *Request) {
	if s.inFlight != nil || s.finding || now.Before(s.retryAt) {
		return
	}
	r := next()
	if r == nil {
		return
	}
	if s.broker < 0 {
		s.finding = true
		m.eff.Find = append(m.eff.Find, s.who)
		return
	}
	r.Coordinator, r.Broker = s.who, s.broker
	s.inFlight = r
	if r.api == commitOffsets && m.implicit { // it may begin the transaction
		m.reached(now, false)
	}
	if adds := r.api == addPartitions || r.api == addOffsets; adds && m.tx.begun.IsZero() {
		m.tx.firstRequest = now
	}
	m.eff.Send = append(m.eff.Send, r)
}

// wakeAt returns when the slot's backoff ends, if a request is waiting for that.
func (m *Machine) wakeAt(s *slot) time.Time {
	if s.inFlight != nil || s.finding || s.retryAt.IsZero() {
		return never
	}
	next := m.nextForTxn
	if s == &m.group {
		next = m.nextForGroup
	}
	if next() == nil {
		return never
	}
	return s.retryAt
}

func (m *Machine) slotOf(c Coordinator) *slot {
	switch c {
	case m.txn.who:
		return &m.txn
	case m.group.who:
		return &m.group
	}
	return nil
}

func (m *Machine) found(e *CoordinatorFound) {
	if m.group.who == (Coordinator{}) && e.Coordinator.Kind == client.GroupCoordinator {
		m.group.who = e.Coordinator // found ahead of the session's first offsets
	}
	if s := m.slotOf(e.Coordinator); s != nil {
		s.finding, s.broker = false, e.Broker
	}
}

// notFound handles a failed coordinator lookup. A permanent failure ends the session, or for a group's coordinator may
// end only the transaction.
func (m *Machine) notFound(now time.Time, e *CoordinatorFailed) {
	s := m.slotOf(e.Coordinator)
	if s == nil {
		return
	}
	s.finding, s.trouble = false, e.Err
	m.backOff(now, s, retry)
	waits := m.mayOutliveTimeout() && !e.Final
	if m.tx.fence != nil && s == &m.txn && !waits {
		m.setFatal(m.fenceError(nil))
		return
	}
	if !e.Final {
		return
	}
	a := findTxn
	if e.Coordinator.Kind == client.GroupCoordinator {
		a = findGroup
	}
	code, _ := errors.AsType[errcode.Code](e.Err)
	err := &Error{Request: apiNames[a], Hint: hints[code], Err: e.Err}
	if classify(a, code) == abortable {
		m.setAbortable(err)
		return
	}
	m.setFatal(err)
}
