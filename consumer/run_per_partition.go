package consumer

import (
	"errors"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// PerPartition makes each batch of [Consumer.RunBatches] the next records of one partition. A batch is committed before
// the next one of its partition starts. So a crash repeats at most one batch of each partition, from the same offset,
// although the repeated batch can be shorter or longer. Each partition fills its own batch, up to [BatchRecords],
// [BatchBytes] and [BatchWait]. [Concurrency] is how many partitions are written at the same time.
//
// Each half of a split batch, and each dead letter, is committed before the next call too. A handler that returns
// [BatchErrors] must have written exactly the records before the first failure. The others are delivered again. A
// failed commit is retried without another call of the handler.
//
// Batches start before they are full once the records in memory exceed 64 MiB, or Concurrency times BatchBytes if that
// is more. A record counts with its key, its value and 512 bytes. Under a [client.MemoryBudget], the limit is at most a
// quarter of the budget. The consumer holds at most twice the limit, apart from what it has fetched ahead.
//
// If a topic is recreated, RunBatches returns [ErrTopicReplaced]. PerPartition cannot be combined with [SetAside],
// [RetryTopic], [ManualCommit], [ReplacedAdopt] or transactions.
func PerPartition() RunOption { return func(o *RunOptions) { o.perPartition = true } }

// leastRoom is how many bytes may wait for their batches, however small those are.
const leastRoom = 64 << 20

// room returns dispatch.Batch.Room.
func (o *RunOptions) room(budget int64) int64 {
	room := max(leastRoom, int64(min(float64(o.Concurrency)*float64(o.BatchBytes), 1<<60)))
	if budget > 0 {
		return min(room, budget/4)
	}
	return room
}

// startPerPartition commits each batch until stop is called. A recreated topic repeats its offsets, so by default none is
// adopted.
func startPerPartition(e *engine) (stop func()) {
	if e.c.cfg.replacedIsDefault {
		e.c.driver.Step(machine.AdoptionEnded{})
	}
	limitReading(e)
	if e.inbox != nil {
		return func() {}
	}
	return startCommitter(e)
}

// limitReading makes the pump wait while the batches have too many records. A memory budget does that by itself.
func limitReading(e *engine) {
	if e.c.driver.Budget() > 0 {
		return
	}
	e.awaitRoom = func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		for e.queue.Overfull() && e.freed.Wait(e.live, &e.mu) == nil {
		}
	}
}

// checkPerPartition returns an error if something would break the rule of PerPartition.
func checkPerPartition(cfg *Config, p *plan) error {
	prefix := "consumer: PerPartition "
	if cfg.Group.StoredOffset != nil {
		prefix = "consumer: StoredOffset implies PerPartition, which "
	}
	switch o := p.run; {
	case !o.perPartition, p.inbox != nil: // runInbox has checks of its own
		return nil
	case p.transform != nil:
		return errors.New(prefix + "cannot be combined with transactions, which commit the offsets: leave the option out")
	case p.batch == nil:
		return errors.New(prefix + "is an option of RunBatches, not of Run")
	case o.aside > 0 || o.retryTopics != nil:
		return errors.New(prefix + "keeps each partition in order, so it cannot be combined with SetAside or RetryTopic: " +
			"use DeadLetter for bad records")
	case !cfg.Group.AutoCommit:
		return errors.New(prefix + "commits each batch, so it cannot be combined with ManualCommit: leave that out")
	case cfg.OnTopicReplaced == ReplacedAdopt && !cfg.replacedIsDefault:
		return errors.New(prefix + "cannot be combined with ReplacedAdopt, because a recreated topic repeats its offsets: " +
			"leave OnTopicReplaced out")
	}
	return nil
}
