package transaction

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/fakebroker/internal/wait"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Options configure a Machine. The functions are called on the runtime's goroutine and must not block.
type Options struct {
	Environment Environment
	// CoordinatorEpoch is the leader epoch of the log's partition, which markers carry.
	CoordinatorEpoch int32
	// Incarnation distinguishes this machine from earlier ones of the same partition, even in the same epoch. Markers
	// carry it, and a MarkersWritten with another incarnation is rejected.
	Incarnation int64
	// SendMarkers is called once a transaction's outcome is committed to the log. The driver writes the markers, and
	// then submits MarkersWritten.
	SendMarkers func(Markers)
	// RequestProducerID is called when a timeout needs a new producer id. The driver gets one, and submits the request
	// that n.With returns.
	RequestProducerID func(id string, n NeedsProducerID)
	// ConcurrentWait is how long a request may wait for the previous transaction to complete, before it gets
	// CONCURRENT_TRANSACTIONS. Zero means no wait.
	ConcurrentWait time.Duration
	// Changed is called for each transactional id that has changed, after its record was replayed. Tests wait for it.
	// It may be nil.
	Changed func(id string)
	// TimeOfDay converts a time to this broker's wall clock, which records and transaction timeouts use. nil means no
	// skew.
	TimeOfDay func(time.Time) time.Time
	// ProducerIDFloor is zero unless the cluster was reset. A lower producer id comes from a snapshot, and its next epochs
	// may be in use already. So a new producer gets a new id.
	ProducerIDFloor int64
}

// A Machine is the transaction coordinator of one partition of __transaction_state. It implements coordinator.Shard and
// coordinator.Dropper.
type Machine struct {
	o      Options
	env    Environment
	set    settings
	txns   map[string]*txn
	open   int      // how many are Ongoing
	due    []string // timed out, as of the last check
	parked []parked // requests that wait for a transaction to complete, by deadline
	loaded bool

	nextAbortCheck, nextExpiryCheck time.Time // set once loaded
}

// New returns an empty machine.
func New(o Options) *Machine {
	if o.Changed == nil {
		o.Changed = func(string) {}
	}
	return &Machine{o: o, env: o.Environment, set: readSettings(o.Environment.Config), txns: make(map[string]*txn)}
}

// NeedsProducerID is the response to a request that needs a new producer id. The caller gets one, and submits the
// request that With returns. The machine validates that again, because the state may have changed, and may not use the
// id.
type NeedsProducerID struct {
	With func(producerID int64) (body any)
}

// Handle implements coordinator.Shard.
func (m *Machine) Handle(now time.Time, r coordinator.Request, out *coordinator.Result) {
	switch b := r.Body.(type) {
	case InitProducerID:
		m.initProducerID(now, r.Ticket, b, out)
	case AddPartitions:
		m.addPartitions(now, r.Ticket, b, out)
	case VerifyPartitions:
		m.verifyPartitions(now, r.Ticket, b, out)
	case EndTxn:
		m.endTxn(now, r.Ticket, b, out)
	case MarkersWritten:
		m.markersWritten(now, r.Ticket, b, out)
	case TimeOut:
		m.timeOut(now, r.Ticket, b, out)
	case Describe:
		m.describe(r.Ticket, b, out)
	case Filter:
		m.list(now, r.Ticket, b, out)
	case Inspect:
		m.inspect(r.Ticket, b, out)
	case InspectAll:
		m.inspectAll(r.Ticket, out)
	case Environment:
		m.follow(now, b)
		out.Reply(r.Ticket, nil)
	default:
		panic(fmt.Sprintf("transaction: %T is no request for a transaction coordinator", r.Body))
	}
}

// Loaded implements coordinator.Shard. It resends the markers of prepared transactions, under the new coordinator
// epoch. A transaction that seems to start in the future starts now, so that it can time out. That happens in tests,
// whose virtual time is years earlier than the clock of a copied cluster.
func (m *Machine) Loaded(now time.Time, out *coordinator.Result) {
	m.loaded = true
	m.schedule(now)
	for _, id := range m.sorted() {
		if t := *m.txns[id]; t.state == Ongoing && t.start > m.stamp(now) {
			t.start = m.stamp(now)
			m.put(&t)
		}
		if t := m.txns[id]; t.state.preparing() {
			m.sendMarkers(*t, out)
		}
		out.Written = append(out.Written, func(time.Time, *coordinator.Result) { m.o.Changed(id) })
	}
}

// schedule starts the periodic checks. Clients do not depend on their exact timing.
func (m *Machine) schedule(now time.Time) {
	if m.loaded {
		m.nextAbortCheck, m.nextExpiryCheck = now.Add(m.set.abortCheck), now.Add(m.set.expiryCheck)
	}
}

// Deadline implements coordinator.Shard. A machine with nothing to check sleeps.
func (m *Machine) Deadline() (next time.Time) {
	if len(m.due) > 0 {
		return m.nextAbortCheck.Add(-m.set.abortCheck) // the time of the check that found them
	}
	if len(m.parked) > 0 {
		next = m.parked[0].until
	}
	if m.open > 0 {
		next = wait.Earlier(next, m.nextAbortCheck)
	}
	if len(m.txns) > 0 {
		next = wait.Earlier(next, m.nextExpiryCheck)
	}
	return next
}

// Tick implements coordinator.Shard.
func (m *Machine) Tick(now time.Time, out *coordinator.Result) {
	switch {
	case len(m.due) > 0:
		m.abortNext(now, out)
	case len(m.parked) > 0 && !now.Before(m.parked[0].until):
		m.refuseParked(errcode.ConcurrentTransactions, out)
	case m.open > 0 && !now.Before(m.nextAbortCheck):
		m.findTimedOut(now)
		m.nextAbortCheck = now.Add(m.set.abortCheck)
	case len(m.txns) > 0 && !now.Before(m.nextExpiryCheck):
		m.expire(now, out)
		m.nextExpiryCheck = now.Add(m.set.expiryCheck)
	}
}

// stamp returns now as a timestamp for the log.
func (m *Machine) stamp(now time.Time) int64 {
	if m.o.TimeOfDay != nil {
		now = m.o.TimeOfDay(now)
	}
	return now.UnixMilli()
}

// put replaces the state of a transactional id.
func (m *Machine) put(t *txn) {
	m.remove(t.id)
	m.txns[t.id] = t
	if t.state == Ongoing {
		m.open++
	}
}

func (m *Machine) remove(id string) {
	if old := m.txns[id]; old != nil && old.state == Ongoing {
		m.open--
	}
	delete(m.txns, id)
}

func (m *Machine) sorted() []string { return slices.Sorted(maps.Keys(m.txns)) }

// find returns the state of a transactional id, if this producer id and epoch own it.
func (m *Machine) find(id string, producerID int64, epoch int16) (*txn, errcode.Code) {
	t := m.txns[id]
	switch {
	case id == "":
		return nil, errcode.InvalidRequest
	case t == nil || t.producerID != producerID:
		return nil, errcode.InvalidProducerIdMapping
	case t.epoch != epoch:
		return nil, errcode.ProducerFenced
	}
	return t, errcode.None
}
