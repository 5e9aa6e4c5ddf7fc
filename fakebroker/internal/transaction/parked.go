package transaction

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A parked request arrived while the previous transaction was being completed. Apache Kafka responds with
// CONCURRENT_TRANSACTIONS at once, and its clients retry 20 ms later, although the markers take a fraction of that.
// Here the request waits for up to Options.ConcurrentWait, and gets that error only afterwards.
type parked struct {
	id     string
	until  time.Time
	ticket coordinator.Ticket
	body   any
}

// busy parks or rejects a request that must wait for a transaction to complete.
func (m *Machine) busy(now time.Time, id string, ticket coordinator.Ticket, body any, out *coordinator.Result) {
	if m.o.ConcurrentWait <= 0 || len(m.parked) >= maxParked {
		out.Refuse(ticket, errcode.ConcurrentTransactions)
		return
	}
	m.parked = append(m.parked, parked{id: id, until: now.Add(m.o.ConcurrentWait), ticket: ticket, body: body})
}

// maxParked limits the parked requests. Each producer that begins its next transaction at once has one.
const maxParked = 1000

// resume handles the parked requests of a transactional id, until one produces a record. The others follow after that
// is written.
func (m *Machine) resume(now time.Time, id string, out *coordinator.Result) {
	for {
		i := slices.IndexFunc(m.parked, func(p parked) bool { return p.id == id })
		t := m.txns[id]
		idle := t != nil && !t.state.preparing()
		if i < 0 || !idle || len(out.Records) > 0 {
			return
		}
		p := m.parked[i]
		m.parked = slices.Delete(m.parked, i, i+1)
		m.Handle(now, coordinator.Request{Ticket: p.ticket, Body: p.body}, out)
	}
}

// refuseParked fails the request that has waited longest.
func (m *Machine) refuseParked(code errcode.Code, out *coordinator.Result) {
	out.Refuse(m.parked[0].ticket, code)
	m.parked = m.parked[1:]
}

// Drop implements coordinator.Dropper.
func (m *Machine) Drop(code errcode.Code, out *coordinator.Result) {
	for len(m.parked) > 0 {
		m.refuseParked(code, out)
	}
}
