package consumer

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/wire/errcode"
)

// This file derives what keeps records from being processed. Health and the client's table of waits both read that.

// vagueAfter is the age from which a wait that names no record is reported. It is one sample after ReportAfter, so
// that a record that holds its partition back is named first.
const vagueAfter = progress.ReportAfter + progressEvery

// waits returns the consumer's entries in the table of waits. Those of its partitions are from the last publish.
func (m *monitor) waits() []client.Wait {
	list := m.waitsOf(m.topicObstacles())
	sampled := m.sampled.Load()
	switch {
	case sampled == nil: // a mistake should show at the very start
		return append(list, m.waitsOf(m.fetchObstacles(time.Now()))...)
	case len(list) == 0:
		return *sampled
	}
	return append(list, *sampled...)
}

func (m *monitor) waitsOf(obstacles []progress.Obstacle) (list []client.Wait) {
	for _, o := range obstacles {
		if o.Role != "" {
			o.Group = m.cfg.groupName()
			list = append(list, o.Wait)
		}
	}
	return list
}

// groupName returns the id of the consumer group or share group, or "".
func (c *Config) groupName() string { return cmp.Or(c.Group.ID, c.ShareGroup) }

// topicObstacles returns the subscribed topics that cannot be read.
func (m *monitor) topicObstacles() (list []progress.Obstacle) {
	s := m.subscribed.Load()
	codes := s.Codes(m.cl.Topology())
	for _, name := range slices.Sorted(maps.Keys(codes)) {
		if code := codes[name]; code != errcode.None {
			topic := TopicPartition{Topic: name, Partition: -1}
			o := progress.At(topic, time.Time{}, code.Name(), topics.Problem(name, code))
			list = append(list, o.As(progress.Unready))
		}
	}
	if s != nil && s == m.unmatched.Load() {
		o := progress.At(progress.Whole, time.Time{}, errcode.UnknownTopicOrPartition.Name(), errors.New(s.NoMatch()))
		list = append(list, o.As(progress.Unready))
	}
	return list
}

// obstacles returns all other obstacles. It also sets the fields of h that are not about Problems.
func (m *monitor) obstacles(now time.Time, h *Health) []progress.Obstacle {
	h.Reading = m.reader.Entered()
	others := seam.Waits(m.cl)
	list, ended := m.source.health(h)
	if ended != nil {
		o := progress.At(progress.Whole, time.Time{}, "", fmt.Errorf("reading has ended: %w", ended))
		if errors.As(ended, new(*RecordError)) {
			o.Cause = "handler"
		}
		if errors.Is(ended, ErrStalled) {
			o.Cause = "processing"
			if m.waitsForCluster(others) {
				o.Role = "" // the table has the wait that has led to the stall
			}
		}
		list = append(list, o.As(progress.Unready))
	}

	for _, w := range others {
		outside := w.Role == "member" && w.Group == m.cfg.groupName() && w.Cause != "rebalance" && !h.Joined
		if lasted := now.Sub(w.Since); outside && lasted > time.Minute {
			err := fmt.Errorf("the member has been outside its group for %s: %w", lasted.Round(time.Second), w.Err)
			list = append(list, progress.Problem(progress.Unready, err))
		}
	}

	// A record that holds its partition back says more than the absence of progress, and so does a stall.
	specific := slices.ContainsFunc(list, func(o progress.Obstacle) bool {
		return o.Cause == "processing" || o.Cause == "handler"
	})
	keys := slices.ContainsFunc(list, func(o progress.Obstacle) bool { return o.Cause == keyWaits })
	for _, o := range m.processingObstacles(now, h, others) {
		explained := specific || (keys && h.Stuck < vagueAfter) // a waiting key must not hide that all calls hang
		if explained && o.Cause != "outage" && o.Cause != progress.Busy {
			o.Role = ""
		}
		list = append(list, o)
	}
	if began := m.stalledAt.Load(); began != nil && errors.Is(ended, ErrStalled) {
		h.Stuck = m.progress.Unexplained(*began, now) // it has no partitions that could show this
	}

	// A call that is running may be the next attempt, or the next record, after a failure.
	failure := m.retrier.LastFailure()
	for i := range list {
		o := &list[i]
		_, hasError := o.Err.(interface{ Unwrap() []error }) // as warnHeldBack adds it
		lacksError := o.Cause == "processing" || (o.Cause == keyWaits && !hasError)
		if lacksError && !o.Since.IsZero() && failure.Until.After(o.Since.Add(-2*progressEvery)) {
			if o.Cause != keyWaits {
				o.Cause = "handler"
			}
			o.Err = fmt.Errorf("%w; the handler said: %w", o.Err, failure.Err)
		}
	}
	if m.cfg.retriesOf == nil { // otherwise that consumer reports them
		list = append(list, behindFailures(m, now, list)...)
		list = append(list, m.retrier.Obstacles()...)
	}
	return append(withMisfits(m, now, list), m.fetchObstacles(now)...)
}

