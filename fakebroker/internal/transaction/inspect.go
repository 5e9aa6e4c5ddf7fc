package transaction

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
)

// Inspect requests the full state of a transactional id. The response is a *View, in state Dead for an unknown id.
type Inspect struct{ ID string }

// InspectAll requests all transactional ids of the partition. The response is a []*View, sorted by id.
type InspectAll struct{}

// A View is a transactional id as its coordinator sees it at one moment.
type View struct {
	ID    string
	State State
	// ProducerID and ProducerEpoch identify the current owner of the id.
	ProducerID    int64
	ProducerEpoch int16
	// Timeout is transaction.timeout.ms of that producer.
	Timeout time.Duration
	// Start is when the open, or else the last, transaction began; zero when there was none since the producer started.
	Start time.Time
	// Updated is when the id last changed; transactional.id.expiration.ms counts from here.
	Updated time.Time
	// Partitions are in the open transaction, or still to be ended; those of __consumer_offsets too.
	Partitions []TopicPartition
	// Version is the protocol of the producer's last transaction: 2 for KIP-890, else 0.
	Version int16
	// Commits and Aborts count the transactions completed since the coordinator was loaded. TimeOuts and Fences count
	// the aborts that the coordinator decided itself, after a timeout or for a new producer.
	Commits, Aborts, TimeOuts, Fences int
}

func (m *Machine) inspect(ticket coordinator.Ticket, r Inspect, out *coordinator.Result) {
	t := m.txns[r.ID]
	if t == nil {
		out.Reply(ticket, &View{ID: r.ID, State: Dead, ProducerID: noProducerID, ProducerEpoch: noProducerEpoch})
		return
	}
	out.Reply(ticket, t.view())
}

func (m *Machine) inspectAll(ticket coordinator.Ticket, out *coordinator.Result) {
	all := []*View{}
	for _, id := range m.sorted() {
		all = append(all, m.txns[id].view())
	}
	out.Reply(ticket, all)
}

func (t *txn) view() *View {
	v := &View{ID: t.id, State: t.state, ProducerID: t.producerID, ProducerEpoch: t.epoch,
		Timeout: time.Duration(t.timeoutMs) * time.Millisecond, Updated: time.UnixMilli(t.updated),
		Partitions: slices.Clone(t.partitions), Version: t.version,
		Commits: t.counts.committed, Aborts: t.counts.aborted, TimeOuts: t.counts.timedOut, Fences: t.counts.fenced}
	if t.start >= 0 {
		v.Start = time.UnixMilli(t.start)
	}
	return v
}
