package consumer

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/progress"
	"github.com/ottla-kafka/ottla/consumer/internal/retrier"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
)

const (
	progressEvery = 5 * time.Second  // interval of the check of all partitions
	topicsEvery   = 15 * time.Second // interval of the check of the subscribed topics
	fewTopics     = 16               // so many other topics add little to a Metadata response

	allTopicsEvery = 40 * time.Second // least interval of a refresh with more of them
)

// monitor finds out what the records of a consumer wait for. It changes nothing about how they are read.
type monitor struct {
	*Consumer
	progress  progress.Samples
	sampled   atomic.Pointer[[]client.Wait]       // see publish
	unmatched atomic.Pointer[topics.Subscription] // a pattern that matched no topic at the last check
	chosen    []progress.Obstacle                 // of the last sample; it belongs to watch
	newCause  chan struct{}                       // see noteNewCause
}

// watch samples the partitions every progressEvery, until the consumer is closed.
func (m *monitor) watch() {
	var counted []TopicPartition
	defer func() { m.countAssigned(counted, nil) }()

	due := time.NewTimer(progressEvery)
	defer due.Stop()
	for {
		select {
		case <-m.life.Done():
			return
		case <-m.newCause:
			m.publish(time.Now())
		case <-due.C:
			m.sample(m.Partitions(), time.Now())
			assigned := m.source.partitions()
			m.countAssigned(counted, assigned)
			counted = assigned
			if len(assigned) > 0 {
				m.unmatched.Store(nil)
			}
			due.Reset(progressEvery)
		}
	}
}

// noteNewCause has the waits published before the next sample. Records are checked by another timer, and the delays of
// both would add up.
func (m *monitor) noteNewCause() {
	select {
	case m.newCause <- struct{}{}:
	default:
	}
}

// countAssigned updates the gauges of assigned partitions.
func (m *monitor) countAssigned(before, now []TopicPartition) {
	change := map[string]int64{}
	for _, tp := range before {
		change[tp.Topic]--
	}
	for _, tp := range now {
		change[tp.Topic]++
	}
	for topic, n := range change {
		m.meterOf(topic).Assigned.Add(n)
	}
}

func (c *Consumer) meterOf(topic string) *seam.TopicMeter {
	return seam.MeterOf(c.cl).Topic(topic, c.cfg.groupName())
}

func (c *Consumer) reporter() retrier.Reporter {
	return retrier.Reporter{Client: c.cl, Group: c.cfg.groupName(), Note: c.driver.Note}
}

// noteProgress tells the next sample of work that moves no position by itself, such as an acknowledged delivery.
func (c *Consumer) noteProgress() {
	if !c.acknowledged.Load() {
		c.acknowledged.Store(true)
	}
}

// handlerFails reports whether a handler has just returned an error.
func (c *Consumer) handlerFails() bool {
	return time.Since(c.retrier.LastFailure().Until) < time.Minute
}

// sample records the progress of the partitions, and what they wait for.
func (m *monitor) sample(parts []PartitionState, now time.Time) {
	m.retrier.DropStale()
	samples, chosen := m.samplesOf(parts)
	m.progress.Sample(samples, now)
	if !m.reader.Entered() {
		m.progress.NoteUnread(now)
	}

	// With UntilEnd, Run may be left with its retry topics. Records after the end are for a later call.
	onlyRetries := !m.reader.Entered() && m.retries.Load() != nil
	if onlyRetries {
		m.group.Tick() // this consumer has not stalled
	}
	before := now.Add(-progressEvery)
	if m.acknowledged.Swap(false) || onlyRetries || m.driver.WaitsForLink(before) {
		m.progress.KeepAlive()
	}
	if m.retrier.LastFailure().Until.After(before) || m.waitsForCluster(seam.Waits(m.cl)) {
		m.progress.Explain(now)
	}

	m.chosen = chosen
	m.publish(now)
}

// publish updates the consumer's entries in the table of waits.
func (m *monitor) publish(now time.Time) {
	m.sampled.Store(new(m.waitsOf(slices.Concat(m.chosen, m.obstacles(now, new(Health))))))
}

var errChosen = errors.New("the program wants these records to wait")

