package machine

import (
	"errors"
	"math"
	"slices"
	"time"
)

// idState is the progress of getting a producer id.
//
//	idNone      -> idRequested   effect InitProducerID
//	idRequested -> idReady       ProducerIDReceived
//	idRequested -> idNone        the request failed; it is retried after a back-off
//	idReady     -> idNone        a partition used up its epochs or was fenced
type idState uint8

const (
	idNone idState = iota
	idRequested
	idReady
)

// needProducerID reports whether the producer still lacks a producer id, and requests one if so.
func (m *Machine) needProducerID(now time.Time) bool {
	if !m.cfg.Idempotent || m.idState == idReady {
		return false
	}
	if m.cfg.Transactional {
		return true // the Begun event supplies the id
	}
	if m.idState == idNone && !now.Before(m.idRetryAt) {
		m.idState = idRequested
		m.eff.InitProducerID = true
	}
	return true
}

// retryProducerID wakes all brokers when the back-off after a failed InitProducerId has passed.
func (m *Machine) retryProducerID(now time.Time) {
	if m.idState == idNone && !m.idRetryAt.IsZero() && !now.Before(m.idRetryAt) {
		m.idRetryAt = time.Time{}
		m.touchAll()
	}
}

// onProducerID stores the producer id. After a fatal error it fails the batches that wait for one.
func (m *Machine) onProducerID(now time.Time, e *Event) {
	m.touchAll()
	if e.Err == nil {
		m.idState = idReady
		m.producerID = e.ID
		m.epoch = e.Epoch
		m.idFailures, m.idRetryAt = 0, time.Time{}
		return
	}

	m.idState = idNone
	m.idFailures++
	m.idRetryAt = now.Add(m.backoff(m.idFailures))
	if !e.Fatal {
		return
	}

	// Nothing can be sent without an id, and a retry will not help, so the waiting batches fail. The next record
	// triggers a new request.
	m.eachPartition(func(p *Partition) {
		for _, b := range p.queue {
			if b.state == waiting && !b.maybeWritten {
				b.resolve(Verdict{Outcome: NotWritten, Err: e.Err})
			}
		}
		m.deliver(p)
		if !p.opened.IsZero() && !p.sealing {
			p.failNext = e.Err
			p.seal(&m.eff)
		}
	})
}

// producerStateTTL is how long after an acknowledgement a broker is assumed to keep the producer's state. Brokers
// expire idle producers after a day (producer.id.expiration.ms), and check every ten minutes.
const producerStateTTL = 10 * time.Minute

// assign gives a batch its producer id, epoch and base sequence. A partition keeps its producer id until bumpEpoch
// drops it, even if the machine has got a newer one.
func (m *Machine) assign(p *Partition, b *Batch) {
	if p.producerID < 0 {
		p.producerID = m.producerID
		p.epoch = m.epoch
		p.sequence = 0
		p.known = false
		p.numbered = m.txn.serial
	} else if m.cfg.Transactional {
		m.adoptTxnEpoch(p)
	}

	b.sequenced = true
	b.chained = p.isRememberedUntil(b)
	b.ProducerID = p.producerID
	b.Epoch = p.epoch
	b.BaseSequence = p.sequence
	p.sequence = addSequence(p.sequence, b.Count)
}

// isRememberedUntil reports whether the broker will still have the producer's state when it gets b.
func (p *Partition) isRememberedUntil(b *Batch) bool {
	recent := p.known && b.Created.Sub(p.ackedAt) < producerStateTTL
	earlier := p.queue[:slices.Index(p.queue, b)]
	return recent && !p.ackedBackdated && !slices.ContainsFunc(earlier, func(x *Batch) bool { return x.Backdated })
}

// addSequence adds n to a sequence number, wrapping from 2147483647 to 0.
func addSequence(s, n int32) int32 { return int32((uint32(s) + uint32(n)) & math.MaxInt32) }

// finishRecovery lets a partition send again once it has nothing in flight. It also closes a sequence gap, once no
// queued batch is in doubt.
func (m *Machine) finishRecovery(p *Partition) {
	if p.inFlight > 0 {
		return
	}
	p.recovering = false
	p.counted = false
	if !p.gap {
		return
	}

	if p.refused { // no queued batch is in the log, even if the response to a later attempt was lost
		p.refused = false
		p.clearDoubt()
	}
	for _, b := range p.queue {
		if b.maybeWritten && b.state != resolved {
			return // retry it under its old sequence first, to learn whether it was written
		}
		if b.state == splitting {
			return
		}
	}

	for b := p.overtaken(); b != nil; b = p.overtaken() { // in a new epoch it would be written out of order
		m.abandonBatch(b, Verdict{Err: b.abortedBy(errOvertaken)})
	}
	m.deliver(p)
	m.bumpEpoch(p)
}

var errOvertaken = errors.New("later records were written first, because the broker had lost the producer's state")

// overtaken returns the oldest batch without a result if a later one is acknowledged, or else nil.
func (p *Partition) overtaken() *Batch {
	first := p.first()
	acked := func(b *Batch) bool { return b.state == resolved && b.result.Outcome == Acked }
	if first == nil || !slices.ContainsFunc(p.queue[slices.Index(p.queue, first):], acked) {
		return nil
	}
	return first
}

// bumpEpoch starts a new epoch for the partition, or drops its producer id if the epochs are used up. Sequences restart
// at 0, and the broker rejects late requests of the old epoch.
func (m *Machine) bumpEpoch(p *Partition) {
	for _, b := range p.queue {
		b.sequenced, b.probe = false, false
	}
	m.eff.Bumped = append(m.eff.Bumped, p)
	p.gap, p.known = false, false
	p.sequence, p.acked = 0, 0
	p.doubts = nil

	if p.restart {
		p.restart = false
		return
	}
	if !p.renewID && p.epoch < math.MaxInt16 {
		p.epoch++
		return
	}

	p.renewID = false
	if p.producerID == m.producerID && m.idState == idReady {
		m.idState = idNone
		m.idRetryAt = time.Time{}
		m.producerID = -1
	}
	p.producerID = -1
}

func (m *Machine) eachPartition(f func(*Partition)) {
	for _, b := range m.brokers {
		for _, p := range b.active {
			f(p)
		}
	}
	for _, p := range m.leaderless.active {
		f(p)
	}
}
