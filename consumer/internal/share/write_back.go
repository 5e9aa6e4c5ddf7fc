package share

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/configs"
	"github.com/ottla-kafka/ottla/consumer/internal/letter"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/retrier"
	"github.com/ottla-kafka/ottla/producer"
)

// A broker counts each stop of a member as a delivery of its records, and drops those for which it was the last. A few
// deploys during an outage would thus empty a queue. So a member that stops writes such records to the dead-letter topic
// of Run, or else appends them to their partitions again. Then it accepts them.

// DeadLetter is the dead-letter topic of Run.
type DeadLetter struct {
	Topic    string
	Producer *producer.Producer   // may be nil
	Written  func(retrier.Letter) // reports a dead letter; it is called without the lock
}

var (
	errStopped = errors.New("the member has stopped in the last delivery of the record")
	// A copy is not transactional, so all groups would take an aborted record for a committed one.
	errMayBeAborted = errors.New("it is not written back, because its transaction may have been aborted; the group " +
		"needs share.isolation.level=read_committed, and the member needs DescribeConfigs on the group")
)

// original is a record as the broker has delivered it, before interceptors and handlers.
type original struct {
	letter.Record
	transactional bool
	readCommitted bool // the group was known to read only committed records at the time
}

// Redelivered reports whether the record of the last Acquire has been delivered before, so that this delivery may be its
// last. The caller must then pass it to KeepOriginal.
func (w *Walk) Redelivered() bool { return w.acquired[0].DeliveryCount > 1 }

// KeepOriginal keeps the record of the last Acquire, in case it must be written back. r must have memory of its own.
func (w *Walk) KeepOriginal(r letter.Record, transactional bool) {
	w.acquisitions[len(w.acquisitions)-1].Item.original = &original{r, transactional, w.part.s.c.group.Load().readsCommitted()}
}

// atRisk reports whether a stop must save a record, because a release would end its deliveries. If only the brokers have
// a dead-letter topic, they save it. c.mu is held.
func atRisk(l *Acquisition) bool {
	return l.Item.original != nil && IsLast(l) && (Drops(l) || l.Item.part.s.c.deadLetter != nil)
}

// writeBack saves the unfinished records that a stop would drop: those of a reader, or all if r is nil. It releases
// those that it cannot save, and logs each of them. No lock is held.
func (c *Consumer) writeBack(ctx context.Context, r *Reader) {
	c.mu.Lock()
	for c.writingBack && c.changed.Wait(ctx, &c.mu) == nil { // Close must not end the sessions under Leave
	}
	var list []*Acquisition
	for l := range c.acquisitions {
		if atRisk(l) && (r == nil || l.Item.reader == r) {
			list = append(list, l)
		}
	}
	if len(list) == 0 || c.writingBack || c.ctx.Err() != nil {
		c.mu.Unlock()
		return
	}
	c.writingBack = true
	deadLetter := c.deadLetter
	c.mu.Unlock()

	ctx, cancel := context.WithTimeout(ctx, finalAckTimeout)
	defer cancel()
	if deadLetter != nil {
		list = c.writeDeadLetters(ctx, deadLetter, list)
	}
	errs := c.writeCopies(ctx, list)
	dropped, saved := c.finishWriteBack(list, errs)

	log := c.cfg.Client.Logger().With("group", c.cfg.Group)
	if saved > 0 {
		log.Info("kafka consumer: a share member stops, and has written records in their last delivery back to their "+
			"partitions", "records", saved)
	}
	for _, i := range dropped {
		was := list[i].Item.original
		log.Warn("kafka consumer: a share member stops, so the group drops a record in its last delivery",
			"topic", was.Topic, "partition", was.Partition, "offset", was.Offset, "error", errs[i],
			"hint", "pass a DeadLetter topic that the member may write to, or set errors.deadletterqueue.topic.name of the group")
	}
}

// writeDeadLetters writes records to the dead-letter topic, and accepts them. It returns those that the topic has not
// taken, and leaves half of the time to write them back.
func (c *Consumer) writeDeadLetters(ctx context.Context, to *DeadLetter, list []*Acquisition) (left []*Acquisition) {
	ctx, cancel := halfOf(ctx)
	defer cancel()
	w, err := letter.NewWriter(c.cfg.Client, to.Producer)
	if err != nil { // writeCopies reports that
		return list
	}
	defer w.Close()

	letters := make([]producer.Record, len(list))
	for i, l := range list {
		letters[i] = letter.Dead(l.Item.original.Record, to.Topic, c.cfg.Group, Count(l), errStopped)
	}
	for i, err := range w.Write(ctx, letters) {
		l := list[i]
		if err != nil {
			seam.Warn(c.cfg.Client, 1, "kafka consumer: a share member stops, and cannot write to its dead-letter topic",
				"group", c.cfg.Group, "dead_letter_topic", to.Topic, "error", err)
			left = append(left, l)
			continue
		}
		c.acceptSaved(l)
		failed := retrier.Failed{TopicPartition: PartitionOf(l), Offset: l.Offset, Attempts: Count(l), Err: errStopped}
		to.Written(retrier.Letter{Failed: failed, To: to.Topic, Dead: true})
	}
	return left
}