// samplesOf returns a sample of each partition, and the waits that the application has chosen.
func (m *monitor) samplesOf(parts []PartitionState) (list []progress.Partition, chosen []progress.Obstacle) {
	var draining map[TopicPartition]int64
	if m.group != nil {
		draining = m.group.Draining()
	}
	arriving := m.driver.WaitsForLink(time.Now().Add(-progressEvery))
	watchesTransactions := m.cfg.Isolation == ReadCommitted && m.cfg.Standstill > 0
	misfits := m.retrier.Misfits()
	for _, p := range parts {
		tp := p.TopicPartition
		delete(draining, tp)
		s := progress.Partition{TopicPartition: tp, Position: p.Position, End: p.End}
		// With older offsets, the transaction may have ended. Both the last fetch and the one in flight take MaxWait.
		current := time.Since(p.HighWatermarkAt) < progressEvery+2*m.cfg.MaxWait
		s.Blocked = watchesTransactions && current && p.Lag() == 0 && p.HighWatermark > p.End
		s.WaitsOnPurpose = p.Lag() > 0 && m.waitsOnPurpose(p)
		if s.WaitsOnPurpose || m.awaitsDelay(p) {
			chosen = append(chosen, progress.At(tp, time.Time{}, "chosen", errChosen))
		}
		if _, misfit := misfits[tp]; misfit { // a restart would not help
			s.WaitsOnPurpose = true
		}
		if p.Lag() > 0 && !s.WaitsOnPurpose {
			s.WaitsOnPurpose = m.waitsForFetch(p)
			s.Blocked = s.WaitsOnPurpose && !arriving && !m.driver.TakesTurns()
			s.Blocked = s.Blocked || (!arriving && m.driver.TopicWaits(tp.Topic))
		}
		list = append(list, s)
	}

	// A rebalance must not hide a handler that hangs.
	for tp, done := range draining {
		list = append(list, progress.Partition{TopicPartition: tp, Position: done, End: done + 1,
			WaitsOnPurpose: m.pipeIsDelayed()})
	}
	return list, chosen
}

// awaitsDelay reports whether a partition of a retry topic lags by no more than its delay.
func (m *monitor) awaitsDelay(p PartitionState) bool {
	delay, ok := m.cfg.retryDelays[p.Topic]
	return ok && p.Lag() > 0 && m.progress.Age(p.TopicPartition, p.Position, time.Now()) < delay+progress.ReportAfter
}

// waitsForFetch reports whether all fetched records of a partition are done, and the next ones do not come.
func (m *monitor) waitsForFetch(p PartitionState) bool {
	delivered, _ := m.driver.Position(p.TopicPartition)
	fails := p.Halted != nil || !m.driver.Of(p.TopicPartition).Failing.IsZero()
	return (fails || m.reader.Waiting()) && p.BufferedBytes == 0 && delivered.Offset == p.Position
}

// waitsOnPurpose reports whether the application wants the records of a partition to wait.
func (m *monitor) waitsOnPurpose(p PartitionState) bool {
	cell := m.driver.Cell(p.TopicPartition)
	pastLoop := m.reader.Entered() && cell != nil && p.Position >= cell.Until() // they are for a later call
	paused := p.Paused
	if m.group != nil { // backpressure pauses partitions, too
		paused = m.group.WaitsOnPurpose(p.TopicPartition, p.Paused)
	}
	return pastLoop || paused || m.isPausedAll() || m.pipeIsDelayed()
}

func (m *monitor) pipeIsDelayed() bool {
	return time.Now().Before(m.retrier.LastFailure().ChosenUntil)
}

// watchTopics notices what no fetch reveals: added partitions, a deleted topic of which this member has none, and a
// pattern that matches nothing. If its client knows many topics, it mostly requests only the consumer's own.
//
// A leader that is cut off from its cluster also shows in no fetch: it keeps responding, without records. Only another
// broker knows its successor, and repeated refreshes of the client go to different ones.
func (m *monitor) watchTopics() {
	for pause := progressEvery; wait.Sleep(m.life, pause) == nil; pause = topicsEvery {
		s, names := m.subscribed.Load(), topics.Names(m.source.partitions())
		refreshes := isWorthARefresh(m.cl.Topology(), len(names))
		switch {
		case s == nil:
			if refreshes && len(names) > 0 {
				m.cl.RefreshMetadata()
			}
		case s.Pattern != nil && len(names) == 0:
			if found, err := topics.Describe(m.life, m.cl, s); err == nil && len(found) == 0 {
				m.unmatched.Store(s)
			} else if err == nil {
				m.unmatched.Store(nil)
			}
		case refreshes, topics.Changed(m.life, m.cl, append(names, s.Topics...)):
			m.cl.RefreshMetadata()
		}
	}
}

// isWorthARefresh reports whether a consumer with so many topics refreshes all that its client knows. Those are none
// until something has started to read or write.
func isWorthARefresh(top *client.Topology, own int) bool {
	known := len(top.Topics())
	return known > 0 && (known <= own+fewTopics || time.Since(top.At) >= allTopicsEvery)
}
