package claims

import (
	"fmt"

	"github.com/ottla-kafka/ottla/consumer/machine"
)

// Assigned returns the partitions of this consumer, sorted. With manual assignment it leaves out those that are being
// removed.
func (g *Group) Assigned() (list []TopicPartition) {
	g.Mu.Lock()
	defer g.Mu.Unlock()
	for _, cl := range g.Sorted() {
		if g.seekTarget(cl.TopicPartition) != nil {
			list = append(list, cl.TopicPartition)
		}
	}
	return list
}

// seekTarget returns the claim that a Seek, Pause or Resume of tp applies to, or nil. g.Mu is held.
func (g *Group) seekTarget(tp TopicPartition) *Claim {
	cl := g.Claims[tp]
	if g.standalone != nil && cl != nil && cl.revoked() {
		return g.standalone.next[tp]
	}
	return cl
}

// ApplyToEach applies a seek, pause or resume to the listed claims. A claim that has not started yet keeps it until it does.
func (g *Group) ApplyToEach(list []TopicPartition, event func(TopicPartition) machine.Event) error {
	g.Mu.Lock()
	defer g.Mu.Unlock()
	for _, tp := range list {
		if g.seekTarget(tp) == nil {
			return fmt.Errorf("consumer: %s: %w", tp, ErrNotAssigned)
		}
	}
	for _, tp := range list {
		cl, ev := g.seekTarget(tp), event(tp)
		switch ev := ev.(type) {
		case machine.Sought:
			cl.start = ev.To
			if g.txn != nil && cl.Cell != nil && cl.Cell.Held() {
				before := cl.txnSpan()
				cl.loop.beforeSeek = &before
			}
			if cl.Reading() {
				g.Config.Driver.Step(ev)
			}
			cl.Tracker.Reset()
		default:
			_, cl.Paused = ev.(machine.Paused)
			cl.syncPause()
			if !cl.Paused {
				cl.Tracker.Resumed()
			}
		}
	}
	return nil
}
