package consumer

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

// watchLocks schedules keepLocks for at, unless it is scheduled earlier already. q.mu is held.
func (q *queue) watchLocks(at time.Time) {
	if !q.watchAt.IsZero() && !at.Before(q.watchAt) {
		return
	}
	q.watchAt = at
	if q.watch == nil {
		q.watch = time.AfterFunc(time.Until(at), q.keepLocks) // close stops it
		return
	}
	q.watch.Reset(time.Until(at))
}

// keepLocks renews acquisition locks after half of their time, and drops the records whose lock has expired.
func (q *queue) keepLocks() {
	q.mu.Lock()
	defer q.mu.Unlock()
	now := time.Now()
	q.watchAt = time.Time{}
	for _, s := range q.sessions {
		for _, p := range s.parts {
			for l := range p.All {
				q.keepLock(now, l)
			}
		}
	}
}

func (q *queue) keepLock(now time.Time, l *acquisition) {
	r := q.readerOf(l)
	left := l.Until.Sub(now)
	limit := q.c.cfg.Group.MaxPollInterval
	stalled := r != nil && r.autoAck && now.Sub(r.since) >= limit
	switch {
	case left <= 0 && stalled:
		cause := lockLost{fmt.Errorf("offset %d takes longer than max.poll.interval.ms (%s), so its lock was not renewed", l.Offset, limit)}
		q.c.note(machine.NoticeStalled, l.Item.part.TopicPartition, "share group "+q.group, cause)
		q.lose(l, cause)
	case left <= 0:
		q.lose(l, q.timedOut())
	case left > q.lock/2:
		q.watchLocks(l.Until.Add(-q.lock / 2))
	default:
		// Buffered records are renewed too. Otherwise they would reach the delivery limit without ever being processed.
		inHandler := r != nil && r.autoAck && !stalled
		awaitsReader := !l.Item.taken && len(q.readers) > 0 && now.Sub(q.taken) < limit
		if l.State == machine.Held && (inHandler || awaitsReader) {
			q.acknowledge(now, l, machine.Renew)
		}
		q.watchLocks(now.Add(min(left, q.lock/10)))
	}
}

// readerOf returns the reader that is processing a record, or nil. q.mu is held.
func (q *queue) readerOf(l *acquisition) *shareReader {
	if l.Item.taken {
		for _, r := range q.readers {
			if r.acquisition == l {
				return r
			}
		}
	}
	return nil
}

// lose drops an acquired record whose lock is gone, and cancels the context of its handler. q.mu is held.
func (q *queue) lose(l *acquisition, cause error) {
	l.Item.part.End(time.Now(), l)
	if r := q.readerOf(l); r != nil && r.cancel != nil {
		r.cancel(cause)
	}
}

// notRenewed finds out why a broker has rejected a renewal. The error code is the same whether the group forbids
// renewals or the locks are gone.
func (q *queue) notRenewed(acquisitions []*acquisition, refusal error) {
	allowed := q.groupConfig("share.renew.acknowledge.enable")
	q.mu.Lock()
	defer q.mu.Unlock()
	acquisitions = slices.DeleteFunc(acquisitions, func(l *acquisition) bool { return !l.Open() })
	if len(acquisitions) == 0 {
		return
	}
	first := acquisitions[0]
	if allowed == "true" {
		for _, l := range acquisitions {
			q.lose(l, lockLost{fmt.Errorf("the broker has taken the record back: %w", refusal)})
		}
	} else {
		refusal = fmt.Errorf("the record has been here for %s, and its lock ends after %s (share.record.lock.duration.ms): raise that, or set share.renew.acknowledge.enable=true for the group: %w",
			(q.lock - time.Until(first.Until)).Round(100*time.Millisecond), q.lock, refusal)
	}
	q.unconfirmed(first.Item.part, []machine.Answer{{First: first.Offset, Last: first.Offset, Kind: machine.Renew}}, refusal)
}

// Config returns a config of the share group, or "" if it cannot be read.
func (q *queue) groupConfig(key string) string {
	const groupResource = 32
	ctx, cancel := context.WithTimeout(q.ctx, 5*time.Second)
	defer cancel()
	req := &message.DescribeConfigsRequest{Resources: []message.DescribeConfigsResource{{ResourceType: groupResource, ResourceName: q.group, ConfigurationKeys: []string{key}}}}
	resp, err := q.c.cl.Request(ctx, client.Coordinator(client.GroupCoordinator, q.group), req)
	if err != nil {
		return ""
	}
	for _, r := range resp.(*message.DescribeConfigsResponse).Results {
		for _, c := range r.Configs {
			if c.Name == key && c.Value != nil {
				return *c.Value
			}
		}
	}
	return ""
}

// noRecordsWarnAfter is how long a new member may go without records before warnIfAtEnd logs a hint.
const noRecordsWarnAfter = 10 * time.Second

// warnIfAtEnd warns once if no record arrives and share.auto.offset.reset is latest.
func (q *queue) warnIfAtEnd() {
	for reading := false; !reading; {
		if wait.Sleep(q.ctx, noRecordsWarnAfter) != nil {
			return
		}
		q.mu.Lock()
		came := !q.taken.IsZero()
		reading = slices.ContainsFunc(q.sessions, func(s *shareSession) bool { return s.epoch > 0 })
		q.mu.Unlock()
		if came {
			return
		}
	}
	if reset := q.groupConfig("share.auto.offset.reset"); q.ctx.Err() == nil && cmp.Or(reset, "latest") == "latest" {
		q.c.cl.Logger().Warn("kafka consumer: no record has come yet: a new share group starts at the end of the log. To read older records, "+
			"set the group config share.auto.offset.reset=earliest before the first member joins, or reset the group's offsets", "group", q.group)
	}
}
