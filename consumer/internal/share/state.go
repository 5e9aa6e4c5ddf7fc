package share

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
)

// MemberID returns the id of the member, or "" before it has joined.
func (c *Consumer) MemberID() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.member == nil {
		return ""
	}
	return c.member.ID()
}

// Health reports whether the member has partitions, whether it has readers, and why it cannot be read any more.
func (c *Consumer) Health() (joined, reading bool, ended error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	assigned := slices.ContainsFunc(c.sessions, (*session).hasPartitions)
	return assigned && c.member.Context().Err() == nil, len(c.readers) > 0, c.err
}

// Fetched returns the partitions of the member, if it is being read.
func (c *Consumer) Fetched() (list []client.TopicPartition) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.sessions {
		for _, p := range s.parts {
			if p.wanted && len(c.readers) > 0 {
				list = append(list, p.TopicPartition)
			}
		}
	}
	return list
}

// Obstacles returns the partitions that cannot be fetched or are blocked, and the records that take long. Those that the
// application renews itself count only if its handler fails.
func (c *Consumer) Obstacles(now time.Time, handlerFails bool) (list []progress.Obstacle) {
	inOutage, calls := now.Sub(c.cfg.WaitedUntil()) < progress.ReportAfter, c.calls()
	top := c.cfg.Client.Topology()
	for _, name := range c.cfg.Subscribed.Load().Topics {
		for _, p := range cmp.Or(top.Topic(name), &client.Topic{}).Partitions {
			if tp := (client.TopicPartition{Topic: name, Partition: p.ID}); p.Leader < 0 {
				err := errors.Join(machine.ErrNoLeader, p.Err.Err())
				list = append(list, progress.At(tp, time.Time{}, "", err))
			}
		}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	for _, s := range c.sessions {
		for _, p := range s.parts {
			if p.wanted && p.failure != nil && len(c.readers) > 0 {
				err := fmt.Errorf("%s could not be fetched: %w", p.TopicPartition, p.failure)
				list = append(list, progress.At(p.TopicPartition, p.failing, "", err))
			}
		}
	}

	list = append(list, c.blockedPartitions()...)

	reported := map[*partition]bool{}
	for l := range c.acquisitions {
		p, age := l.Item.part, now.Sub(l.Item.since)
		of := calls[l.Item.reader]
		if refusal := of.Refused[l]; refusal != nil && age >= progress.ReportAfter && !reported[p] {
			reported[p] = true
			list = append(list, refusedObstacle(l, age, refusal, of.Limited))
		}
		if _, called := of.Began[l]; of.Limited && !called && !l.Item.releasing {
			continue // it waits for a worker, and the limit has a wait of its own
		}

		// While the handler fails, a record may have waited at the broker for long, or in earlier deliveries.
		deferred := l.Item.releasing || age < l.Item.deferredFor
		failing := handlerFails && !deferred && of.Refused[l] == nil
		long := failing || c.takesLong(l, calls, now)
		if !long || inOutage || reported[p] {
			continue
		}

		cause, text := "processing", "%s offset %d has been processed for %s"
		switch r := l.Item.reader; {
		case deferred && p.newest-l.Offset >= c.halfWindow():
			cause = "handler"
			text = "%s offset %d has waited %s for its retry, and the broker delivers only " +
				"share.partition.max.record.locks records from there on: raise that, or wait for less"
		case deferred, r == nil, !r.Keeps && !handlerFails:
			continue
		}
		reported[p] = true
		err := fmt.Errorf(text, p.TopicPartition, l.Offset, age.Round(time.Second))
		list = append(list, progress.At(p.TopicPartition, l.Item.since, cause, err))
	}
	return list
}

// refusedObstacle names a record that another system has refused for long. limited says that it refuses others too.
func refusedObstacle(l *Acquisition, age time.Duration, refusal error, limited bool) progress.Obstacle {
	p := l.Item.part
	err := fmt.Errorf("%s offset %d has been refused for %s, and the broker delivers only "+
		"share.partition.max.record.locks records from there on: %w", p.TopicPartition, l.Offset, age.Round(time.Second), refusal)
	o := progress.At(p.TopicPartition, l.Item.since, "handler", err)
	if limited && p.newest-l.Offset < p.s.c.halfWindow() {
		o.Cause = progress.Busy
	}
	o.Hint = progress.TenantAdvice
	return o
}

// takesLong reports whether a record has been with the application for longer than is usual. c.mu is held.
func (c *Consumer) takesLong(l *Acquisition, calls map[*Reader]Calls, now time.Time) bool {
	age := now.Sub(l.Item.since)
	of, queues := calls[l.Item.reader]
	began, called := of.Began[l]
	switch {
	case l.Item.releasing, age < l.Item.deferredFor:
		return age >= progress.ReportAfter
	case called:
		return now.Sub(began) >= of.HangsAfter
	case queues:
		return age-l.Item.deferredFor >= of.HangsAfter && !c.cfg.Paused.Load()
	}
	return age >= max(c.cfg.UsualCall, 2*c.longest)
}

// Stuck returns how long the application has had a record, if that exceeds max.poll.interval.ms. all says that it
// cannot process any other.
func (c *Consumer) Stuck(now time.Time) (stuck time.Duration, all bool) {
	waitedUntil, calls := c.cfg.WaitedUntil(), c.calls()
	c.mu.Lock()
	defer c.mu.Unlock()
	limit := c.cfg.MaxPollInterval
	all = len(c.readers) > 0
	for _, r := range c.readers {
		of, queues := calls[r]
		for _, began := range of.Began {
			stuck = max(stuck, now.Sub(began))
		}

		var inLoop time.Duration
		if r.Keeps && !queues && r.last != nil {
			inLoop = min(now.Sub(r.last.Item.since), now.Sub(waitedUntil))
		}
		stuck = max(stuck, inLoop)
		hung := inLoop >= limit || (queues && of.allExceed(limit, now))
		all = all && hung
	}

	if stuck < limit {
		return 0, false
	}
	return stuck, all
}
