package machine

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A request goes to a broker when there is room for it (see window.go) and one of its partitions is due. A
// partition is due if it has a sealed batch, if its open batch has waited for linger.ms, or if the open batch is
// urgent and nothing is in flight.
//
// The request also takes every other partition that has a sealed batch or has waited for half of linger.ms, up to
// max.request.size and the broker's window. The Java producer takes every batch, however young. With many
// partitions that halves the records per batch, and most of the cost is per batch. With few partitions
// most of it is per request; see takesYoungBatches.

// drain builds all requests that may be sent to one broker now.
func (m *Machine) drain(now time.Time, b *broker) {
	b.dirty = false
	if m.abort != nil {
		b.wakeAt = never
		b.sealAll(&m.eff) // onGathered fails them
		return
	}
	if m.txn.failure != nil {
		b.sealAll(&m.eff) // onGathered fails them; batches in doubt are still retried below
	}

	for {
		b.wakeAt = never
		if b.atMaxInFlight() {
			return // the next response calls drain again
		}
		due := m.scanPartitions(now, b)
		if !due || m.needProducerID(now) {
			return
		}

		wanted := b.wantsRequest(now)
		if wanted && m.sealOpenBatches(now, b) {
			return // the Gathered events call drain again
		}
		if b.cutToWindow(now) {
			return // the Divided events call drain again
		}
		if !m.buildRequest(now, b, wanted) {
			return
		}
	}
}

// scanPartitions reports whether a partition of the broker is due to be sent. If none is, it sets wakeAt to the time
// when one will be. It also removes idle partitions from the active list and closes sequence gaps where possible.
func (m *Machine) scanPartitions(now time.Time, b *broker) (due bool) {
	for i := 0; i < len(b.active); {
		p := b.active[i]
		if p.busy() {
			m.finishRecovery(p) // may fail the last batches
		}
		if !p.busy() {
			b.deactivate(p)
			continue
		}

		i++
		if p.size.refused > 0 {
			p.splitAhead(&m.eff)
		}
		at := m.dueAt(now, b, p)
		if !now.Before(at) {
			due = true
		} else {
			b.wakeAt = earlier(b.wakeAt, at)
		}
	}
	return due
}

// dueAt returns the time from which the partition justifies a request. It returns never if the partition waits for an
// event.
func (m *Machine) dueAt(now time.Time, b *broker, p *Partition) time.Time {
	if m.awaitsEvent(p) {
		return never
	}
	if now.Before(p.retryAt) {
		return p.retryAt
	}

	if p.next() != nil {
		return now
	}
	if p.opened.IsZero() || p.blocked() {
		return never
	}
	if m.skipLinger(b, p) {
		return now
	}
	return p.opened.Add(m.cfg.Linger)
}

// skipLinger reports whether the open batch should be sent without waiting for linger.ms.
func (m *Machine) skipLinger(b *broker, p *Partition) bool {
	return m.flushes > 0 || (b.inFlight == 0 && (p.urgent || m.memoryWaiters > 0))
}

// awaitsEvent reports whether the partition can send nothing until a response comes, or an event of the driver.
func (m *Machine) awaitsEvent(p *Partition) bool {
	if p.sealing || p.recovering || !m.mayProduce(p) {
		return true
	}
	// Without idempotence, or across two leaders, nothing would keep two batches in order. See also Partition.known
	// and goesAlone.
	pipelines := m.cfg.Idempotent && p.known && !p.alone
	if m.cfg.StopWith != nil { // a broker that has lost the producer's state would accept a batch behind a failed one
		return p.inFlight > 0
	}
	return p.inFlight > 0 && (!pipelines || p.pipeline != p.broker)
}

// goesAlone reports whether no batch may be sent behind x until x has its response.
func (p *Partition) goesAlone(now time.Time, x *Batch) bool {
	// A new log, or one that has expired an idle producer, accepts any sequence. If it refused x for another reason, it
	// would accept the next batch first.
	forgotten := now.Sub(p.ackedAt) >= producerStateTTL
	// A log that has refused a sequence knows the producer. Batches in doubt go together then; see onBatchNotFound.
	if p.first().lastCode == errcode.OutOfOrderSequenceNumber && p.laterWrittenBatch(x) != nil {
		forgotten = false
	}
	return forgotten || p.size.mayRefuse(x)
}

// blocked reports whether queued batches prevent a new one from being sent.
func (p *Partition) blocked() bool {
	if p.gap || len(p.queue) >= rememberedBatches {
		return true
	}
	for _, b := range p.queue {
		if b.state == preparing || b.state == splitting {
			return true
		}
	}
	return false
}

