package consumer

import (
	"cmp"
	"fmt"

	"github.com/ottla-kafka/ottla/consumer/machine"
)

// Seek moves the position of a partition. Inside a loop, the next record comes from there; from another goroutine, one
// record from before may still come. Seek also restarts a halted partition. With Run and Serve, unfinished records from
// before the Seek are dropped, and the partition continues when its running calls have returned.
//
// Seek does not block. The consumer looks up a place such as Earliest or a time later. If the consumer does not read
// the partition, the error matches ErrNotAssigned. While a rebalance waits for the partition's records, Seek only keeps
// commits from passing its offset, so that the next owner reads them again.
//
// After an aborted transaction, the partition continues at the transaction's first record, or at the place of a Seek if
// that is lower.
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

// SeekToBeginning seeks to Earliest, in all partitions if you name none.
func (c *Consumer) SeekToBeginning(list ...TopicPartition) error {
	return c.applyToEach(c.orAllPartitions(list), seekTo(Earliest))
}

// SeekToEnd seeks to Latest, in all partitions if you name none.
func (c *Consumer) SeekToEnd(list ...TopicPartition) error {
	return c.applyToEach(c.orAllPartitions(list), seekTo(Latest))
}

// Pause stops reading partitions. Positions stay. Inside a loop Pause works at once; from another goroutine, one more
// record may come. Handlers of Run and Serve still get the records that are buffered for them. That includes
// retries in place. The partition's records in retry topics wait on this member, until up to 5 s after Resume.
//
// If the consumer does not read one of the partitions, the error matches ErrNotAssigned, and nothing changes. A
// partition that the group takes away and gives back is not paused any more; see PauseAll.
func (c *Consumer) Pause(list ...TopicPartition) error {
	return c.applyToEach(list, func(tp TopicPartition) machine.Event { return machine.Paused{TopicPartition: tp} })
}

// Resume undoes Pause.
func (c *Consumer) Resume(list ...TopicPartition) error {
	return c.applyToEach(list, func(tp TopicPartition) machine.Event { return machine.Resumed{TopicPartition: tp} })
}

// PauseAll holds the whole consumer until ResumeAll, with its retry topics and the partitions that it gets later. No
// loop gets a record and no handler is called, but calls that run continue. The member stays in its group.
func (c *Consumer) PauseAll() { c.setPausedAll(true) }

// ResumeAll undoes PauseAll. Partitions that Pause has stopped stay so.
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

// Position returns the offset of the next record of a partition. Inside a loop over Records, that is the one after the
// record you are looking at. With Run and Serve it is the offset below which all records are done. ok is false if the
// position is not known yet, or the consumer does not read the partition.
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
