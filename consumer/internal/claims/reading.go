package claims

import (
	"fmt"

	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/goroutine"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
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

// Repause tells each tracker again whether its partition is paused, so that it looks at the whole consumer, too.
func (g *Group) Repause() {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, cl := range g.sorted() {
		cl.tracker.Pause(cl.paused)
	}
}
