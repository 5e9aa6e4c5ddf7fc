package machine

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
	"github.com/ottla-kafka/ottla/wire/message"
)

// Cause is who or what fenced a session.
type Cause uint8

// The causes of fencing that the coordinator's state can distinguish.
const (
	Unknown     Cause = iota // the coordinator could not be reached, or its state is ambiguous
	Timeout                  // the transaction was open for longer than transaction.timeout.ms
	NewInstance              // another producer has registered with the same transactional id
	Admin                    // an administrator fenced the id
)

// Fence describes how a session was fenced.
type Fence struct {
	By           Cause
	ProducerID   int64 // the session's own
	Epoch        int16
	ByProducerID int64 // the coordinator's; -1 if it could not be reached
	ByEpoch      int16
	Open         time.Duration // how long the transaction was open; zero if none was
	Code         errcode.Code
}

// fencing is the state of a fenced session while it finds out the cause.
type fencing struct {
	code            errcode.Code
	request, broker string
	open            time.Duration
}

// fenced handles a fencing error. DescribeTransactions looks for the cause, and the session ends unless that is a timeout.
func (m *Machine) fenced(now time.Time, code errcode.Code, request, broker string) {
	if m.tx.fence != nil || m.state == Over {
		return
	}
	if m.tx.timedOut { // the error is for the former epoch, and the epoch bump shows any newer instance
		return
	}
	f := &fencing{code: code, request: request, broker: broker}
	if !m.tx.begun.IsZero() {
		f.open = m.openFor(now)
	}
	m.tx.fence = f
	m.txn.reset()
}

// openFor returns the age of a transaction that has begun. The coordinator counts from the first request, whose response
// may be late on a slow link.
func (m *Machine) openFor(now time.Time) time.Duration {
	if !m.tx.firstRequest.IsZero() {
		return now.Sub(m.tx.firstRequest)
	}
	return now.Sub(m.tx.begun)
}

// described handles the DescribeTransactions response.
func (m *Machine) described(now time.Time, e *Answered, resp *message.DescribeTransactionsResponse) {
	if m.tx.fence == nil {
		return
	}
	i := slices.IndexFunc(resp.TransactionStates, func(s message.DescribeTransactionsResponseTransactionState) bool {
		return s.TransactionalId == m.cfg.ID
	})
	if i < 0 {
		m.setFatal(m.fenceError(nil))
		return
	}

	s := &resp.TransactionStates[i]
	code := errcode.Code(s.ErrorCode)
	switch {
	case code.Retriable() && m.mayOutliveTimeout():
		m.refused(now, &m.txn, moved, code, e)
	case code != errcode.None:
		m.setFatal(m.fenceError(nil))
	case m.mayOutliveTimeout() && m.blame(s, m.tx.fence.open) == Timeout:
		m.outliveTimeout(s.ProducerEpoch)
	default:
		m.setFatal(m.fenceError(s))
	}
}

// mayOutliveTimeout reports whether the fenced session can continue, if the coordinator shows an aborted transaction
// with the next epoch. Such a session waits for that evidence as long as it takes.
//
// The coordinator raises the epoch to abort an open transaction, and gives that epoch to no producer. But if the
// transaction was not open there, a new instance gets the same epoch, and may abort a transaction of its own. So the
// transaction must be known to have begun, and no EndTxn can have ended it. Before its timeout, only a new instance or
// an administrator aborts it.
func (m *Machine) mayOutliveTimeout() bool {
	isLate := m.tx.fence != nil && m.tx.fence.open >= m.cfg.Timeout
	canBump := m.bumps && !m.implicit
	return m.stillOpen() && isLate && canBump
}

// stillOpen reports whether the transaction has begun at the coordinator, and no EndTxn of the session has ended it.
func (m *Machine) stillOpen() bool { return m.tx.sure && !m.tx.mayHaveEnded }

// outliveTimeout takes the epoch with which the coordinator has aborted the transaction, only to request the next one.
// That request fails if a new instance has registered meanwhile. One that is still registering fences the session as
// usual.
func (m *Machine) outliveTimeout(epoch int16) {
	f := m.tx.fence
	m.tx.fence, m.tx.timedOut = nil, true
	m.epoch, m.needEpoch = epoch, true
	m.txn.reset()
	m.setAbortable(&Error{Request: f.request, Broker: f.broker, Err: timedOut(f.open)}) // the code would blame a newer producer
}

func (m *Machine) fenceError(s *message.DescribeTransactionsResponseTransactionState) *Error {
	f := m.tx.fence
	fence := &Fence{ProducerID: m.producerID, Epoch: m.epoch, ByProducerID: -1, ByEpoch: -1, Open: f.open, Code: f.code}
	if s != nil {
		fence.ByProducerID, fence.ByEpoch = s.ProducerId, s.ProducerEpoch
	}
	fence.By = m.blame(s, f.open)
	return &Error{Request: f.request, Broker: f.broker, Hint: fenceHints[fence.By], Fence: fence, Err: f.code}
}

// blame infers the cause of fencing from the coordinator's state.
//
// A transaction timeout bumps the epoch by one and leaves the transaction aborted. A new instance aborts an open
// transaction in the same way, but then takes its own epoch; the state becomes Empty, or that of its first transaction.
// In between, only the local clock tells the two apart. An administrator looks like a new instance, except that it
// registers a different transaction timeout.
//
// With transaction.version 2, Apache Kafka 4.0.0 bumps the epoch by two (KAFKA-19367). That explains the end of the
// session, but is no proof to go on: on other brokers, a new instance with an older protocol can have that epoch.
func (m *Machine) blame(s *message.DescribeTransactionsResponseTransactionState, open time.Duration) Cause {
	late := open >= m.cfg.Timeout
	if s == nil {
		if late {
			return Timeout
		}
		return Unknown
	}
	moved := int(s.ProducerEpoch) - int(m.epoch)
	sameID := s.ProducerId == m.producerID
	aborted := s.TransactionState == "CompleteAbort" || s.TransactionState == "PrepareAbort" || s.TransactionState == "PrepareEpochFence"
	bumpedTwice := moved == 2 && m.implicit && m.stillOpen()
	abortedInPlace := sameID && aborted && (moved == 1 || bumpedTwice)
	switch {
	case abortedInPlace && late:
		return Timeout
	case s.TransactionState == "Empty" && time.Duration(s.TransactionTimeoutMs)*time.Millisecond != m.cfg.Timeout:
		return Admin
	case sameID && moved <= 0:
		return Unknown // the coordinator's state shows no fencing
	}
	return NewInstance
}

var fenceHints = [...]string{
	Unknown:     "the coordinator has another epoch for this transactional.id; the session is over",
	Timeout:     "make transactions shorter or raise transaction.timeout.ms (txn.TransactionTimeout); a new session may go on",
	NewInstance: "another instance uses this transactional.id; give each instance its own, or stop this one",
	Admin:       "an administrator fenced this transactional.id (or another instance with another transaction.timeout.ms uses it)",
}

var causeNames = [...]string{"unknown", "transaction timeout", "new instance", "administrator"}

// String is the cause in a few words.
func (c Cause) String() string { return causeNames[c] }
