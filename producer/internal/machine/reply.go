package machine

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// onReplied handles the end of a request, for each of its batches in order.
func (m *Machine) onReplied(now time.Time, e *Event) {
	r := e.Request
	r.pipeline.inFlight--
	r.pipeline.inFlightBytes -= r.Size
	r.pipeline.resize(r)
	r.pipeline.pace.ended(now, r)
	r.pipeline.dirty = true

	for i, b := range r.Batches {
		b.requestRefs--
		if b.completed { // it failed while in flight, and only its buffer is left to free
			b.release(&m.eff)
			continue
		}

		p := b.part
		p.inFlight--
		p.broker.dirty = true
		switch {
		case r.Err != nil:
			m.onNoResponse(now, b, r)
		case m.cfg.NoAcks:
			b.resolve(Verdict{Result: Result{BaseOffset: -1, AppendTime: -1}})
		case r.Results[i].Missing:
			b.noteDoubt()
			m.retry(now, b, errcode.None, errMissing)
		default:
			m.onResult(now, b, &r.Results[i])
		}
		m.deliver(p)
	}
}

// onNoResponse handles a batch whose request timed out or lost its connection.
func (m *Machine) onNoResponse(now time.Time, b *Batch, r *Request) {
	if r.Written {
		b.noteDoubt()
	}
	final := r.Fatal || (m.cfg.NoAcks && r.Written) // with acks=0 a retry could write a duplicate unnoticed
	if final {
		m.fail(b, Verdict{Err: r.Err})
		return
	}

	m.eff.Refresh = true
	if r.Recalled && (b.lastErr != nil || b.lastCode != errcode.None) { // that error says more than "not written"
		m.retry(now, b, b.lastCode, b.lastErr)
		return
	}
	m.retry(now, b, errcode.None, r.Err)
}

// onResult handles the broker's result for one batch.
func (m *Machine) onResult(now time.Time, b *Batch, res *Result) {
	t := classify(res.Code)
	p := b.part
	b.lastText = ""
	if res.Complaint != nil {
		b.lastText = res.Complaint.Message
	}

	if t&rejected == 0 && t&success == 0 {
		b.noteDoubt()
	}
	if t&staleMetadata != 0 {
		m.eff.Refresh = true
	}

	switch {
	case b.probe && res.Code == errcode.DuplicateSequenceNumber: // other records may have that sequence
		m.failWith(b, res)
	case t&success != 0:
		if res.Code == errcode.DuplicateSequenceNumber {
			// An earlier attempt wrote the batch, and the broker no longer knows its offset.
			res.BaseOffset, res.AppendTime = -1, -1
		}
		p.failures = 0
		if res.Code == errcode.None {
			b.noteAccepted()
		}
		if b.ProducerID == p.producerID && b.Epoch == p.epoch {
			p.known = true
			p.ackedAt = now
			p.ackedBackdated = b.Backdated
			p.advance(addSequence(b.BaseSequence, b.Count))
		}
		if p.gap {
			p.clearDoubtAfterGap(b)
		}
		b.resolve(Verdict{Result: *res})
	case res.Code == errcode.OutOfOrderSequenceNumber && b.wholeInDoubt():
		m.onPieceNotFound(now, b, res)
	case res.Code == errcode.OutOfOrderSequenceNumber && b.maybeWritten && p.laterWrittenBatch(b) != nil:
		m.onBatchNotFound(now, b, res)
	case t&badSequence != 0 && m.cfg.Transactional:
		m.onTxnSequenceError(now, b, t, res)
	case t&badSequence != 0 && m.cfg.Idempotent:
		m.onSequenceError(now, b, t, res)
	case t&tooLarge != 0 && b.Count > 1 && !b.probe:
		p.onTooLarge(now, b, &m.eff)
	case t&badRecord != 0 && m.cfg.partial() && b.canSpareRecords(res):
		b.spareGoodRecords(res, &m.eff)
	case t&retriable != 0:
		m.retry(now, b, res.Code, nil)
	default:
		m.failWith(b, res)
	}
}

