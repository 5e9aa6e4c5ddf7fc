package transaction

import (
	"math"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/logrecord"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// noTimeout is the timeout of a two-phase transaction (KIP-939): it never times out.
const noTimeout = math.MaxInt32

// TimeOut aborts an open transaction as if it had timed out. The response is nil, or INVALID_TXN_STATE if none is open.
type TimeOut struct {
	ID string
	// Producer restricts the abort to that producer's transaction. NoProducer matches any.
	Producer      Producer
	NewProducerID int64 // -1, or the id that NeedsProducerID requested
}

func (m *Machine) timeOut(now time.Time, ticket coordinator.Ticket, r TimeOut, out *coordinator.Result) {
	t := m.txns[r.ID]
	if t == nil {
		out.Refuse(ticket, errcode.TransactionalIdNotFound)
		return
	}
	if t.state != Ongoing || (r.Producer != NoProducer && r.Producer != (Producer{t.producerID, t.epoch})) {
		out.Refuse(ticket, errcode.InvalidTxnState)
		return
	}
	if !m.fence(now, t, r.NewProducerID, func(c *counts) { c.timedOut++ }, out) {
		out.Reply(ticket, needForTimeOut(r))
		return
	}
	out.Reply(ticket, nil)
}

func needForTimeOut(r TimeOut) NeedsProducerID {
	return NeedsProducerID{With: func(id int64) any { r.NewProducerID = id; return r }}
}

// findTimedOut notes the transactions that have been open for longer than their timeout.
func (m *Machine) findTimedOut(now time.Time) {
	for _, id := range m.sorted() {
		if t := m.txns[id]; t.state == Ongoing && t.timeoutMs != noTimeout && t.deadline() < m.stamp(now) {
			m.due = append(m.due, id)
		}
	}
}

// abortNext aborts the next timed-out transaction. If the append fails, the next check finds it again.
func (m *Machine) abortNext(now time.Time, out *coordinator.Result) {
	id := m.due[0]
	m.due = m.due[1:]
	t := m.txns[id]
	if t == nil || t.state != Ongoing || t.deadline() >= m.stamp(now) {
		return
	}
	if !m.fence(now, t, noProducerID, func(c *counts) { c.timedOut++ }, out) {
		need := needForTimeOut(TimeOut{ID: id, Producer: Producer{t.producerID, t.epoch}})
		out.Committed = append(out.Committed, func() { m.o.RequestProducerID(id, need) })
	}
}

// expire forgets the ids that have been idle for transactional.id.expiration.ms.
func (m *Machine) expire(now time.Time, out *coordinator.Result) {
	before := m.stamp(now.Add(-m.set.expiration))
	for _, id := range m.sorted() {
		if t := m.txns[id]; t.state.idle() && t.updated <= before {
			out.Tombstone(&logrecord.TransactionLogKey{TransactionalId: id})
			out.Written = append(out.Written, func(time.Time, *coordinator.Result) { m.o.Changed(id) })
		}
	}
	out.Divisible = true
}
