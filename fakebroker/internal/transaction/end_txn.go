package transaction

import (
	"math"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/coordinator"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// EndTxn commits or aborts a producer's transaction. The response is the Producer to use from now on. It is sent once
// the decision is committed to the log; the markers follow.
type EndTxn struct {
	ID       string
	Producer Producer
	Commit   bool
	// Version is the client's transaction.version, as its request version implies: 0, or 2, where every EndTxn bumps
	// the epoch.
	Version       int16
	NewProducerID int64 // -1, or the id that NeedsProducerID requested
}

func (m *Machine) endTxn(now time.Time, ticket coordinator.Ticket, r EndTxn, out *coordinator.Result) {
	switch {
	case r.ID == "":
		out.Refuse(ticket, errcode.InvalidRequest)
	case m.txns[r.ID] == nil:
		out.Refuse(ticket, errcode.InvalidProducerIdMapping)
	case r.Version >= 2:
		m.endBumping(now, ticket, m.txns[r.ID], r, out)
	default:
		m.endSameEpoch(now, ticket, m.txns[r.ID], r, out)
	}
}

// endSameEpoch is EndTxn before KIP-890. The epoch does not change, so a retry looks like the end of the next
// transaction, and a late request may end that one.
func (m *Machine) endSameEpoch(now time.Time, ticket coordinator.Ticket, t *txn, r EndTxn, out *coordinator.Result) {
	code := errcode.None
	switch {
	case t.producerID != r.Producer.ID:
		code = errcode.InvalidProducerIdMapping
	case t.epoch != r.Producer.Epoch:
		code = errcode.ProducerFenced
	case t.state.preparing():
		m.busy(now, r.ID, ticket, r, out)
		return
	case t.state == CompleteCommit && r.Commit, t.state == CompleteAbort && !r.Commit:
		out.Reply(ticket, Producer{t.producerID, t.epoch})
		return
	case t.state != Ongoing:
		code = errcode.InvalidTxnState
	}
	if code != errcode.None {
		out.Refuse(ticket, code)
		return
	}
	next := t.decided(m.stamp(now), r.Commit, 0)
	m.write(t, next, out)
	m.sendMarkers(next, out)
	out.Reply(ticket, Producer{next.producerID, next.epoch})
}

// endBumping is EndTxn of KIP-890. It bumps the epoch, so requests of this transaction cannot affect the next. The
// result depends on the state, and on whether the request has the current epoch or the previous one, which means a
// retry:
//
//	                abort, previous  abort, current   commit, previous  commit, current
//	Ongoing         fenced           PrepareAbort     fenced            PrepareCommit
//	Empty           fenced           PrepareAbort     fenced            INVALID_TXN_STATE
//	CompleteAbort   success          PrepareAbort     INVALID_...       INVALID_TXN_STATE
//	CompleteCommit  INVALID_...      PrepareAbort     success           INVALID_TXN_STATE
//	Prepare...      CONCURRENT_TRANSACTIONS for any producer
func (m *Machine) endBumping(now time.Time, ticket coordinator.Ticket, t *txn, r EndTxn, out *coordinator.Result) {
	// Ending a transaction with an exhausted epoch changes the producer id. A retry then has the previous id.
	overflow := t.previousID == r.Producer.ID && r.Producer.Epoch == exhausted && t.epoch == 0
	again := overflow || int(t.epoch) == int(r.Producer.Epoch)+1
	complete := t.state == CompleteCommit || t.state == CompleteAbort
	code := errcode.None
	switch {
	case t.state.preparing():
		m.busy(now, r.ID, ticket, r, out)
		return
	case t.producerID != r.Producer.ID && !overflow:
		code = errcode.InvalidProducerIdMapping
	case t.epoch != r.Producer.Epoch && !(complete && again):
		code = errcode.ProducerFenced
	case again && (t.state == CompleteCommit) != r.Commit:
		code = errcode.InvalidTxnState
	case again:
		out.Reply(ticket, Producer{t.producerID, t.epoch})
		return
	case t.state != Ongoing && r.Commit:
		code = errcode.InvalidTxnState
	case !m.writable(r.Version):
		code = errcode.UnsupportedVersion
	}
	if code != errcode.None {
		out.Refuse(ticket, code)
		return
	}
	if t.exhausted() && r.NewProducerID < 0 {
		out.Reply(ticket, NeedsProducerID{With: func(id int64) any { r.NewProducerID = id; return r }})
		return
	}
	next := t.decided(m.stamp(now), r.Commit, r.Version)
	if t.exhausted() {
		next.nextID = r.NewProducerID
	}
	m.write(t, next, out)
	m.sendMarkers(next, out)
	out.Reply(ticket, next.nextProducer())
}

// decided returns t in PrepareCommit or PrepareAbort, for a client with this transaction.version.
func (t *txn) decided(stamp int64, commit bool, version int16) txn {
	next := *t
	next.state = PrepareAbort
	next.updated = stamp
	next.version = version
	next.nextID = noProducerID
	if commit {
		next.state = PrepareCommit
	}
	if t.state != Ongoing {
		next.start = next.updated // no transaction was open, but an empty abort needs a start time
	}
	if version >= 2 {
		next.lastEpoch = t.epoch
		if t.epoch < math.MaxInt16 {
			next.epoch = t.epoch + 1
		}
	}
	return next
}

// nextProducer returns the producer id and epoch that apply once t is complete.
func (t *txn) nextProducer() Producer {
	if t.version >= 2 && t.nextID != noProducerID {
		return Producer{t.nextID, 0}
	}
	return Producer{t.producerID, t.epoch}
}

// fence aborts an open transaction under a higher epoch than its producer's. It returns false if that needs a new
// producer id. count records the reason.
//
// With transaction.version 2 this is an ordinary abort: a producer that retries its last request learns its new epoch.
// At lower levels a fenced producer must not pass for a retry, so the previous epoch is forgotten.
func (m *Machine) fence(now time.Time, t *txn, newProducerID int64, count func(*counts), out *coordinator.Result) bool {
	bumping := m.env.Level >= 2
	if bumping && t.exhausted() && newProducerID < 0 {
		return false
	}
	var next txn
	if bumping {
		next = t.decided(m.stamp(now), false, 2)
		if t.exhausted() {
			next.nextID = newProducerID
		}
	} else {
		next = t.decided(m.stamp(now), false, 0)
		next.epoch, next.lastEpoch = min(t.epoch, math.MaxInt16-1)+1, noProducerEpoch
	}
	count(&next.counts)
	m.write(t, next, out)
	m.sendMarkers(next, out)
	return true
}