// behindFailures returns the partitions that lag while records are given up. Each of those moves its partition, so no
// single record need hold it back for long. known are the other obstacles.
func behindFailures(m *monitor, now time.Time, known []progress.Obstacle) (list []progress.Obstacle) {
	failure := m.retrier.LastFailure()
	named := slices.ContainsFunc(known, func(o progress.Obstacle) bool {
		return o.Cause == keyWaits || (o.Cause == "handler" && o.Role != "")
	})
	// Calls that fail by their timeout can take minutes from one dead letter to the next.
	if named || now.Sub(failure.Until) > time.Minute || now.Sub(failure.GaveUp) > heldBackAgain {
		return nil
	}

	for _, p := range m.Partitions() {
		if p.ahead.KeysWait && p.ahead.Finished > 0 {
			continue // that would be the age of a waiting key
		}
		age := m.progress.Age(p.TopicPartition, p.Position, now)
		if p.Lag() > 0 && age >= vagueAfter && !m.waitsOnPurpose(p) {
			err := fmt.Errorf("%s is %s behind, and records keep failing: %w",
				p.TopicPartition, age.Round(time.Second), failure.Err)
			list = append(list, progress.At(p.TopicPartition, now.Add(-age), "handler", err))
		}
	}
	return list
}

// fetchObstacles returns the partitions whose records do not arrive.
func (m *monitor) fetchObstacles(now time.Time) (list []progress.Obstacle) {
	parts, overdue := m.driver.Partitions(), m.driver.Overdue(now)
	failed := func(p fetch.Info) bool { return !p.Failing.IsZero() && now.Sub(p.Failing) >= m.cfg.APITimeout }
	severity := progress.Unready
	if slices.ContainsFunc(parts, func(p fetch.Info) bool { return !failed(p) }) {
		severity = progress.Alarm
	}

	for _, p := range parts {
		tp, blocked := p.TopicPartition, m.progress.BlockedSince(p.TopicPartition)
		arriving, slow := overdue[p.Source]
		switch {
		case p.Halted != nil:
			err := fmt.Errorf("%s is halted until %s: %w", tp, machine.HaltedUntil(p.Halted), publicError(p.Halted))
			list = append(list, progress.At(tp, time.Time{}, "", err).As(progress.Unready))
		case p.Paused, m.justAdded(p, now):
		case !p.Failing.IsZero():
			err := fmt.Errorf("%s could not be fetched for %s: %w", tp, now.Sub(p.Failing).Round(time.Second), p.Err)
			o := progress.At(tp, p.Failing, "", err)
			if failed(p) {
				o.Severity = severity
			}
			list = append(list, o)
		case slow:
			err := fmt.Errorf("the link is slow: a response of broker %d has been arriving for %s",
				p.Source, now.Sub(arriving).Round(time.Second))
			o := progress.At(tp, arriving, "slow", err).As(progress.Alarm)
			o.Hint = "write smaller batches, and leave MaxBytes (fetch.max.bytes) and MaxPartitionBytes (max.partition.fetch.bytes) unset"
			list = append(list, o)
		case blocked.IsZero():
		case p.Position.Offset < p.End:
			if now.Sub(blocked) >= progress.ReportAfter {
				list = append(list, m.unfetched(p, blocked))
			}
		case now.Sub(blocked) >= m.cfg.blockedAfter():
			err := fmt.Errorf("an open transaction blocks %s at offset %d; see 'ottla txns list'", tp, p.End)
			list = append(list, progress.At(tp, blocked, "open-transaction", err))
		}
	}
	return list
}

