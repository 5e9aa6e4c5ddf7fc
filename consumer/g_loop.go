package consumer

import (
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
)

// trackDelivery records that a batch is about to be delivered; how says which of its records then count as in progress. While
// transactions commit the offsets, all of them do, until their transaction ends.
func (g *group) trackDelivery(batch *fetch.Reading, how fetch.Holds) *incarnation {
	keep := g.inTxn.Load()
	batch.Holds = how
	if keep {
		batch.Holds = fetch.HoldAll
		batch.Keep()
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if n := len(g.delivered); !keep && (n == 0 || g.delivered[n-1] != batch.Cell) {
		g.delivered = append(g.delivered, batch.Cell)
	}
	g.ticks.Add(1)
	cl := g.claims[batch.Cell.TopicPartition]
	if cl == nil {
		return nil
	}
	if cl.cell == batch.Cell {
		cl.followTopic()
		cl.noteDelivered(max(batch.From, batch.Header.BaseOffset), batch.Header.LastOffset())
	}
	return cl.incarnation
}

// markDoneAndRejoin marks all delivered records as done, and rejoins the group after a stall. The caller has the reader.
func (g *group) markDoneAndRejoin() {
	if g.left.Load() {
		g.rejoinAfterStall()
	}
	g.markDone()
}

// markDone marks all delivered records as done. The caller has the reader.
func (g *group) markDone() {
	g.ticks.Add(1)
	if g.cfg.AutoCommit && g.anyMissed.Load() {
		g.mu.Lock()
		g.forgetMissed() // events have reported them already
		g.mu.Unlock()
	}
	if g.inTxn.Load() {
		if g.draining.Load() > 0 {
			g.mu.Lock()
			g.changed.Notify() // a revocation may have withdrawn a record just before its delivery
			g.mu.Unlock()
		}
		return
	}
	if len(g.delivered) == 0 {
		return
	}
	g.mu.Lock() // deliveredIn reads g.delivered
	defer g.mu.Unlock()
	for i, cell := range g.delivered {
		cell.Unhold()
		g.delivered[i] = nil
	}
	g.delivered = g.delivered[:0]
	if g.draining.Load() > 0 {
		g.changed.Notify()
	}
}

// noteReader records that the calling goroutine has started to read. Without keepFeeder, open deliveries end.
func (g *group) noteReader(keepFeeder bool) {
	id := goroutine.ID()
	g.mu.Lock()
	if !keepFeeder {
		g.yield()
	}
	g.readerID = id
	g.runErr = nil
	g.transacted = g.txn != nil
	g.mu.Unlock()
}

// rejoinAfterStall rejoins the group if the member left it because of a stall.
func (g *group) rejoinAfterStall() {
	if g.left.CompareAndSwap(true, false) {
		m := g.current()
		m.Resume()
	}
}

// markIdle records that the last loop has ended during Close. Its last record stays unfinished, and Close need not
// wait for it.
func (g *group) markIdle() {
	g.mu.Lock()
	g.idle = true
	g.changed.Notify()
	g.mu.Unlock()
}

// rewindTo makes this member or the next owner read a delivered record again. It reports whether it could.
func (in *incarnation) rewindTo(to position) bool {
	g := in.g
	g.mu.Lock()
	defer g.mu.Unlock()
	if in.incarnation != in {
		return false
	}
	switch cl := in.claim; {
	case !cl.reading():
		if done := cl.done(); !cl.frozen() { // otherwise the next read would mark the record as done
			if done.Offset > to.Offset {
				done = to
			}
			cl.freeze(done, nil)
			g.changed.Notify()
		}
	case cl.cell == nil || cl.cell.Position().Offset <= to.Offset:
		return false
	default:
		if g.txn != nil {
			cl.loop.beforeSeek = &span{cl.txnSpan().from, to}
		}
		cl.rewind(to)
		cl.tracker.Reset()
	}
	return true
}
