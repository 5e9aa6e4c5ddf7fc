package consumer

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
)

// A feeder moves records from the reader to the trackers that it gives to the claims. group.mu is held in its methods.
type feeder interface {
	// Attach gives a claim that is being read its tracker.
	Attach(cl *claim)
	// Check runs every few seconds. It returns a record that takes too long, if any, and the id of its goroutine.
	Check(w *stallWatch, now time.Time) (*stall, string)
	// Yield removes a feeder that stays installed between the calls that read. Others do nothing.
	Yield()
	// Retries reports whether the errors of its handlers are retried.
	Retries() bool
}

// install lets f deliver the records. The caller has the reader, and g.mu is held.
func (g *group) install(f feeder) error {
	if g.txn != nil {
		return g.groupError("Run, Serve or Deliveries", errInTransaction)
	}
	g.feeder = f
	for _, cl := range g.sorted() {
		if cl.reading() {
			g.attach(cl)
		}
	}
	return nil
}

// attach passes a claim that is being read to the feeder, if there is one. g.mu is held.
func (g *group) attach(cl *claim) {
	if g.feeder != nil && !cl.pumped() && cl.cell != nil {
		g.feeder.Attach(cl)
	}
}

// yield ends the open deliveries of a feeder that no call uses. g.mu is held.
func (g *group) yield() {
	if g.feeder != nil {
		g.feeder.Yield()
	}
}

// uninstall removes the feeder after its handlers have returned. It rewinds each partition to its frontier, so that
// the next reader misses nothing. g.mu is held.
func (g *group) uninstall() {
	for _, cl := range g.claims {
		if !cl.pumped() || cl.frozen() {
			continue
		}
		done := cl.done()
		if !cl.reading() {
			cl.freeze(done, context.Canceled) // the partition is being revoked
			continue
		}
		if done.Offset >= 0 && done.Offset != cl.cell.Position().Offset {
			cl.rewind(done)
		}
		cl.track(&cl.loop, context.Canceled)
	}
	g.feeder = nil
	g.cfg.Driver.SetBusy(false)
	g.cfg.Driver.SetReaders(1)
	g.changed.Notify()
}

// receiver returns the claim to which a feeder adds the records of a batch from first to last, or nil if they are not
// wanted. g.mu is held until the feeder has added them and has called Took.
func (g *group) receiver(batch *fetch.Reading, first, last int64) *claim {
	cl := g.claims[batch.Cell.TopicPartition]
	stillRead := cl != nil && cl.cell == batch.Cell && cl.reading()
	if !stillRead || batch.Void() {
		return nil // a revocation or seek has just made these records obsolete
	}
	cl.followTopic()
	if !cl.pumped() { // assigned while the feeder was stopping: the next reader gets them
		cl.rewind(position{Offset: first, Epoch: -1})
		return nil
	}
	cl.noteDelivered(first, last)
	return cl
}

// retriesHandlers reports whether records go to a handler whose errors are retried: that of Run or of a pipe.
func (g *group) retriesHandlers() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return (g.feeder != nil && g.feeder.Retries()) || (g.txn != nil && len(g.txn.watches) > 0)
}
