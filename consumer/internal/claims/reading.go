package claims

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
	"github.com/ottla-kafka/ottla/consumer/internal/ledger"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/memory"
)

// This file has the steps that hand records to the application, or decide which come next. A loop takes them straight
// from the reader, and a pump adds them to its trackers.

// TrackDelivery records that a batch is about to be delivered; how says which of its records then count as in progress.
// While transactions commit the offsets, all of them do, until their transaction ends.
func (g *Group) TrackDelivery(batch *fetch.Reading, how fetch.Holds) *TopicGeneration {
	keep := g.committer.get() == byTransactions
	batch.Holds, batch.Skips = how, nil
	if keep {
		batch.Holds = fetch.HoldAll
		batch.Keep()
	}

	endsAutomatic := false
	defer func() { // after the unlock, because the logger may block
		if endsAutomatic {
			g.warnOfLoopCommit()
		}
	}()
	g.mu.Lock()
	defer g.mu.Unlock()
	endsAutomatic = !keep && g.loop.Read()
	if n := len(g.delivered); !keep && (n == 0 || g.delivered[n-1] != batch.Cell) {
		g.delivered = append(g.delivered, batch.Cell)
	}

	g.Tick()
	cl := g.claims[batch.Cell.TopicPartition]
	if cl == nil {
		return nil
	}

	if cl.Cell == batch.Cell {
		cl.followTopic()
		first := max(batch.From, batch.Header.BaseOffset)
		cl.noteDelivered(first, batch.Header.LastOffset())
		batch.Skips = cl.filter(batch, first)
	}
	return cl.topicGeneration
}

// MarkDoneAndRejoin marks all delivered records as done, and rejoins the group after a stall. The caller has the
// reader.
func (g *Group) MarkDoneAndRejoin() {
	if g.left.Load() && g.left.CompareAndSwap(true, false) {
		g.SetReadErr(nil)
		g.current().Resume()
	}

	g.Tick()
	if g.Config.AutoCommit && g.missed.anyToForget.Load() {
		g.mu.Lock()
		g.missed.forget() // events have reported them already
		g.mu.Unlock()
	}

	if g.committer.get() == byTransactions {
		g.Wake() // a revocation may have withdrawn a record just before its delivery
		return
	}
	if len(g.delivered) == 0 {
		return
	}

	g.mu.Lock() // DeliveredIn reads g.delivered
	defer g.mu.Unlock()
	for i, cell := range g.delivered {
		cell.MarkDone()
		g.delivered[i] = nil
	}
	g.delivered = g.delivered[:0]
	g.Wake()
}

// Tick counts a read or a finished record, which shows that the application has not stalled.
func (g *Group) Tick() { g.ticks.Add(1) }

// NoteReader records that the calling goroutine has started to read. Without keepPump, open deliveries end.
func (g *Group) NoteReader(keepPump bool) {
	id := goroutine.ID()
	g.mu.Lock()
	if !keepPump {
		g.voidDeliveries()
	}
	g.readerID = id
	g.SetReadErr(nil)
	if g.committer.get() == leftByTransactions {
		g.committer.set(betweenTransactions)
	}
	g.mu.Unlock()
}

// MarkIdle records that the last loop has ended during Close. Its last record stays unfinished, and Close need not
// wait for it.
func (g *Group) MarkIdle() {
	g.idle.Store(true)
	g.changed.Notify()
}

// Idle reports whether Close was called, and no loop will request more records. It takes no lock.
func (g *Group) Idle() bool {
	return g.idle.Load()
}

// RewindTo makes this member or the next owner read a delivered record again. It reports whether it could.
func (in *TopicGeneration) RewindTo(to position) bool {
	g := in.Group
	g.mu.Lock()
	defer g.mu.Unlock()
	return in.topicGeneration == in && in.readAgain(to)
}

// isReader reports whether the calling goroutine is the one that began to read last.
func (g *Group) isReader() bool {
	id := goroutine.ID()
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.readerID == id
}

// seekTarget returns the claim that a Seek, Pause or Resume of tp applies to, or nil. g.mu is held.
func (g *Group) seekTarget(tp TopicPartition) *Claim {
	cl := g.claims[tp]
	if g.standalone != nil && cl != nil && cl.revoked() {
		return g.standalone.next[tp]
	}
	return cl
}

// ApplyToEach applies a seek, pause or resume to the listed claims. If one of them is missing, it changes nothing.
func (g *Group) ApplyToEach(list []TopicPartition, event func(TopicPartition) machine.Event) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, tp := range list {
		if g.seekTarget(tp) == nil {
			return fmt.Errorf("consumer: %s: %w", tp, ErrNotAssigned)
		}
	}
	for _, tp := range list {
		g.seekTarget(tp).steer(event(tp))
	}
	return nil
}

// Repause calls each tracker's Pause with the value that it has already. A tracker then checks whether the whole consumer
// is paused, which changes no claim.
func (g *Group) Repause() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, cl := range g.sorted() {
		cl.tracker.Pause(cl.paused)
	}
}

// A Pump moves records from the reader to the trackers that it gives to the claims. Group.mu is held in its methods.
type Pump interface {
	// Attach returns the tracker for a claim that is being read, and is done up to that position. It is nil if the
	// pump is stopping.
	Attach(cl *Claim, done position) Tracker
	// Check runs every few seconds. It returns a record that takes too long, if any, and the id of its goroutine.
	Check(w *StallWatch, now time.Time) (*Stall, string)
	// CallersClaim returns the claim whose handler of Serve runs on the calling goroutine, or nil.
	CallersClaim() *Claim
}

