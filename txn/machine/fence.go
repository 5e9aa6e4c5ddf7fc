package machine

import (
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

// fenced handles a fencing error. Before the session ends, one DescribeTransactions looks for the cause.
func (m *Machine) fenced(now time.Time, code errcode.Code, request, broker string) {
	if m.tx.fence != nil || m.state == Over {
		return
	}
	f := &fencing{code: code, request: request, broker: broker}
	if !m.tx.begun.IsZero() {
		f.open = now.Sub(m.tx.begun)
	}
	m.tx.fence = f
	m.txn.reset()
}

// described handles the DescribeTransactions response, and ends the fenced session.
func (m *Machine) described(resp *message.DescribeTransactionsResponse) {
	if m.tx.fence == nil {
		return
	}
	for _, s := range resp.TransactionStates {
		if s.TransactionalId == m.cfg.ID && s.ErrorCode == 0 {
			m.setFatal(m.fenceError(&s))
			return
		}
	}
	m.setFatal(m.fenceError(nil))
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
	abortedInPlace := sameID && aborted && moved == 1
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
