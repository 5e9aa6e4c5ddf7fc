package machine

import "time"

// sizeLimit is what a partition has learned about the largest batch that its leader takes. A topic limits that with
// max.message.bytes (MESSAGE_TOO_LARGE) and with segment.bytes (RECORD_LIST_TOO_LARGE).
//
// A refused batch is split, and its pieces take over its sequence numbers. The batches in flight behind it get
// OUT_OF_ORDER_SEQUENCE_NUMBER, and were sent in vain. So after the first refusal, nothing is sent behind a grown batch
// of a size that the leader has not accepted yet.
type sizeLimit struct {
	accepted  int // size of the largest acknowledged batch
	refused   int // size of the last refused batch, or zero
	refusedAt time.Time
}

func (s *sizeLimit) mayRefuse(b *Batch) bool { return s.refused > 0 && b.Grown && b.Size > s.accepted }

// splitInDoubt is shared by the pieces of a batch that was refused after an attempt without a response. The broker has
// most likely refused that attempt too. But the limit may have changed in between, so the batch may be in the log.
type splitInDoubt struct {
	// absent is set once a piece is acknowledged. The broker would refuse its sequence if it had the whole batch.
	absent bool
}

// wholeInDoubt reports whether b is a piece of a batch that may be in the log.
func (b *Batch) wholeInDoubt() bool { return b.whole != nil && !b.whole.absent }

// noteAccepted records that the leader has appended the batch.
func (b *Batch) noteAccepted() {
	b.part.size.accepted = max(b.part.size.accepted, b.Size)
	if b.whole != nil {
		b.whole.absent = true
	}
}

// onTooLarge splits a batch of several records that the broker has refused for its size.
func (p *Partition) onTooLarge(now time.Time, b *Batch, eff *Effects) {
	if p.size.accepted >= b.Size { // the limit was lowered
		p.size.accepted = 0
	}
	p.size.refused, p.size.refusedAt = b.Size, now
	b.retryWithoutCounting()
	b.split(eff)
}

// smallBatch is the size up to which it is cheaper to try a batch than to risk splitting it without need.
const smallBatch = 1 << 10

// splitAhead splits the next batch of a partition without sending it, if it is nearly as large as the last refused one.
// The driver makes smaller batches after a refusal, so this concerns only those that existed by then.
func (p *Partition) splitAhead(eff *Effects) {
	b := p.next()
	if b == nil || b.Count == 1 || b.maybeWritten {
		return
	}
	if b.Size > max(p.size.refused/4*3, smallBatch) && !b.Created.After(p.size.refusedAt) {
		b.split(eff)
	}
}

func (b *Batch) split(eff *Effects) {
	b.state = splitting
	b.rewriting = true
	eff.Split = append(eff.Split, b)
}
