package share

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/wire/message"
)

// watchLocks schedules keepLocks for at, unless it is scheduled earlier already. c.mu is held.
func (c *Consumer) watchLocks(at time.Time) {
	if !c.watchAt.IsZero() && !at.Before(c.watchAt) {
		return
	}
	c.watchAt = at
	if c.watch == nil {
		c.watch = time.AfterFunc(time.Until(at), c.keepLocks) // Close stops it
		return
	}
	c.watch.Reset(time.Until(at))
}

// keepLocks renews acquisition locks after half of their time, and drops the records whose lock has expired.
func (c *Consumer) keepLocks() {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	c.watchAt = time.Time{}
	for _, s := range c.sessions {
		for _, p := range s.parts {
			for l := range p.All {
				c.keepLock(now, l)
			}
		}
	}
}

func (c *Consumer) keepLock(now time.Time, l *Acquisition) {
	r := c.readerOf(l)
	left := l.Until.Sub(now)
	limit := c.cfg.MaxPollInterval
	// The wait for another system does not count. Each lock that ends would cost a good record one of its deliveries.
	waits := now.Sub(c.cfg.WaitedUntil()) < limit
	overdue := r != nil && now.Sub(r.since) >= limit
	stalled := overdue && r.AutoAck && !waits
	switch {
	case left <= 0 && stalled:
		cause := lockLost{fmt.Errorf("offset %d takes longer than max.poll.interval.ms (%s), so its lock was not "+
			"renewed", l.Offset, limit)}
		c.cfg.Note(machine.NoticeStalled, l.Item.part.TopicPartition, "share group "+c.cfg.Group, cause)
		c.lose(l, cause)
	case left <= 0:
		c.lose(l, c.timedOut())
	case left > c.lock/2:
		c.watchLocks(l.Until.Add(-c.lock / 2))
	default:
		// Buffered records are renewed too. Otherwise they would reach the delivery limit without ever being processed.
		inHandler := r != nil && r.AutoAck && !stalled
		alive := waits || now.Sub(c.taken) < limit
		awaitsReader := !l.Item.taken && len(c.readers) > 0 && alive
		if l.State == machine.Held && (inHandler || awaitsReader) {
			c.acknowledge(now, l, machine.Renew)
		}
		c.watchLocks(now.Add(min(left, c.lock/10)))
	}
}

// readerOf returns the reader that is processing a record, or nil. c.mu is held.
func (c *Consumer) readerOf(l *Acquisition) *Reader {
	if l.Item.taken {
		for _, r := range c.readers {
			if r.acquisition == l {
				return r
			}
		}
	}
	return nil
}

// lose drops an acquired record whose lock is gone, and cancels the context of its handler. c.mu is held.
func (c *Consumer) lose(l *Acquisition, cause error) {
	l.Item.part.End(time.Now(), l)
	if r := c.readerOf(l); r != nil && r.cancel != nil {
		r.cancel(cause)
	}
}

// notRenewed finds out why a broker has rejected a renewal. The error code is the same whether the group forbids
// renewals or the locks are gone.
func (c *Consumer) notRenewed(acquisitions []*Acquisition, refusal error) {
	allowed := c.groupConfig("share.renew.acknowledge.enable")
	c.mu.Lock()
	defer c.mu.Unlock()
	acquisitions = slices.DeleteFunc(acquisitions, func(l *Acquisition) bool { return !l.Open() })
	if len(acquisitions) == 0 {
		return
	}
	first := acquisitions[0]
	if allowed == "true" {
		for _, l := range acquisitions {
			c.lose(l, lockLost{fmt.Errorf("the broker has taken the record back: %w", refusal)})
		}
	} else {
		refusal = fmt.Errorf("the record has been here for %s, and its lock ends after %s "+
			"(share.record.lock.duration.ms): raise that, or set share.renew.acknowledge.enable=true for the group: %w",
			(c.lock - time.Until(first.Until)).Round(100*time.Millisecond), c.lock, refusal)
	}
	c.unconfirmed(first.Item.part, []machine.Answer{{First: first.Offset, Last: first.Offset, Kind: machine.Renew}},
		refusal)
}

// groupConfig returns a config of the share group, or "" if it cannot be read.
func (c *Consumer) groupConfig(key string) string {
	const groupResource = 32
	ctx, cancel := context.WithTimeout(c.ctx, 5*time.Second)
	defer cancel()
	req := &message.DescribeConfigsRequest{Resources: []message.DescribeConfigsResource{{ResourceType: groupResource,
		ResourceName: c.cfg.Group, ConfigurationKeys: []string{key}}}}
	resp, err := c.cfg.Client.Request(ctx, client.Coordinator(client.GroupCoordinator, c.cfg.Group), req)
	if err != nil {
		return ""
	}
	for _, r := range resp.(*message.DescribeConfigsResponse).Results {
		for _, config := range r.Configs {
			if config.Name == key && config.Value != nil {
				return *config.Value
			}
		}
	}
	return ""
}

// noRecordsWarnAfter is how long a new member may go without records before warnIfAtEnd logs a hint.
const noRecordsWarnAfter = 10 * time.Second

// warnIfAtEnd warns once if no record arrives and share.auto.offset.reset is latest.
func (c *Consumer) warnIfAtEnd() {
	for reading := false; !reading; {
		if wait.Sleep(c.ctx, noRecordsWarnAfter) != nil {
			return
		}
		c.mu.Lock()
		came := !c.taken.IsZero()
		reading = slices.ContainsFunc(c.sessions, func(s *session) bool { return s.epoch > 0 })
		c.mu.Unlock()
		if came {
			return
		}
	}
	if reset := c.groupConfig("share.auto.offset.reset"); c.ctx.Err() == nil && cmp.Or(reset, "latest") == "latest" {
		c.cfg.Client.Logger().Warn("kafka consumer: no record has come yet: a new share group starts at the end of "+
			"the log. To read older records, set the group config share.auto.offset.reset=earliest before the first "+
			"member joins, or reset the group's offsets", "group", c.cfg.Group)
	}
}
