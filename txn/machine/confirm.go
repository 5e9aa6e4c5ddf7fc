package machine

import (
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Before transaction.version 2 all transactions have the same epoch. A former coordinator that is split off takes EndTxn for a repetition
// of the last one that it knows, and answers "done" without writing anything.
//
// So a commit goes only to a broker that has added something to this transaction. Another one first gets the last such request again, which
// a former coordinator cannot write. If the transaction is committed already, that opens an empty one, and the commit ends it.

// unproven reports whether a broker may know nothing of the open transaction. Brokers before 2.5 are left out: there a late abort may have
// ended it, and the empty transaction would hide that.
func (m *Machine) unproven(broker int32) bool {
	return m.bumps && m.tx.added != nil && m.tx.added.Broker != broker
}

func (m *Machine) confirmRequest() *Request {
	last := m.tx.added
	return &Request{api: last.api, Body: last.Body, MaxVersion: last.MaxVersion, confirms: true}
}

// confirmed takes the answer to confirmRequest.
func (m *Machine) confirmed(now time.Time, e *Answered, v verdict, code errcode.Code) {
	switch {
	case v == fine:
		m.txn.reset()
		m.tx.added = e.Request
	case v == doom || v == bump || code == errcode.UnknownTopicOrPartition: // the topic or the permission is gone, which a commit does not need
		m.tx.added = nil
	default:
		m.refused(now, &m.txn, v, code, e)
	}
}

// mayBeWritten reports whether a coordinator may have put into its log what it refuses. It answers so when the record is not replicated in
// time, or when it loses the lead; the next coordinator may have the record.
func mayBeWritten(code errcode.Code) bool {
	switch code {
	case errcode.NotCoordinator, errcode.CoordinatorNotAvailable, errcode.RequestTimedOut, errcode.UnknownServerError:
		return true
	}
	return false
}