// unfetched returns the obstacle of a partition whose records have not come since then, although no fetch has failed.
func (m *monitor) unfetched(p fetch.Info, since time.Time) progress.Obstacle {
	if w := m.driver.WaitsForMemory(p.TopicPartition, p.Source); w != nil {
		o := progress.At(p.TopicPartition, since, "processing", w.Err)
		o.Hint = w.Hint
		return o
	}
	o := progress.At(p.TopicPartition, since, "", nil) // the table adds the error of the connection, if it has one
	o.Broker = m.cl.BrokerName(p.Source)
	return o
}

// justAdded reports whether the group has assigned a new partition a moment before the client's metadata had it.
func (m *monitor) justAdded(p fetch.Info, now time.Time) bool {
	if !m.cfg.joins() || !errors.Is(p.Err, errcode.UnknownTopicOrPartition) || now.Sub(p.Failing) >= progressEvery {
		return false
	}
	topic := m.cl.Topology().Topic(p.Topic)
	return topic != nil && len(topic.Partitions) > 0
}

const defaultStandstill = time.Minute

// blockedAfter returns how long an open transaction may block a partition before that is a wait.
func (c *Config) blockedAfter() time.Duration {
	if c.Standstill == defaultStandstill {
		return progress.ReportAfter
	}
	return c.Standstill
}

// usualCall returns how long the application may take for a record before that is a wait. A program that has raised
// MaxPollInterval has declared that its records may take so long.
func (c *Config) usualCall() time.Duration {
	if limit := c.Group.MaxPollInterval; limit > defaultMaxPollInterval {
		return limit
	}
	return progress.ReportAfter
}

// processingObstacles reports that records have arrived, and none is finished. It sets Stuck and Outage of h.
func (m *monitor) processingObstacles(now time.Time, h *Health, others []client.Wait) (list []progress.Obstacle) {
	still, stuck := m.progress.Still(now)
	h.Stuck = max(h.Stuck, stuck) // a share group has set its own
	downSince, down := m.retrier.Down()
	if down != nil && m.cfg.retriesOf == nil {
		h.Outage = now.Sub(downSince)
		err := fmt.Errorf("another system is down; records wait for it: %w", down)
		o := progress.At(progress.Whole, downSince, "outage", err)
		o.Hint = m.retrier.OutageHint()
		list = append(list, o)
	}
	if refusals := m.currentLimit(); down == nil && refusals.IsOutage(now) {
		h.Outage, down = now.Sub(refusals.AllSince), refusals.Err
		list = append(list, m.allRefused(now, refusals))
	} else if down == nil {
		list = append(list, m.behindLimit(now, refusals)...)
	}

	limit := m.cfg.Group.MaxPollInterval
	if !m.mustRead(h, now.Add(-min(limit, still))) || still == 0 || still < min(vagueAfter, limit) {
		return list
	}

	since := now.Add(-still)
	err := fmt.Errorf("records are waiting, and none was done for %s", still.Round(time.Second))
	o := progress.At(progress.Whole, since, "processing", err)
	switch {
	case down != nil:
		o.Wait = client.Wait{Err: fmt.Errorf("%w; another system is down", err)}
	case m.retrier.LastFailure().Until.After(since): // the caller adds the handler's error
	case m.waitsForCluster(others):
		o.Wait = client.Wait{Err: fmt.Errorf("%w; their results wait for the cluster", err)}
	case still < max(m.progress.HangsAfter(), m.cfg.usualCall()):
		o.Role = ""
	}

	if limit > 0 && h.Stuck >= limit && down == nil {
		o.Severity = progress.Unready
	} else if limit > 0 && still >= limit {
		o.Severity = progress.Alarm
	}
	return append(list, o)
}

// mustRead reports whether the application has owed progress since a time. Without a membership, it may take as long as
// it likes between two calls that read.
func (m *monitor) mustRead(h *Health, since time.Time) bool {
	return m.cfg.joins() || (h.Reading && !m.progress.UnreadSince(since))
}

// waitsForCluster reports whether work on behalf of this consumer waits: a commit, a letter, or the transaction that
// has its records. Other work of the client does not count, or one missing topic would hide a handler that hangs.
func (m *monitor) waitsForCluster(waits []client.Wait) bool {
	txnID, _ := m.transactionalID.Load().(string)
	return m.writingLetters.Load() > 0 || slices.ContainsFunc(waits, func(w client.Wait) bool {
		own := w.Group != "" && (w.Group == m.cfg.groupName() || w.Group == txnID)
		return own && !slices.Contains([]string{"consumer", "member"}, w.Role) && w.Cause != "handler"
	})
}
