package sharepartition

import (
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/fakebroker/internal/share"
)

// Deadline returns when the next acquisition lock expires, or zero if there is none. Locks do not expire while their
// acknowledgement is being written.
func (p *Partition) Deadline() (next time.Time) {
	for _, b := range p.batches {
		for i := range b.runs {
			r := &b.runs[i]
			mayExpire := r.state == Acquired && r.write == 0
			if mayExpire && (next.IsZero() || r.until.Before(next)) {
				next = r.until
			}
		}
	}
	return next
}

// maxUpdates is how many locks that expire together get one Write each; Apache Kafka has no limit. More share one
// Write, so that a dead member with thousands of records does not fill the coordinator's queue.
const maxUpdates = 32

// Expire releases the records whose lock has expired. That takes effect at once; the Writes only inform the
// coordinator.
func (p *Partition) Expire(now time.Time) ([]*Write, []DeadLetter) {
	var ended []share.Batch
	var dead []DeadLetter
	for _, b := range p.batches {
		for i := range b.runs {
			r := &b.runs[i]
			if r.state != Acquired || r.write != 0 || r.until.After(now) {
				continue
			}
			*r = run{first: r.first, last: r.last, state: p.nextState(Release, r.count), count: r.count}
			p.freed = p.freed || r.state == Available
			for _, s := range (Span{r.first, r.last}).locks(b.apart) {
				ended = append(ended, share.Batch{First: s.First, Last: s.Last, State: share.DeliveryState(r.state), Count: r.count})
			}
			if r.state == Archiving {
				dead = append(dead, DeadLetter{First: r.first, Last: r.last, Count: r.count, apart: b.apart})
			}
		}
		b.join()
	}
	each := 1
	if len(ended) > maxUpdates {
		each = len(ended)
	}
	var writes []*Write
	for batches := range slices.Chunk(ended, each) {
		writes = append(writes, (&Write{Batches: batches}).withProgress(p))
	}
	return writes, dead
}
