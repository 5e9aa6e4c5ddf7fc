package consumer

import (
	"errors"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
)

const (
	progressEvery = 5 * time.Second  // interval of the check of all partitions
	topicsEvery   = 15 * time.Second // interval of the check of the subscribed topics
)

// watch samples the partitions every progressEvery, until the consumer is closed.
func (c *Consumer) watch() {
	var counted []TopicPartition
	defer func() { c.countAssigned(counted, nil) }()

	for wait.Sleep(c.life, progressEvery) == nil {
		c.sample(c.Partitions(), time.Now())
		assigned := c.source.partitions()
		c.countAssigned(counted, assigned)
		counted = assigned
		if len(assigned) > 0 {
			c.unmatched.Store(nil)
		}
	}
}

// countAssigned updates the gauges of assigned partitions.
func (c *Consumer) countAssigned(before, now []TopicPartition) {
	change := map[string]int64{}
	for _, tp := range before {
		change[tp.Topic]--
	}
	for _, tp := range now {
		change[tp.Topic]++
	}
	for topic, n := range change {
		c.meterOf(topic).Assigned.Add(n)
	}
}

func (c *Consumer) meterOf(topic string) *seam.TopicMeter {
	return seam.MeterOf(c.cl).Topic(topic, c.cfg.groupName())
}

func (c *Consumer) countRetries(topic string, n int) {
	seam.MeterOf(c.cl).RecordRetries.Add(int64(n))
	c.meterOf(topic).RecordRetries.Add(int64(n))
}

func (c *Consumer) countDeadLetter(topic string) {
	seam.MeterOf(c.cl).DeadLetters.Add(1)
	c.meterOf(topic).DeadLetters.Add(1)
}

// handlerFails reports whether a handler has just returned an error.
func (c *Consumer) handlerFails() bool {
	return time.Since(c.retrier.LastFailure().Until) < time.Minute
}

// sample records the progress of the partitions, and what they wait for.
func (c *Consumer) sample(parts []PartitionState, now time.Time) {
	c.retrier.DropStale()
	samples, chosen := c.samplesOf(parts)
	c.progress.Sample(samples, now)
	if !c.reader.Entered() {
		c.progress.NoteUnread(now)
	}

	// With UntilEnd, Run may be left with its retry topics. Records after the end are for a later call.
	onlyRetries := !c.reader.Entered() && c.retries.Load() != nil
	before := now.Add(-progressEvery)
	if c.acknowledged.Swap(false) || onlyRetries || c.driver.WaitsForLink(before) {
		c.progress.Excuse()
	}
	if c.retrier.LastFailure().Until.After(before) || c.waitsForCluster(seam.Waits(c.cl)) {
		c.progress.Explain(now)
	}

	c.sampled.Store(new(c.waitsOf(append(chosen, c.obstacles(now, new(Health))...))))
}

var errChosen = errors.New("the program wants these records to wait")

// samplesOf returns a sample of each partition, and the waits that the application has chosen.
func (c *Consumer) samplesOf(parts []PartitionState) (list []progress.Partition, chosen []progress.Obstacle) {
	var draining map[TopicPartition]int64
	if c.group != nil {
		draining = c.group.Draining()
	}
	arriving := c.driver.WaitsForLink(time.Now().Add(-progressEvery))
	watchesTransactions := c.cfg.Isolation == ReadCommitted && c.cfg.Standstill > 0
	for _, p := range parts {
		tp := p.TopicPartition
		delete(draining, tp)
		s := progress.Partition{TopicPartition: tp, Position: p.Position, End: p.End}
		current := time.Since(p.HighWatermarkAt) < progressEvery+c.cfg.MaxWait // or the transaction may have ended
		s.Blocked = watchesTransactions && current && p.Lag() == 0 && p.HighWatermark > p.End
		s.Resting = p.Lag() > 0 && c.waitsOnPurpose(p)
		if s.Resting || c.awaitsDelay(p) {
			chosen = append(chosen, progress.At(tp, time.Time{}, "chosen", errChosen))
		}
		if p.Lag() > 0 && !s.Resting {
			s.Resting = c.waitsForFetch(p)
			s.Blocked = s.Resting && !arriving
		}
		list = append(list, s)
	}

	// A rebalance must not hide a handler that hangs.
	for tp, done := range draining {
		list = append(list, progress.Partition{TopicPartition: tp, Position: done, End: done + 1,
			Resting: c.pipeIsDelayed()})
	}
	return list, chosen
}

// awaitsDelay reports whether a partition of a retry topic lags by no more than its delay.
func (c *Consumer) awaitsDelay(p PartitionState) bool {
	delay, ok := c.cfg.retryDelays[p.Topic]
	return ok && p.Lag() > 0 && c.progress.Age(p.TopicPartition, p.Position, time.Now()) < delay+progress.ReportAfter
}

// waitsForFetch reports whether all fetched records of a partition are done, and the next ones do not come.
func (c *Consumer) waitsForFetch(p PartitionState) bool {
	delivered, _ := c.driver.Position(p.TopicPartition)
	fails := p.Halted != nil || !c.driver.Of(p.TopicPartition).Failing.IsZero()
	return (fails || c.reader.Waiting()) && p.BufferedBytes == 0 && delivered.Offset == p.Position
}

// waitsOnPurpose reports whether the application wants the records of a partition to wait.
func (c *Consumer) waitsOnPurpose(p PartitionState) bool {
	pastLoop := c.reader.Entered() && c.driver.AtEnd(p.TopicPartition, p.Position) // they are for a later call
	paused := p.Paused
	if c.group != nil { // backpressure pauses partitions, too
		paused = c.group.WaitsOnPurpose(p.TopicPartition, p.Paused)
	}
	return pastLoop || paused || c.isPausedAll() || c.pipeIsDelayed()
}

func (c *Consumer) pipeIsDelayed() bool {
	return time.Now().Before(c.retrier.LastFailure().ChosenUntil)
}

// watchTopics notices what no fetch reveals: added partitions, a deleted topic of which this member has none, and a
// pattern that matches nothing. It requests only the consumer's own topics, since its client may know thousands.
func (c *Consumer) watchTopics() {
	for pause := progressEvery; wait.Sleep(c.life, pause) == nil; pause = topicsEvery {
		s, names := c.subscribed.Load(), topics.Names(c.source.partitions())
		switch {
		case s == nil:
			return
		case s.Pattern != nil && len(names) == 0:
			if found, err := topics.Describe(c.life, c.cl, s); err == nil && len(found) == 0 {
				c.unmatched.Store(s)
			} else if err == nil {
				c.unmatched.Store(nil)
			}
		case topics.Changed(c.life, c.cl, append(names, s.Topics...)):
			c.cl.RefreshMetadata()
		}
	}
}
