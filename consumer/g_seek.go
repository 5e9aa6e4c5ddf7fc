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
	for _, c := range g.sorted() {
		if g.seekTarget(c.TopicPartition) != nil {
			list = append(list, c.TopicPartition)
		}
	}
	return list
}

// seekTarget returns the claim that a Seek, Pause or Resume of tp applies to, or nil. g.mu is held.
func (g *group) seekTarget(tp TopicPartition) *claim {
	c := g.claims[tp]
	if g.standalone != nil && c != nil && c.revoked() {
		return g.standalone.next[tp]
	}
	return c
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
		c, ev := g.seekTarget(tp), event(tp)
		switch ev := ev.(type) {
		case machine.Sought:
			c.start = ev.To
			if g.intake != nil && c.cell != nil && c.cell.Held() {
				before := c.txnSpan()
				c.loop.beforeSeek = &before
			}
			if c.reading() {
				g.cfg.Driver.Step(ev)
			}
			c.tracker.Reset()
		default:
			_, c.paused = ev.(machine.Paused)
			c.syncPause()
			if !c.paused {
				c.tracker.Resumed()
			}
		}
	}
	return nil
}