// Install lets f deliver the records. The caller has the reader. A pump of deliveries stays installed between the
// calls that read, until another way to read or Close removes it. Any other stays until Uninstall. t is nil unless
// the pump is that of a Transform.
func (g *Group) Install(f Pump, deliveries bool, t *Transactions) error {
	g.order.Lock()
	defer g.order.Unlock()
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.closed:
		return fetch.ErrClosed
	case g.committer.get() == byTransactions:
		return g.WrapError("Run, Serve, Deliveries or Transform", ErrInTransaction)
	case g.pump == f:
		return nil
	}

	g.pump, g.deliveries = f, deliveries
	if t != nil {
		g.sender = startSender(g, *t)
		g.committer.set(bySender)
		g.replays.warnOfReplay()
	}
	if t != nil && g.Manual() {
		g.sender.restartAssigned()
	}
	for _, cl := range g.sorted() {
		g.attach(cl)
	}
	return nil
}

// Installed reports whether f is the group's pump.
func (g *Group) Installed(f Pump) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.pump == f
}

// attach passes a claim that is being read to the pump, if there is one. g.mu is held.
func (g *Group) attach(cl *Claim) {
	if g.pump == nil || !cl.reading() {
		return
	}
	if g.committer.get() == bySender {
		cl.Held = newHeld(g.sender, cl)
	}
	if t := g.pump.Attach(cl, cl.done()); t != nil {
		cl.track(t, nil)
		cl.confirmable = g.deliveries
		_, cl.unordered = t.(Unordered)
		if cl.reportsDone() { // an earlier loop says nothing about this way to read
			delete(g.byHand, cl.Topic)
			g.loop.End()
		} else {
			g.loop.Serve()
		}
	}
}

// AwaitAttach returns once each claim that is being fetched has its tracker. Both begin in one step under g.mu, but the
// reader takes no such lock. So it can get the error of a partition that halts at its start before that step has ended.
func (g *Group) AwaitAttach() {
	g.mu.Lock()
	defer g.mu.Unlock()
}

// Filter returns the filter for the records of a batch from the offset first on, or nil if all of them are unfinished.
func (g *Group) Filter(batch *fetch.Reading, first int64) *ledger.Filter {
	if !g.hadList.Load() {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	cl := g.claims[batch.Cell.TopicPartition]
	if cl == nil || cl.Cell != batch.Cell || batch.Void() {
		return nil
	}

	cl.followTopic()
	return cl.filter(batch, first)
}

// Feed lets the pump add the records of a batch from first to last to their tracker, unless they are not wanted any
// more. add runs under g.mu.
func (g *Group) Feed(batch *fetch.Reading, first, last int64, add func(*TopicGeneration)) {
	g.Tick()
	g.mu.Lock()
	defer g.mu.Unlock()
	cl := g.claims[batch.Cell.TopicPartition]
	stillRead := cl != nil && cl.Cell == batch.Cell && cl.reading()
	if !stillRead || batch.Void() {
		return // a revocation or seek has just made these records obsolete
	}

	cl.followTopic()
	if !cl.pumped() { // assigned while the pump was stopping: the next reader gets them
		cl.rewind(position{Offset: first, Epoch: -1})
		return
	}
	cl.commits().Buffered(first, cl.deliveredEnd)
	cl.noteDelivered(first, last)
	add(cl.topicGeneration)
}

// Uninstall commits what the pump's handlers have finished, and removes it. err is why it has ended, and ctx is that
// of its caller. The result is the error for that caller.
func (g *Group) Uninstall(ctx context.Context, err error) error {
	if ctx.Err() == nil {
		g.SetReadErr(err)
	}
	err = errors.Join(err, g.commitLast(ctx))

	g.mu.Lock()
	defer g.mu.Unlock()
	g.removePump()
	if g.committer.get() == bySender {
		g.sender.dropOutput()
	}
	clear(g.starter.former) // the caller has learnt of a handler that is left behind, and may read on without it
	return err
}

// voidDeliveries ends the open deliveries, if there are any. g.mu is held.
func (g *Group) voidDeliveries() {
	if g.deliveries {
		g.removePump()
	}
}

// removePump rewinds each partition to its frontier, so that the next reader misses nothing. g.mu is held.
func (g *Group) removePump() {
	for _, cl := range g.claims {
		if !cl.pumped() || cl.frozen() {
			continue
		}
		done := cl.done()
		if !cl.reading() {
			cl.freeze(done, context.Canceled) // the partition is being revoked
			continue
		}
		cl.track(&cl.loop, context.Canceled) // first, because the seek needs the tracker's list
		if done.Offset >= 0 && done.Offset != cl.Cell.Position().Offset {
			cl.rewind(done)
			if cl.unordered {
				cl.commits().RunLeft(done)
			}
		}
		cl.confirmable, cl.unordered = false, false
		cl.commits().ForgetConfirmed()
	}

	g.pump, g.deliveries = nil, false
	g.Config.Driver.SetBusy(false)
	g.Config.Driver.SetDemand(memory.Unlimited)
	g.Config.Driver.SetReaders(1)
	g.changed.Notify()
}

// Wake makes the revocations check again whether their claims are busy. It takes no lock of the group.
func (g *Group) Wake() {
	if g.draining.Load() > 0 {
		g.changed.Notify()
	}
}
