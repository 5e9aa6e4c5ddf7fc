package transaction

import (
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// Markers tells the driver to write a transaction's markers to all its partitions. The list may be empty.
type Markers struct {
	ID               string
	Producer         Producer
	CoordinatorEpoch int32
	Incarnation      int64
	Commit           bool
	// Version is the transaction.version of the EndTxn. From 2 on, partitions require a bumped epoch.
	Version    int16
	Partitions []TopicPartition
}

// MarkersWritten reports that all markers of a transaction are written. The response is nil. After a retriable error,
// submit it again.
type MarkersWritten struct {
	ID          string
	Producer    Producer
	Incarnation int64 // of the machine that sent the Markers
	Commit      bool
	// CheckOnly changes nothing. The response says whether the machine is waiting for this report.
	CheckOnly bool
}

// Written returns the report that these markers are written.
func (m Markers) Written() MarkersWritten {
	return MarkersWritten{ID: m.ID, Producer: m.Producer, Incarnation: m.Incarnation, Commit: m.Commit}
}

// sendMarkers calls Options.SendMarkers for a prepared transaction, once its record is committed.
func (m *Machine) sendMarkers(t txn, out *coordinator.Result) {
	order := Markers{ID: t.id, Producer: Producer{t.producerID, t.epoch}, CoordinatorEpoch: m.o.CoordinatorEpoch, Incarnation: m.o.Incarnation,
		Commit: t.state == PrepareCommit, Version: t.version, Partitions: t.partitions}
	out.Committed = append(out.Committed, func() { m.o.SendMarkers(order) })
}

// markersWritten completes a transaction. It rejects a stale report: one for another transaction, or for an earlier
// incarnation of the machine.
func (m *Machine) markersWritten(now time.Time, ticket coordinator.Ticket, r MarkersWritten, out *coordinator.Result) {
	t := m.txns[r.ID]
	preparing := t != nil && t.state.preparing()
	sameTxn := preparing && (Producer{t.producerID, t.epoch}) == r.Producer && (t.state == PrepareCommit) == r.Commit
	if !sameTxn || r.Incarnation != m.o.Incarnation {
		out.Refuse(ticket, errcode.NotCoordinator)
		return
	}
	if r.CheckOnly {
		out.Reply(ticket, nil)
		return
	}
	next := *t
	next.updated, next.partitions = m.stamp(now), nil
	after := t.nextProducer()
	next.producerID = after.ID
	next.epoch = after.Epoch
	next.nextID = noProducerID
	if t.state == PrepareCommit {
		next.state = CompleteCommit
		next.counts.committed++
	} else {
		next.state = CompleteAbort
		next.counts.aborted++
	}
	m.write(t, next, out)
	out.Reply(ticket, nil)
}