// laterWrittenBatch returns a batch after b that is or may be in the log, or nil. It prefers an acknowledged batch,
// then one that is still being retried, then one that failed with an unknown outcome.
func (p *Partition) laterWrittenBatch(b *Batch) (found *Batch) {
	for _, x := range p.queue[slices.Index(p.queue, b)+1:] {
		switch {
		case x.ProducerID != b.ProducerID || x.Epoch != b.Epoch:
		case x.state == resolved && x.result.Outcome == Acked:
			return x
		case (x.maybeWritten || x.result.Outcome == Unknown) && (found == nil || x.state != resolved):
			found = x
		}
	}
	return found
}

// awaitsLaterBatch reports whether only the results of later batches can tell whether b is in the log.
func (b *Batch) awaitsLaterBatch() bool {
	return b.maybeWritten && b.lastCode == errcode.OutOfOrderSequenceNumber
}

// clearDoubtAfterGap uses the acknowledgement of b, if its sequences end before those of the next batch begin. Records
// were removed there, so the broker has refused every later batch and always will.
func (p *Partition) clearDoubtAfterGap(b *Batch) {
	later := p.queue[slices.Index(p.queue, b)+1:]
	if p.first() != b || len(later) == 0 || !later[0].sequenced || later[0].BaseSequence == addSequence(b.BaseSequence, b.Count) {
		return
	}
	p.refused = true
	p.recovering = true
	p.clearDoubt()
}

// clearDoubt records that no queued batch is in the log.
func (p *Partition) clearDoubt() {
	for _, x := range p.queue {
		x.maybeWritten, x.whole = false, nil
	}
}

// onBatchNotFound handles OUT_OF_ORDER_SEQUENCE_NUMBER for a batch in doubt when a later batch may be in the log. The
// error proves nothing then, because a restarted broker remembers only the last batch of a producer.
func (m *Machine) onBatchNotFound(now time.Time, b *Batch, res *Result) {
	switch later := b.part.laterWrittenBatch(b); {
	case later.state != resolved:
		m.retry(now, b, res.Code, nil)
	case later.result.Outcome == Acked && b.chained:
		b.resolve(Verdict{Result: Result{BaseOffset: -1, AppendTime: -1}})
	default:
		m.failWith(b, res)
	}
}

// onSequenceError handles an unexpected sequence, epoch or producer id outside a transaction.
//
// No later batch is in doubt here. So OUT_OF_ORDER_SEQUENCE_NUMBER proves that neither this batch nor a later one is in
// the log: the broker always remembers the last batch. The other codes prove nothing, because the broker has no
// producer state to check. After those a batch in doubt fails, since a retry could duplicate it.
func (m *Machine) onSequenceError(now time.Time, b *Batch, t trait, res *Result) {
	p := b.part
	if res.Code != errcode.OutOfOrderSequenceNumber {
		if b.maybeWritten {
			m.failWith(b, res)
			return
		}
		p.renewID = p.renewID || t&needsNewID != 0
	} else {
		p.markNotWritten(b)
	}

	if p.first() == b {
		p.gap = true // no earlier batch is left to fill the gap
	}
	m.retry(now, b, res.Code, nil)
}

// markNotWritten records that b and the waiting batches after it are certainly not in the log.
func (p *Partition) markNotWritten(b *Batch) {
	for _, x := range p.queue[slices.Index(p.queue, b):] {
		if x.state == waiting && x.sequenced {
			x.maybeWritten, x.whole = false, nil
		}
	}
	b.maybeWritten = false
}

