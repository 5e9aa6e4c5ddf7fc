package claims

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
)

// A Feeder moves records from the reader to the trackers that it gives to the claims. Group.Mu is held in its methods.
type Feeder interface {
	// Attach gives a claim that is being read its tracker.
	Attach(cl *Claim)
	// Check runs every few seconds. It returns a record that takes too long, if any, and the id of its goroutine.
	Check(w *StallWatch, now time.Time) (*Stall, string)
	// Failure returns the error of the handler that has ended the feeder, or nil.
	Failure() error
	// Yield removes a feeder that stays installed between the calls that read. Others do nothing.
	Yield()
}

// Install lets f deliver the records. The caller has the reader, and g.Mu is held.
func (g *Group) Install(f Feeder) error {
	if g.txn != nil {
		return g.WrapError("Run, Serve or Deliveries", ErrInTransaction)
	}
	g.feeder = f
	for _, cl := range g.Sorted() {
		if cl.Reading() {
			g.attach(cl)
		}
	}
	return nil
}

// attach passes a claim that is being read to the feeder, if there is one. g.Mu is held.
func (g *Group) attach(cl *Claim) {
	if g.feeder != nil && !cl.pumped() && cl.Cell != nil {
		g.feeder.Attach(cl)
	}
}

// yield ends the open deliveries of a feeder that no call uses. g.Mu is held.
func (g *Group) yield() {
	if g.feeder != nil {
		g.feeder.Yield()
	}
}

// Uninstall removes the feeder after its handlers have returned. It rewinds each partition to its frontier, so that
// the next reader misses nothing. g.Mu is held.
func (g *Group) Uninstall() {
	for _, cl := range g.Claims {
		if !cl.pumped() || cl.frozen() {
			continue
		}
		done := cl.Done()
		if !cl.Reading() {
			cl.freeze(done, context.Canceled) // the partition is being revoked
			continue
		}
		if done.Offset >= 0 && done.Offset != cl.Cell.Position().Offset {
			cl.rewind(done)
		}
		cl.Track(&cl.loop, context.Canceled)
		cl.Confirmable = false
	}
	g.feeder = nil
	g.Config.Driver.SetBusy(false)
	g.Config.Driver.SetReaders(1)
	g.changed.Notify()
}

// receiver returns the claim to which a feeder adds the records of a batch from first to last, or nil if they are not
// wanted. g.Mu is held until the feeder has added them and has called Took.
func (g *Group) receiver(batch *fetch.Reading, first, last int64) *Claim {
	cl := g.Claims[batch.Cell.TopicPartition]
	stillRead := cl != nil && cl.Cell == batch.Cell && cl.Reading()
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

// FedBy reports whether f is installed. g.Mu is held.
func (g *Group) FedBy(f Feeder) bool { return g.feeder == f }

// WakeDrains makes the revocations check again whether their claims are busy. g.Mu is held.
func (g *Group) WakeDrains() {
	if g.draining.Load() > 0 {
		g.changed.Notify()
	}
}
