package consumer

import (
	"errors"

	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// PerPartition makes [Consumer.RunBatches] fill each batch with consecutive records of a single partition. RunBatches
// commits each batch before it starts the next batch of that partition. A crash therefore repeats at most one batch of
// each partition. The repeated batch starts at the same offset, but it can be shorter or longer. [BatchRecords],
// [BatchBytes] and [BatchWait] apply to each partition separately, and [Concurrency] is the number of partitions that
// are written at the same time.
//
// If a failed batch is split, RunBatches commits each half before the next handler call. It also commits after each
// dead letter. A handler that returns [BatchErrors] must have written exactly the records before the first failed
// record, because the remaining records are delivered again. If a commit fails, RunBatches retries the commit without
// calling the handler again.
//
// With many partitions, RunBatches may call the handler before a batch is full, to limit its memory. The records that
// wait for their batches take at most about 128 MiB, or twice Concurrency times BatchBytes if that is more. Under a
// [client.MemoryBudget], they take at most about half of the budget. Records that the consumer has fetched ahead take
// additional memory.
//
// If a topic is recreated, RunBatches returns [ErrTopicReplaced]. PerPartition cannot be combined with [SetAside],
// [RetryTopic], [ManualCommit], [ReplacedAdopt] or transactions.
func PerPartition() RunOption { return func(o *RunOptions) { o.perPartition = true } }

// leastRoom is how many bytes may wait for their batches, however small those are.
const leastRoom = 64 << 20

// room returns dispatch.Batch.Room. Once the records in memory exceed that many bytes, batches start before they are
// full. A record counts with its key, its value and the 512 bytes that memory.Cost adds. The consumer holds at most
// twice the room, apart from what it has fetched ahead.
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
