package consumer

import (
	"cmp"
	"fmt"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// Seek moves the position of a partition. If you call it inside a loop, the next record of that partition comes from
// the new position. If you call it from another goroutine, one more record from the old position may still be
// delivered. Seek also restarts a halted partition. With [Consumer.Run] and [Consumer.Serve], unfinished records from
// before the Seek are dropped, and the partition continues when its running calls have returned.
//
// Seek does not block. For a target such as [Earliest] or a time, the consumer looks up the offset in the background.
// If the consumer does not read the partition, the error matches [ErrNotAssigned]. If a rebalance is already taking the
// partition away, this member reads no more of it. The only effect of Seek is then that the member does not commit past
// the target, so the next owner reads the records from the target onward again.
//
// If you call Seek during a transaction that is then aborted, the partition continues at the transaction's first record
// or at the target of the Seek, whichever is lower.
func (c *Consumer) Seek(tp TopicPartition, to Where) error {
	if to.IsZero() {
		return fmt.Errorf("consumer: seek %s: no place given", tp)
	}
	if err := to.ValidStart(); err != nil {
		return fmt.Errorf("consumer: seek %s: %w", tp, err)
	}
	return c.applyToEach([]TopicPartition{tp}, seekTo(to))
}

func seekTo(to Where) func(TopicPartition) machine.Event {
	return func(tp TopicPartition) machine.Event { return machine.Sought{TopicPartition: tp, To: to.where} }
}

// SeekToBeginning moves the given partitions to [Earliest], or all partitions if you name none.
func (c *Consumer) SeekToBeginning(list ...TopicPartition) error {
	return c.applyToEach(c.orAllPartitions(list), seekTo(Earliest))
}

// SeekToEnd moves the given partitions to [Latest], or all partitions if you name none.
func (c *Consumer) SeekToEnd(list ...TopicPartition) error {
	return c.applyToEach(c.orAllPartitions(list), seekTo(Latest))
}

// Pause stops reading partitions, and keeps their positions. If you call it inside a loop, it takes effect immediately.
// If you call it from another goroutine, one more record may be delivered. Handlers of [Consumer.Run] and
// [Consumer.Serve] still get the records that are already buffered for them, including retries that do not go through a
// retry topic. A record in a retry topic waits if the member that reads it has paused the record's original partition.
// That record is retried at most 5 s after [Consumer.Resume].
//
// If the consumer does not read one of the partitions, the error matches [ErrNotAssigned], and nothing changes. If the
// group revokes a partition and later assigns it again, the partition is no longer paused. For a pause that survives
// rebalances, use [Consumer.PauseAll].
func (c *Consumer) Pause(list ...TopicPartition) error {
	return c.applyToEach(list, func(tp TopicPartition) machine.Event { return machine.Paused{TopicPartition: tp} })
}

// Resume undoes [Consumer.Pause].
func (c *Consumer) Resume(list ...TopicPartition) error {
	return c.applyToEach(list, func(tp TopicPartition) machine.Event { return machine.Resumed{TopicPartition: tp} })
}

// PauseAll pauses the whole consumer until [Consumer.ResumeAll], including its retry topics and any partitions that are
// assigned later. No loop gets a record and no handler is called, but calls that are already running continue. The
// member stays in its group.
func (c *Consumer) PauseAll() { c.setPausedAll(true) }

// ResumeAll undoes [Consumer.PauseAll]. Partitions that were paused with [Consumer.Pause] stay paused.
func (c *Consumer) ResumeAll() { c.setPausedAll(false) }

func (c *Consumer) setPausedAll(paused bool) {
	c.pausedAll.Store(paused)
	c.reader.Interrupt()
	c.source.pausedAllChanged()
	if r := c.retries.Load(); r != nil {
		r.source.pausedAllChanged()
	}
}

// isPausedAll also applies to the consumer of the retry topics.
func (c *Consumer) isPausedAll() bool { return cmp.Or(c.cfg.retriesOf, c).pausedAll.Load() }

// Position returns the offset of the next record of a partition. Inside a loop over [Consumer.Records], that is the
// offset after the current record. With [Consumer.Run] and [Consumer.Serve] it is the offset below which all records
// are processed. ok is false if the position is not known yet, or the consumer does not read the partition.
func (c *Consumer) Position(tp TopicPartition) (p Position, ok bool) {
	if done, differs := c.done(tp); differs {
		return Position(done), done.Offset >= 0
	}
	at, ok := c.driver.Position(tp)
	return Position(at), ok && at.Offset >= 0
}

// done returns the position below which all records are done, if that is not the reader's position.
func (c *Consumer) done(tp TopicPartition) (p position, differs bool) {
	if c.group == nil {
		return p, false
	}
	return c.group.Position(tp)
}

// applyToEach is source.steer, while the consumer is open.
func (c *Consumer) applyToEach(list []TopicPartition, event func(TopicPartition) machine.Event) error {
	if c.driver.Closed() {
		return ErrClosed
	}
	return c.source.steer(list, event)
}

func (c *Consumer) orAllPartitions(list []TopicPartition) []TopicPartition {
	if len(list) > 0 {
		return list
	}
	return c.source.partitions()
}
