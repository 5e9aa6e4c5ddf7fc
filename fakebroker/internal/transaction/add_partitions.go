package transaction

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// AddPartitions adds partitions to a producer's transaction, and begins the transaction if needed. The response is nil.
type AddPartitions struct {
	ID         string
	Producer   Producer
	Partitions []TopicPartition
	// Version is the client's transaction.version, as its request version implies: 0 or 2.
	Version int16
}

// VerifyPartitions checks whether partitions are in a producer's open transaction. The response is a []errcode.Code, in
// the order of the partitions.
type VerifyPartitions struct {
	ID         string
	Producer   Producer
	Partitions []TopicPartition
}

func (m *Machine) addPartitions(now time.Time, ticket coordinator.Ticket, r AddPartitions, out *coordinator.Result) {
	if t := m.txns[r.ID]; t != nil && t.state.preparing() {
		m.busy(now, r.ID, ticket, r, out) // before the producer check: an exhausted producer id may be about to change
		return
	}
	t, code := m.find(r.ID, r.Producer.ID, r.Producer.Epoch)
	if code != errcode.None {
		out.Refuse(ticket, code)
		return
	}
	if t.state == Ongoing && t.hasAll(r.Partitions) {
		out.Reply(ticket, nil)
		return
	}
	if !m.writable(r.Version) {
		out.Refuse(ticket, errcode.UnsupportedVersion)
		return
	}
	next := *t
	next.state, next.partitions = Ongoing, union(t.partitions, r.Partitions)
	next.updated, next.version = m.stamp(now), r.Version
	if t.state != Ongoing {
		next.start = next.updated
	}
	m.write(t, next, out)
	out.Reply(ticket, nil)
}

func (m *Machine) verifyPartitions(now time.Time, ticket coordinator.Ticket, r VerifyPartitions, out *coordinator.Result) {
	t, code := m.find(r.ID, r.Producer.ID, r.Producer.Epoch)
	if code != errcode.None {
		out.Refuse(ticket, code)
		return
	}
	if t.state.preparing() {
		m.busy(now, r.ID, ticket, r, out)
		return
	}
	codes := make([]errcode.Code, len(r.Partitions))
	for i, p := range r.Partitions {
		if !t.has(p) {
			codes[i] = errcode.TransactionAbortable
		}
	}
	out.Reply(ticket, codes)
}
