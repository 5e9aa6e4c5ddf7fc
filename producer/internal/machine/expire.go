package machine

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

var errMissing = errors.New("the response does not mention the partition")

// expire fails batches that are older than delivery.timeout.ms, and computes when the next one expires. A partition's
// queue is ordered by age, so only its head is examined.
func (m *Machine) expire(now time.Time) {
	next, partitions := never, 0
	m.eachPartition(func(p *Partition) {
		partitions++
		n := len(m.eff.Verdicts)
		for _, b := range p.queue {
			if b.state == resolved {
				continue
			}
			if at := b.Created.Add(m.cfg.DeliveryTimeout); now.Before(at) {
				next = earlier(next, at)
				break
			}

			v := Verdict{Expired: true, Code: b.lastCode, Err: b.lastErr, Result: b.lastResult()}
			if !b.hasYoungRecords(now, &m.cfg) {
				m.abandonBatch(b, v)
				continue
			}
			if !b.rewriting { // or else Prepared or Divided calls watchAge
				m.deliver(p) // earlier records get their results first
				b.expireOldRecords(v, &m.eff)
				next = now
			}
			break
		}
		m.deliver(p)
		if len(m.eff.Verdicts) > n {
			p.broker.dirty = true
		}

		if p.opened.IsZero() || p.sealing {
			return
		}
		// A batch that could not be sent stays open. It expires like a sealed one.
		if at := p.opened.Add(m.cfg.DeliveryTimeout); now.Before(at) {
			next = earlier(next, at)
		} else {
			p.seal(&m.eff)
			next = now // onGathered queues it, and the following Step expires it
		}
	})
	m.expireAt = next

	pause := time.Duration(partitions/partitionsPerMillisecond) * time.Millisecond
	if next.After(now) && next.Sub(now) < pause {
		m.expireAt = now.Add(pause)
	}
}

// partitionsPerMillisecond sets the pause between two scans for expired batches: 100 ms for 3,000 busy partitions.
// Without it, an outage would cost a scan of all partitions for each batch.
const partitionsPerMillisecond = 30

// watchAge makes sure that expire runs when the oldest record of b expires.
func (m *Machine) watchAge(b *Batch) {
	m.expireAt = earlier(m.expireAt, b.Created.Add(m.cfg.DeliveryTimeout))
}

// abandonBatch fails a batch in any state. A batch in flight completes at once, but its buffer is kept until the
// request ends.
func (m *Machine) abandonBatch(b *Batch, v Verdict) {
	if b.state == inFlight {
		b.noteDoubt()
		b.part.inFlight--
	}
	m.resolveFailed(b, v)
}

// onWithdrawn handles the removal of records from a waiting batch. If the batch already had a sequence, the later
// sequences are now wrong, which counts as a gap.
func (m *Machine) onWithdrawn(e *Event) {
	b := e.Batch
	p := b.part
	b.rewriting = false // after a Partial result
	if b.completed {
		b.release(&m.eff)
		return
	}

	if b.sequenced {
		p.gap = true
	}
	p.broker.dirty = true
	if b.Count == 0 {
		p.queue = slices.DeleteFunc(p.queue, func(x *Batch) bool { return x == b })
		b.completed = true
		m.eff.Discard = append(m.eff.Discard, b)
		m.deliver(p)
	}
}

// onAborted fails all queued batches. Open batches fail once the driver has sealed them.
func (m *Machine) onAborted(e *Event) {
	m.abort = e.Err
	m.touchAll()
	m.eachPartition(func(p *Partition) {
		for _, b := range p.queue {
			if b.state != resolved {
				m.abandonBatch(b, Verdict{Err: b.abortedBy(e.Err)})
			}
		}
		m.deliver(p)
	})
}

// lastResult returns the broker's error message from the last attempt, such as why it cannot store records.
func (b *Batch) lastResult() Result {
	if b.lastCode == errcode.None || b.lastText == "" {
		return Result{}
	}
	return Result{Complaint: &Complaint{Message: b.lastText}}
}

// abortedBy returns cause together with the error of the last attempt.
func (b *Batch) abortedBy(cause error) error {
	last := b.lastErr
	if b.lastCode != errcode.None {
		last = b.lastCode
	}
	if details := b.lastResult().Complaint; details != nil {
		last = fmt.Errorf("%w: %s", last, details.Message)
	}
	if last == nil {
		return cause
	}
	return fmt.Errorf("%w; the last attempt said: %w", cause, last)
}
