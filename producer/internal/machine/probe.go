package machine

import (
	"math"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/wire/errcode"
)

// A broker recognizes a duplicate only by its exact range of sequences. So OUT_OF_ORDER_SEQUENCE_NUMBER for a piece of
// a batch in doubt has two possible causes: the whole batch is in the log, or earlier records have failed and left a
// gap. A probe tells which. The first batch moves into the gap, to the sequence after the last acknowledged one. If the
// broker accepts it there, nothing later is in the log. Otherwise its outcome is unknown.

// sequenceRange is what an attempt in doubt has carried.
type sequenceRange struct{ base, count int32 }

// noteDoubt records that the latest attempt of b may be in the log.
func (b *Batch) noteDoubt() {
	b.maybeWritten = true
	p := b.part
	r := sequenceRange{b.BaseSequence, b.Count}
	if b.sequenced && !b.pinned && !slices.Contains(p.doubts, r) { // a transaction never probes
		p.doubts = append(p.doubts, r)
	}
}

// precedes reports whether sequence a comes before b. Sequences wrap around.
func precedes(a, b int32) bool {
	distance := (uint32(b) - uint32(a)) & math.MaxInt32
	return distance > 0 && distance < 1<<30
}

// onPieceNotFound handles OUT_OF_ORDER_SEQUENCE_NUMBER for a piece of a batch that may be in the log.
func (m *Machine) onPieceNotFound(now time.Time, b *Batch, res *Result) {
	p := b.part
	first := p.first()
	firstRefused := first == b || (first.state == waiting && first.lastCode == errcode.OutOfOrderSequenceNumber)
	switch {
	case firstRefused && !first.maybeWritten: // so no later batch is in the log
		m.retry(now, b, res.Code, nil)
		p.markNotWritten(first)
	case firstRefused && !m.cfg.Transactional && p.canProbeWith(first):
		b.retryWithoutCounting()
		b.state = waiting
		first.becomeProbe()
	case first == b || first.awaitsLaterBatch():
		m.failWith(b, res)
	default:
		m.retry(now, b, res.Code, nil) // an earlier batch is being retried
	}
}

// canProbeWith reports whether b follows a gap, and the broker cannot confuse it with an attempt in doubt once it has
// moved there. It must not look like a duplicate of one, and a late one must not fit behind it.
func (p *Partition) canProbeWith(b *Batch) bool {
	followsGap := p.gap && precedes(p.acked, b.BaseSequence)
	if !followsGap || b.rewriting {
		return false
	}
	end := addSequence(p.acked, b.Count)
	return !slices.ContainsFunc(p.doubts, func(r sequenceRange) bool {
		duplicate := r.base == p.acked && r.count == b.Count
		return duplicate || r.base == end
	})
}

// becomeProbe moves b into the gap before it. It stays in doubt until it has its result, and so loses no record.
func (b *Batch) becomeProbe() {
	b.BaseSequence = b.part.acked
	b.probe = true
	b.whole = new(splitInDoubt)
	b.lastCode = errcode.None
}
