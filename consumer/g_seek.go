package consumer

import (
	"fmt"

	"github.com/ottla-kafka/ottla/consumer/machine"
)

// assigned returns the partitions of this consumer, sorted. With manual assignment it leaves out those that are being
// removed.
func (g *group) assigned() (list []TopicPartition) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, cl := range g.sorted() {
		if g.seekTarget(cl.TopicPartition) != nil {
			list = append(list, cl.TopicPartition)
		}
	}
	return list
}

// seekTarget returns the claim that a Seek, Pause or Resume of tp applies to, or nil. g.mu is held.
func (g *group) seekTarget(tp TopicPartition) *claim {
	cl := g.claims[tp]
	if g.standalone != nil && cl != nil && cl.revoked() {
		return g.standalone.next[tp]
	}
	return cl
}

// applyToEach applies a seek, pause or resume to the listed claims. A claim that has not started yet keeps it until it does.
func (g *group) applyToEach(list []TopicPartition, event func(TopicPartition) machine.Event) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, tp := range list {
		if g.seekTarget(tp) == nil {
			return fmt.Errorf("consumer: %s: %w", tp, errNotAssigned)
		}
	}
	for _, tp := range list {
		cl, ev := g.seekTarget(tp), event(tp)
		switch ev := ev.(type) {
		case machine.Sought:
			cl.start = ev.To
			if g.txn != nil && cl.cell != nil && cl.cell.Held() {
				before := cl.txnSpan()
				cl.loop.beforeSeek = &before
			}
			if cl.reading() {
				g.cfg.Driver.Step(ev)
			}
			cl.tracker.Reset()
		default:
			_, cl.paused = ev.(machine.Paused)
			cl.syncPause()
			if !cl.paused {
				cl.tracker.Resumed()
			}
		}
	}
	return nil
}