// acceptSaved accepts a record that has a dead letter, unless it is acknowledged or lost.
func (c *Consumer) acceptSaved(l *Acquisition) {
	c.mu.Lock()
	defer c.unlock()
	if l.Open() {
		c.acknowledge(time.Now(), l, machine.Accept)
	}
}

// halfOf returns a context with half of the time that ctx has left, if that has a deadline.
func halfOf(ctx context.Context) (context.Context, context.CancelFunc) {
	if end, ok := ctx.Deadline(); ok {
		return context.WithTimeout(ctx, time.Until(end)/2)
	}
	return context.WithCancel(ctx)
}

// finishWriteBack accepts the records that have a copy, and releases the others. It returns the indexes of those.
func (c *Consumer) finishWriteBack(list []*Acquisition, errs []error) (dropped []int, saved int) {
	c.mu.Lock()
	defer c.unlock()
	c.writingBack = false
	c.changed.Notify()
	for i, l := range list {
		kind := machine.Accept
		switch {
		case errs[i] == nil:
			saved++
		case l.State != machine.Answered: // otherwise the application has finished it meanwhile
			kind, dropped = machine.Release, append(dropped, i)
		}
		if l.Open() {
			c.acknowledge(time.Now(), l, kind)
		}
	}
	return dropped, saved
}

// writeCopies writes a copy of each record that may have one. It returns an error for each, or nil.
func (c *Consumer) writeCopies(ctx context.Context, list []*Acquisition) []error {
	if len(list) == 0 {
		return nil
	}
	if slices.ContainsFunc(list, func(l *Acquisition) bool { return l.Item.original.transactional }) {
		_ = c.refreshGroupConfigs(ctx) // the isolation may have changed; after an error, the last known one stands
	}

	errs := make([]error, len(list))
	w, failed := letter.NewWriter(c.cfg.Client, nil)
	if failed != nil {
		return slices.Repeat([]error{failed}, len(list))
	}
	defer w.Close()

	var copies []producer.Record
	var of []int // the index in list of each copy
	compacted := map[string]error{}
	for i, l := range list {
		switch was := l.Item.original; {
		case was.transactional && !(was.readCommitted && c.group.Load().readsCommitted()):
			errs[i] = errMayBeAborted
		case was.Key != nil: // a compacted topic takes no record without a key
			if _, checked := compacted[was.Topic]; !checked {
				compacted[was.Topic] = c.checkNotCompacted(ctx, was.Topic)
			}
			errs[i] = compacted[was.Topic]
		}
		if errs[i] == nil {
			copies, of = append(copies, letter.WrittenBack(l.Item.original.Record)), append(of, i)
		}
	}

	for i, err := range w.Write(ctx, copies) {
		if err != nil {
			errs[of[i]] = fmt.Errorf("write it back: %w", err)
		}
	}
	return errs
}

// checkNotCompacted returns an error if a copy might replace a newer record with its key.
func (c *Consumer) checkNotCompacted(ctx context.Context, topic string) error {
	const key = "cleanup.policy"
	values, err := configs.OfTopic(ctx, c.cfg.Client, topic, key)
	switch {
	case err != nil:
		return fmt.Errorf("it is not written back, because the topic may be compacted; reading its %s needs "+
			"DescribeConfigs: %w", key, err)
	case strings.Contains(values[key], "compact"):
		return errors.New("it is not written back, because the topic is compacted")
	}
	return nil
}

// writeBackAll is writeBack for Close. It uses at most half of the time of ctx. c.mu is held, except while it writes.
func (c *Consumer) writeBackAll(ctx context.Context) {
	ctx, cancel := halfOf(ctx)
	defer cancel()
	c.mu.Unlock()
	c.writeBack(ctx, nil)
	c.mu.Lock()

	// A fetch that still waits may acquire what a reader has just released.
	fetching := func(s *session) bool { return s.fetching }
	for slices.ContainsFunc(c.sessions, fetching) && c.changed.Wait(ctx, &c.mu) == nil {
	}
	c.mu.Unlock()
	c.writeBack(ctx, nil)
	c.mu.Lock()
}
