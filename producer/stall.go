package producer

import (
	"cmp"
	"sync/atomic"
	"time"
)

// This file lets records without a key avoid a partition, or a whole broker, that takes no records.

const (
	// stallAfter is the default of Config.AvailabilityTimeout.
	stallAfter = 3 * time.Second
	// retryStalledAfter is how long a stall lasts after its last failure, if no record is left to show its end.
	retryStalledAfter = troubleLasts / 2
)

// stall says whether a partition or a broker takes no records. Only the loop changes it.
type stall struct {
	on atomic.Bool

	moved   bool      // since the last sample: a partition has had an acknowledgement, or a broker has responded
	movedAt time.Time // the last sample that found moved set
}

// since returns from when nothing has moved for a record that has waited since waiting.
func (s *stall) since(now, waiting time.Time) time.Time {
	if s.moved {
		s.moved, s.movedAt = false, now
	}
	if waiting.IsZero() {
		return now
	}
	if s.movedAt.After(waiting) {
		return s.movedAt
	}
	return waiting
}

// availabilityTimeout returns after how long a partition is stalled, or zero if it never is.
func (c *Config) availabilityTimeout() time.Duration {
	if c.Adaptive {
		return cmp.Or(c.AvailabilityTimeout, stallAfter)
	}
	return c.AvailabilityTimeout
}

// sampleStall updates the stall of a partition. waiting is the start of its wait and oldest that of its oldest record,
// or zero. It reports whether the broker as a whole is the cause.
func (pt *part) sampleStall(now, waiting, oldest time.Time) (wholeBroker bool) {
	limit := pt.p.cfg.availabilityTimeout()
	if limit == 0 {
		return false
	}
	if oldest.IsZero() { // callers may have taken their records back
		t := &pt.trouble
		lasting := pt.stall.on.Load() || t.last.Sub(t.since) >= limit
		waiting = time.Time{}
		if lasting && now.Sub(t.last) < retryStalledAfter {
			waiting = t.since
		}
	}

	stalled := now.Sub(pt.stall.since(now, waiting)) >= limit
	pt.stall.on.Store(stalled)
	silent := now.Sub(pt.link.Load().stall.since(now, waiting)) >= limit
	return stalled && silent && pt.leader >= 0
}

// leaveStalled publishes which brokers are stalled, and moves the sticky partitioner away from them.
func (p *Producer) leaveStalled(brokers map[int32]bool) {
	for id, l := range p.loop.links {
		l.stall.on.Store(brokers[id])
	}
	for _, t := range p.topics.Load().All() {
		if pt := t.sticky.Load(); pt.stalled() {
			t.nextSticky(p, pt)
		}
	}
}

// stalled reports whether records without a key should avoid the partition. Samples are a second apart, so a timeout that
// the user has set also applies to the wait of the next batch.
func (pt *part) stalled() bool {
	if pt.stall.on.Load() || pt.link.Load().stall.on.Load() {
		return true
	}
	limit := pt.p.cfg.AvailabilityTimeout
	since := pt.blocked.Load()
	return limit > 0 && since != 0 && time.Since(time.Unix(0, since)) > limit
}