// sealOpenBatches asks the driver to seal the open batch of each partition that has nothing else to send and has waited
// long enough. It reports whether there was any.
func (m *Machine) sealOpenBatches(now time.Time, b *broker) bool {
	n, leastAge := len(m.eff.Seal), m.cfg.Linger/2
	if m.takesYoungBatches(now, b) {
		leastAge = 0
	}
	for _, p := range b.active {
		if p.opened.IsZero() || m.awaitsEvent(p) || now.Before(p.retryAt) {
			continue
		}
		if p.blocked() || p.next() != nil { // the open batch could not be sent yet, so it may as well take more records
			continue
		}
		if !p.urgent && !m.skipLinger(b, p) && now.Before(p.opened.Add(leastAge)) {
			continue
		}
		p.seal(&m.eff)
	}
	return len(m.eff.Seal) > n
}

// fewPartitions is how many batches cost about as much CPU as one more request.
const fewPartitions = 16

// takesYoungBatches reports whether the next request takes all open batches. It does when linger.ms has ended for one of a
// few partitions on an idle connection. The young ones would otherwise cause a second request in each linger.ms.
func (m *Machine) takesYoungBatches(now time.Time, b *broker) bool {
	lingered := func(p *Partition) bool {
		return !p.opened.IsZero() && len(p.queue) == 0 && now.Sub(p.opened) >= m.cfg.Linger
	}
	return b.inFlight == 0 && len(b.active) <= fewPartitions && slices.ContainsFunc(b.active, lingered)
}

// sealAll asks the driver to seal every open batch of the broker, so that they can be failed.
func (b *broker) sealAll(eff *Effects) {
	for _, p := range b.active {
		if !p.opened.IsZero() && !p.sealing {
			p.seal(eff)
		}
	}
}

// buildRequest puts waiting batches into one request. It returns false if there is nothing to send yet.
func (m *Machine) buildRequest(now time.Time, b *broker, wanted bool) bool {
	// A transaction waits as a whole. So it gains nothing from an early request, and a slow broker makes a second one costly.
	canWait := b.inFlight > 0 || (m.cfg.Transactional && b.pace.took >= slowResponse)
	if b.preparing > 0 && canWait && !m.fillsRequest(now, b) {
		return false // wait for the batches that are being compressed, to share one request
	}

	r := m.newRequest(b)
	start, skipped := b.start, false
	for i := range b.active {
		at := (start + i) % len(b.active)
		p := b.active[at]
		x := m.sendable(now, p)
		if x == nil {
			continue
		}
		if b.admits(r, x, wanted) {
			m.markInFlight(now, p, x, b)
			r.Batches = append(r.Batches, x)
			r.Size += x.Size
			continue
		}

		// Smaller batches may still fit. But they must not starve this one, so the next request starts with it.
		if !skipped {
			b.start = at
			skipped = true
		}
		if len(r.Batches) == 0 {
			break
		}
	}

	if len(r.Batches) == 0 {
		m.Recycle(r)
		return false
	}

	r.sentAt = now
	b.pace.sent(now, b.inFlight)
	b.inFlight++
	b.inFlightBytes += r.Size
	m.eff.Send = append(m.eff.Send, r)
	return true
}

// fillsRequest reports whether the waiting batches reach max.request.size.
func (m *Machine) fillsRequest(now time.Time, b *broker) bool {
	size := 0
	for _, p := range b.active {
		if x := m.sendable(now, p); x != nil {
			size += x.Size
			if size >= m.cfg.MaxRequestSize {
				return true
			}
		}
	}
	return false
}

// sendable returns the batch that the partition may send now, or nil.
func (m *Machine) sendable(now time.Time, p *Partition) *Batch {
	if m.awaitsEvent(p) || now.Before(p.retryAt) {
		return nil
	}
	return p.next()
}

// markInFlight assigns a sequence to the batch if it has none, and counts the attempt.
func (m *Machine) markInFlight(now time.Time, p *Partition, x *Batch, b *broker) {
	if m.cfg.Idempotent && !x.sequenced {
		m.assign(p, x)
	}
	if m.cfg.Transactional {
		m.joinTransaction(p, x)
	}

	p.alone = m.cfg.Idempotent && p.goesAlone(now, x)
	x.state = inFlight
	x.pipeline, p.pipeline = b, b
	x.Attempts++
	x.requestRefs++
	p.inFlight++
}

// drainLeaderless requests a metadata refresh at intervals while a partition has batches but no leader.
func (m *Machine) drainLeaderless(now time.Time) {
	b := m.leaderless
	for i := 0; i < len(b.active); {
		p := b.active[i]
		if !p.busy() {
			b.deactivate(p)
			continue
		}
		i++
	}

	if m.abort != nil || m.txn.failure != nil {
		b.sealAll(&m.eff)
	}

	if len(b.active) == 0 {
		m.refreshAt = never
		return
	}
	if Never(m.refreshAt) || !now.Before(m.refreshAt) {
		m.eff.Refresh = true
		m.refreshAt = now.Add(m.cfg.RetryBackoffMax)
	}
}
