package consumer

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/ottla-kafka/ottla/consumer/internal/dispatch"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
)

// RunBatches is like [Consumer.Run], but for handlers that process many records at once, such as one INSERT into a
// database:
//
//	err := c.RunBatches(ctx, func(ctx context.Context, batch []consumer.Record) error {
//		return insert(ctx, batch)
//	}, consumer.DeadLetter("orders-dead"))
//
// RunBatches calls handle when a batch reaches [BatchRecords] or [BatchBytes], or when a record has waited for
// [BatchWait]. A batch can also be smaller when [UntilEnd] reaches the end of the log, or when [client.MemoryBudget]
// has no room for more records.
//
// Before a partition is given up, and at [Consumer.Close], RunBatches processes the waiting records if they fit into
// one batch. If they do not fit, RunBatches leaves them to the partition's next owner. If ctx is canceled and there is
// no [GracePeriod], records that are still waiting for a batch are not committed, so they are delivered again.
//
// A batch may mix records from several partitions, unless you use [PerPartition]. The records of each partition are in
// order. handle may keep or sort the slice.
//
// By default, one batch is processed at a time, and each partition stays in order. While a batch waits for a retry, the
// later records of its partitions wait too. With a [Concurrency] above 1, [SetAside] or [RetryTopic], a later batch can
// overtake a batch that has failed. Records with the same key and partition are never in two running batches at once.
// To write each record exactly once, use PerPartition, and for a database also [StoredOffset].
//
// The records are done when handle returns nil. Otherwise, what happens depends on the error that it returns:
//
//   - With [BatchErrors], only the listed records have failed. When such a record is retried, the batch's later records
//     with the same key are delivered again too, to keep their order. To keep a whole partition in order, stop at the
//     first failed record, and report all later records as [ErrNotTried]. Once handle has processed a record that
//     follows a failed record of the same partition, RunBatches keeps only the order of each key for all further
//     BatchErrors of that topic.
//   - With an ordinary error, the same batch is tried up to [Attempts] times. After that, or immediately if the error
//     is [Permanent], RunBatches splits the batch in half, tries each half, and keeps splitting the halves that fail.
//     Only a record that fails alone goes to a retry topic or the dead-letter topic.
//   - [Unavailable], [Busy] and [RetryAfter] apply to all records of the batch.
//
// Because batches are retried, handle should either write each batch atomically, or tolerate getting some records
// twice. The ctx of handle is canceled when one of the batch's partitions is lost. [Config.BatchMiddleware] wraps
// handle, but middleware added with [Use] does not. RunBatches needs [Group]; it does not work with [ShareGroup].
func (c *Consumer) RunBatches(ctx context.Context, handle func(context.Context, []Record) error, opts ...RunOption) error {
	o := DefaultRunOptions()
	if err := c.applyBatchOptions(ctx, &o, opts); err != nil {
		return err
	}
	if handle == nil {
		return errors.New("consumer: RunBatches: the handler is nil")
	}
	return c.run(ctx, plan{run: &o, batch: c.wrapBatch(handle)})
}

// applyBatchOptions is applyRunOptions with the defaults and checks of batches.
func (c *Consumer) applyBatchOptions(ctx context.Context, o *RunOptions, opts []RunOption) error {
	o.Concurrency, o.perPartition = 1, c.cfg.Group.StoredOffset != nil
	switch err := c.applyRunOptions(ctx, o, opts); {
	case err != nil:
		return err
	case o.BatchRecords < 1:
		return fmt.Errorf("consumer: RunBatches: BatchRecords is %d, must be at least 1", o.BatchRecords)
	case o.BatchBytes < 1:
		return fmt.Errorf("consumer: RunBatches: BatchBytes is %d, must be at least 1", o.BatchBytes)
	case o.BatchWait < 0:
		return fmt.Errorf("consumer: RunBatches: BatchWait is %s, must not be negative", o.BatchWait)
	}
	return nil
}

func (c *Consumer) wrapBatch(handle call[[]Record]) call[[]Record] {
	for _, m := range slices.Backward(c.cfg.BatchMiddleware) {
		handle = m(handle)
	}
	return handle
}

// batchOrder returns which records of batches wait for each other. Concurrent batches, SetAside and retry topics all exist
// to let records overtake a slow or failing one.
func (o *RunOptions) batchOrder() machine.Order {
	switch {
	case o.perPartition:
		return machine.Serial
	case o.Concurrency == 1 && o.aside == 0 && len(o.retries()) == 0:
		return machine.ByPartition
	}
	return machine.ByKey
}

// batchConfig says when a batch starts. Fetching may use three quarters of the memory budget. One fetch reserves up to
// a quarter, and so does one of the retry topics. Waiting records may have the rest.
func batchConfig(e *engine) *dispatch.Batch {
	budget, untilEnd := e.c.cl.Config().MemoryBudget, e.c.cfg.UntilEnd
	b := &dispatch.Batch{Records: e.run.BatchRecords, Bytes: e.run.BatchBytes, Wait: e.run.BatchWait, Crowded: budget / 2}
	if e.run.retryTopics != nil {
		b.Crowded = budget / 4
	}
	if e.run.perPartition {
		b.PerPartition, b.Room = true, e.run.room(budget)
	}
	if untilEnd || budget > 0 {
		b.NoMore = func() bool { return e.c.driver.Starved() || (untilEnd && e.hasAll()) }
	}
	return b
}

// batchBuffer returns how many unfinished records and bytes one claim may have. It needs space for its running batches
// and one more.
func (o *RunOptions) batchBuffer(leastBytes int) (records, size int) {
	batches := float64(o.Concurrency) + 1
	if o.perPartition {
		batches = 2
	}
	all := func(one int) int { return int(min(float64(one)*batches, math.MaxInt32)) }
	return max(o.Buffer, all(o.BatchRecords)), max(leastBytes, all(o.BatchBytes))
}

// flushes reports whether the claim's waiting records are processed before its partition is released. They are if they
// only wait for their batch to fill. A backlog of more than one batch is left to the next owner, so that it does not delay
// the rebalance. e.mu is held.
func (t *runTracker) flushes() bool {
	e := t.e
	switch {
	case e.batch == nil, e.delayed:
		return false
	case e.run.perPartition:
		return t.work.Backlog().Offered <= e.run.BatchRecords
	}
	records := 0
	for _, other := range e.trackers {
		records += other.base().work.Backlog().Offered
	}
	return records <= e.run.BatchRecords
}

// batchContext returns the ctx for a batch's handler. It ends when the handler context of any of its partitions ends.
// e.mu is held.
func batchContext(jobs []job) (context.Context, func()) {
	ctx, cancel := context.WithCancelCause(trackerOf(&jobs[0]).handling)
	var stops []func() bool
	for i := 1; i < len(jobs); i++ {
		if other := trackerOf(&jobs[i]).handling; jobs[i].From != jobs[i-1].From {
			stops = append(stops, context.AfterFunc(other, func() { cancel(context.Cause(other)) }))
		}
	}
	return ctx, func() {
		for _, stop := range stops {
			stop()
		}
		cancel(nil)
	}
}
