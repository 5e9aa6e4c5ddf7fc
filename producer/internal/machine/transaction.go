package machine

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// transaction is the state of the current transaction. With Config.Transactional every batch belongs to one, and
// package txn supplies the producer id and epoch. The rules:
//
// A batch waits until its partition is in the transaction (Enlist, Enlisted), unless the transaction is implicit
// (KIP-890). Sequences continue across transactions of one epoch, and start at 0 in a new epoch.
//
// A failed batch makes the transaction abortable (Doomed). The machine does not bump the epoch then. The next
// transaction has a new epoch, or continues after the last acknowledged sequence.
//
// After a failure or Dropped, no batch is sent for the first time. Batches in doubt are retried until their outcome is
// known, so that no late request starts a hanging transaction. An implicit transaction needs no such retries, because
// each one ends with a new epoch.
//
//	idle            -> open        Begun
//	open            -> abortable   Dropped, or a batch failed
//	open, abortable -> open        Begun, after package txn has waited for the queues to empty
type transaction struct {
	serial   uint64 // counts transactions; 0 before the first
	implicit bool
	failure  error // why the transaction must abort; nil while it can commit
}

// concurrentBackoff is the longest back-off after CONCURRENT_TRANSACTIONS. It is short because the markers of the
// previous transaction take only a round trip or two between brokers.
const concurrentBackoff = 10 * time.Millisecond

// onBegun opens a transaction.
func (m *Machine) onBegun(e *Event) {
	m.txn = transaction{serial: m.txn.serial + 1, implicit: e.Implicit}
	m.idState = idReady
	m.producerID = e.ID
	m.epoch = e.Epoch
	m.touchAll()
}

// enlist requests that the partition be added to the transaction. It does so when the batch is opened, so that the
// round trip overlaps with linger.ms.
func (m *Machine) enlist(p *Partition) {
	if !m.cfg.Transactional || m.txn.implicit || m.txn.failure != nil || p.enlistRequested == m.txn.serial {
		return
	}
	p.enlistRequested = m.txn.serial
	m.eff.Enlist = append(m.eff.Enlist, p)
}

func (m *Machine) onEnlisted(e *Event) {
	e.Partition.enlisted = m.txn.serial
	if b := e.Partition.broker; b != nil {
		b.dirty = true
	}
}

// mayProduce returns false while the partition waits to be added to the transaction.
func (m *Machine) mayProduce(p *Partition) bool {
	return !m.cfg.Transactional || m.txn.implicit || p.enlisted == m.txn.serial
}

// joinTransaction records that the current transaction writes to the partition.
func (m *Machine) joinTransaction(p *Partition, b *Batch) {
	b.pinned = true
	if p.enlisted == m.txn.serial {
		return
	}
	p.enlisted = m.txn.serial
	m.eff.Enlist = append(m.eff.Enlist, p)
}

// adoptTxnEpoch gives the partition the transaction's producer id and epoch. In an unchanged epoch, a new transaction
// continues after the last acknowledged sequence.
//
// A new epoch of the same id keeps Partition.known. The broker knows the id and accepts the new epoch only from
// sequence 0, so several batches may be in flight at once.
func (m *Machine) adoptTxnEpoch(p *Partition) {
	if p.producerID != m.producerID || p.epoch != m.epoch {
		p.known = p.known && p.producerID == m.producerID
		p.producerID = m.producerID
		p.epoch = m.epoch
		p.sequence = 0
		p.acked = 0
	} else if p.numbered != m.txn.serial {
		p.sequence = p.acked
	}
	p.numbered = m.txn.serial
}

// advance records that the batches before sequence were acknowledged. It never moves backwards: the retry of a batch in
// doubt may be acknowledged after later batches.
func (p *Partition) advance(sequence int32) {
	if precedes(p.acked, sequence) {
		p.acked = sequence
	}
	p.doubts = slices.DeleteFunc(p.doubts, func(r sequenceRange) bool { return precedes(r.base, p.acked) })
}

// onTxnSequenceError handles an unexpected sequence, epoch or producer id in a transaction. A batch is retried if an
// earlier one is being retried. If the broker has lost the producer's state (through retention, before Kafka 2.5),
// sequences restart at 0. Any other case fails the transaction.
func (m *Machine) onTxnSequenceError(now time.Time, b *Batch, t trait, res *Result) {
	p := b.part
	first := p.first() == b
	switch {
	case res.Code == errcode.OutOfOrderSequenceNumber:
		p.markNotWritten(b)
		if !first {
			m.retry(now, b, res.Code, nil)
			return
		}
	case res.Code == errcode.UnknownProducerId && !b.maybeWritten && b.BaseSequence != 0:
		if first {
			p.gap, p.restart = true, true
		}
		m.retry(now, b, res.Code, nil)
		return
	}
	m.failWith(b, res)
}

// retryIsPointless reports whether the transaction is aborting and does not need to know the batch's outcome.
func (m *Machine) retryIsPointless(b *Batch) bool {
	return m.txn.failure != nil && (m.txn.implicit || !b.maybeWritten)
}

// failTransaction reports a failed batch to the driver. The first failure makes the transaction abortable.
func (m *Machine) failTransaction(b *Batch, v *Verdict) {
	if m.abort != nil {
		return
	}

	// A batch that fails only because its transaction aborts is no news, unless it leaves a gap in the sequences.
	consequence := v.Err != nil && v.Err == m.txn.failure
	if !consequence || b.sequenced {
		m.eff.Doomed = append(m.eff.Doomed, Doom{
			Partition: b.part, Outcome: v.Outcome, Code: v.Code, Err: v.Err, Expired: v.Expired, Sequenced: b.sequenced,
		})
	}
	if m.txn.failure == nil {
		m.markAbortable(&DoomedError{Code: v.Code, Err: v.Err, Expired: v.Expired}, b)
	}
}

// DoomedError is the error of records that were not sent because another record of their transaction failed. The
// transaction must be aborted.
type DoomedError struct {
	Code    errcode.Code
	Err     error
	Expired bool
}

// Error returns the reason why the other record failed.
func (e *DoomedError) Error() string {
	s := "another record of the transaction failed"
	switch {
	case e.Code != errcode.None:
		return s + ": " + e.Code.Error()
	case e.Err != nil:
		return s + ": " + e.Err.Error()
	case e.Expired:
		return s + ": delivery.timeout.ms ran out"
	}
	return s
}

// Unwrap is the cause.
func (e *DoomedError) Unwrap() error {
	if e.Code != errcode.None {
		return e.Code
	}
	return e.Err
}

func (m *Machine) onDropped(e *Event) {
	if m.txn.failure == nil {
		m.markAbortable(e.Err, nil)
	}
}

// markAbortable fails the batches that were not sent. It keeps those that are in flight or in doubt.
func (m *Machine) markAbortable(cause error, failing *Batch) {
	m.txn.failure = cause
	m.touchAll()
	m.eachPartition(func(p *Partition) {
		for _, b := range p.queue {
			if b == failing || b.state == resolved || b.state == inFlight {
				continue
			}
			if b.maybeWritten && !m.txn.implicit { // a late request could start a hanging transaction
				continue
			}
			m.abandonBatch(b, Verdict{Err: cause})
		}
		m.deliver(p)
	})
}