// retry queues a batch for another attempt, or fails it if it has no retries left.
func (m *Machine) retry(now time.Time, b *Batch, code errcode.Code, err error) {
	p := b.part
	b.lastCode, b.lastErr = code, err
	if code == errcode.OutOfOrderSequenceNumber && p.first() != b {
		b.refusals++ // an earlier batch has failed, and that one uses up its retries
	}

	concurrent := code == errcode.ConcurrentTransactions // the previous transaction is still ending; that is no failure
	if (b.Attempts-b.refusals > m.cfg.Retries && !concurrent) || m.retryIsPointless(b) {
		m.fail(b, Verdict{Code: code, Err: err, Result: b.lastResult()})
		return
	}

	b.state = waiting
	if concurrent {
		p.retryAt = now.Add(min(m.cfg.RetryBackoff, concurrentBackoff))
		p.recovering = true
		return
	}
	if !p.counted { // batches that were in flight together count as one failure
		p.counted = true
		p.failures++
		if b.pipeline == p.broker { // no back-off if a new leader is already known
			p.retryAt = p.broker.retryAt(now, p.failures)
		}
	}
	p.recovering = true
}

// retryWithoutCounting prepares the retry of a batch that will be changed first. That needs no back-off, and uses up no retry.
func (b *Batch) retryWithoutCounting() {
	b.refusals++
	b.part.recovering = true
	b.part.counted = true
}

// fail resolves a batch whose attempt has ended with an error.
func (m *Machine) fail(b *Batch, v Verdict) {
	if m.cfg.Transactional || (b.sequenced && m.cfg.Idempotent) {
		b.part.recovering = true
	}
	m.resolveFailed(b, v)
}

// failWith is fail with the broker's result.
func (m *Machine) failWith(b *Batch, res *Result) { m.fail(b, Verdict{Code: res.Code, Result: *res}) }

// resolveFailed resolves a batch with an error. That fails its transaction, or leaves a gap in the sequences.
func (m *Machine) resolveFailed(b *Batch, v Verdict) {
	v.Outcome = NotWritten
	if b.maybeWritten {
		v.Outcome = Unknown
	}
	switch {
	case m.cfg.Transactional:
		m.failTransaction(b, &v)
	case b.sequenced && m.cfg.Idempotent:
		b.part.gap = true
	}
	b.resolve(v)
}

// resolve stores the final result of a batch. deliver reports it when the batch reaches the head of the queue.
func (b *Batch) resolve(v Verdict) {
	b.state = resolved
	b.result = v
}

// deliver completes the resolved batches at the head of the queue.
func (m *Machine) deliver(p *Partition) {
	n := 0
	for n < len(p.queue) && p.queue[n].state == resolved {
		m.complete(p.queue[n], p.queue[n].result)
		n++
	}
	p.queue = slices.Delete(p.queue, 0, n)
}

// complete reports the final result of a batch that has left its queue.
func (m *Machine) complete(b *Batch, v Verdict) {
	v.Batch = b
	b.completed = true
	b.result = Verdict{}
	m.failed = m.failed || v.Outcome != Acked
	m.eff.Verdicts = append(m.eff.Verdicts, v)
	b.release(&m.eff)
}

// release frees the batch's buffer, unless a request in flight or the compressor still reads it.
func (b *Batch) release(eff *Effects) {
	if b.requestRefs == 0 && !b.rewriting {
		eff.Release = append(eff.Release, b)
	}
}

// onDivided replaces a batch by its pieces, which take over its range of sequence numbers.
func (m *Machine) onDivided(e *Event) {
	b, p := e.Batch, e.Batch.part
	b.rewriting = false
	if b.state != splitting { // it failed while it was being split, so the pieces are not needed
		if b.completed {
			b.release(&m.eff)
		}
		m.eff.Discard = append(m.eff.Discard, e.Batches...)
		return
	}

	seq := b.BaseSequence
	var whole *splitInDoubt
	if b.maybeWritten {
		whole = new(splitInDoubt)
	}
	for _, x := range e.Batches {
		x.part = p
		x.state = waiting
		x.Attempts = b.Attempts
		x.ProducerID = b.ProducerID
		x.Epoch = b.Epoch
		x.history = b.history
		x.whole = whole
		m.watchAge(x)
		if b.sequenced {
			x.BaseSequence = seq
			seq = addSequence(seq, x.Count)
		}
	}

	at := slices.Index(p.queue, b)
	p.queue = slices.Replace(p.queue, at, at+1, e.Batches...)
	b.state = resolved
	b.completed = true
	m.eff.Discard = append(m.eff.Discard, b)
	p.broker.dirty = true
}
