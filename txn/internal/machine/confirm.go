package machine

import (
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Before transaction.version 2, all transactions of a session have the same epoch. A former coordinator behind a
// network partition takes EndTxn for a retry of the last one that it knows. It reports success without writing
// anything.
//
// So a commit goes only to a broker that has added something to this transaction. Any other broker first gets the last
// such request again, which a former coordinator cannot write. If the transaction is already committed, that opens an
// empty one, and the commit ends it.

// unproven reports whether a broker may know nothing of the open transaction. Brokers before 2.5 are left out: there a late abort may have
// ended it, and the empty transaction would hide that.
func (m *Machine) unproven(broker int32) bool {
	return m.bumps && m.tx.added != nil && m.tx.added.Broker != broker
}

func (m *Machine) confirmRequest() *Request {
	last := m.tx.added
	return &Request{api: last.api, Body: last.Body, MaxVersion: last.MaxVersion, confirms: true}
}

// confirmed handles the response to confirmRequest.
func (m *Machine) confirmed(now time.Time, e *Answered, v action, code errcode.Code) {
	switch {
	case v == success:
		m.txn.reset()
		m.tx.added = e.Request
	case v == abortable || v == bump || code == errcode.UnknownTopicOrPartition: // the topic or the permission is gone, which a commit does not need
		m.tx.added = nil
	default:
		m.refused(now, &m.txn, v, code, e)
	}
}

// mayBeWritten reports whether a coordinator may have written a request to its log despite this error. That happens
// when the record is not replicated in time, or the coordinator loses leadership. The next coordinator may have the
// record.
func mayBeWritten(code errcode.Code) bool {
	switch code {
	case errcode.NotCoordinator, errcode.CoordinatorNotAvailable, errcode.RequestTimedOut, errcode.UnknownServerError:
		return true
	}
	return false
}
