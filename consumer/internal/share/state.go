package share

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
	"github.com/ottla-kafka/ottla/consumer/machine"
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

// Obstacles returns the partitions that cannot be fetched, and the records that take long. Those that the application
// renews itself count only if its handler fails.
func (c *Consumer) Obstacles(now time.Time, handlerFails bool) (list []progress.Obstacle) {
	inOutage := now.Sub(c.cfg.WaitedUntil()) < progress.ReportAfter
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

	reported := map[*partition]bool{}
	for l := range c.acquisitions {
		p, age := l.Item.part, now.Sub(l.Item.since)
		counts := l.Item.reader != nil && (l.Item.reader.Keeps || handlerFails) && !l.Item.releasing
		if long := age >= progress.ReportAfter && !inOutage; counts && long && !reported[p] {
			reported[p] = true
			err := fmt.Errorf("%s offset %d has been processed for %s", p.TopicPartition, l.Offset, age.Round(time.Second))
			list = append(list, progress.At(p.TopicPartition, l.Item.since, "processing", err))
		}
	}
	return list
}
