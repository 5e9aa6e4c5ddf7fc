package consumer

import (
	"context"
	"iter"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
)

// Records yields records until ctx is done or the consumer is closed. It then yields one final error with the cause.
// Records of one partition come in order, and the loop alternates between partitions.
//
// An error for one partition is yielded with a [Record] that identifies the partition. If the loop continues, it gets
// the records of the other partitions; see [FailFast].
//
// In a group, a record is done when the loop requests the next one. If ctx is done by then, the record is done only if
// you begin another loop. With [ShareGroup], a record that is done is accepted, and one at which you break out of the
// loop is released, so it is delivered again.
//
// You may break out of the loop. The next loop, [Consumer.Batches] or [Consumer.Poll] continues after the last record
// that was yielded.
func (c *Consumer) Records(ctx context.Context) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) { c.yieldAll(ctx, yield) }
}

// yieldAll is the loop of Records. It stands apart because Go compiles the closure of Records again at each call.
func (c *Consumer) yieldAll(ctx context.Context, yield func(Record, error) bool) {
	switch {
	case !c.shares():
		c.yieldRecords(ctx, yield, func() (func(), error) { return c.enter(ctx, readMode{}) })
	case c.cfg.Group.AcknowledgementMode == "explicit":
		yield(Record{}, errExplicit)
	default:
		c.yieldDeliveries(ctx, true, func(d Delivery, err error) bool { return yield(d.Record, err) })
	}
}

// RecordsUntil is like [Consumer.Records], but yields only the records below the given offsets. The loop ends when each
// partition in offsets has been read up to its offset. It also ends if only offsets with nothing to deliver remain,
// such as those of transaction markers, aborted records or records removed by compaction. It waits for records that are
// yet to be written, and with [ReadCommitted] for open transactions. It yields no records of partitions that are not in
// offsets. A later loop continues where this one has ended.
//
//	ends, err := c.HighWatermarks(ctx, partitions...)
//	...
//	for r, err := range c.RecordsUntil(ctx, ends) {
//
// If offsets names a partition that the consumer cannot read, the loop yields an error that matches [ErrNotAssigned]. A
// member of a group reads only the partitions that it owns.
func (c *Consumer) RecordsUntil(ctx context.Context, offsets map[TopicPartition]int64) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		c.yieldRecords(ctx, yield, func() (func(), error) { return c.enterUntil(ctx, offsets) })
	}
}

// yieldRecords is the loop of Records and RecordsUntil. enter takes the reader.
func (c *Consumer) yieldRecords(ctx context.Context, yield func(Record, error) bool, enter func() (func(), error)) {
	leave, err := enter()
	if err != nil {
		yield(Record{}, err)
		return
	}
	defer leave()

	for {
		rd, failed, err := c.next(ctx, true)
		switch {
		case err == fetch.ErrEnd:
			return
		case err != nil:
			yield(Record{}, err)
			return
		case failed != nil:
			r := noRecord(failed.TopicPartition)
			if !yield(r, c.partitionError(failed)) || c.cfg.FailFast {
				return
			}
		case !c.yieldBatch(ctx, rd, yield):
			return
		}
	}
}

// yieldBatch delivers the rest of a batch. It returns false if the application has left the loop. It stops early, with
// true, after a seek, pause or cancellation.
func (c *Consumer) yieldBatch(ctx context.Context, rd *fetch.Reading, yield func(Record, error) bool) bool {
	out := templateOf(rd, c.delivering(rd, fetch.HoldLast))
	// Stopped learns of a cancellation a moment too late for a group, where taking a record finishes the previous one.
	checksCtx := rd.Holds == fetch.HoldLast && ctx.Done() != nil
	for crosses := rd.CrossesEnd(); !(crosses && c.reader.AtEnd(rd)) && rd.Take(); {
		out.Key, out.Value = rd.It.KeyValue()
		out.Timestamp, out.Headers = out.rest(&rd.It)
		if len(c.cfg.Interceptors) == 0 {
			if !yield(out.Record, nil) {
				return false
			}
		} else if !yield(c.intercept(out.Record), nil) {
			return false
		}
		if c.reader.Stopped(rd) || (checksCtx && ctx.Err() != nil) {
			return true
		}
	}
	return true
}

// templateOf returns the template for the records of an open batch.
func templateOf(rd *fetch.Reading, in *claims.TopicGeneration) template {
	return newTemplate(rd.Cell.Topic, rd.Cell.Partition, rd.Header.PartitionLeaderEpoch, timestampType(&rd.Header), in)
}

// noRecord returns the placeholder Record that names the partition of an error.
func noRecord(tp TopicPartition) Record {
	return Record{Topic: tp.Topic, Partition: tp.Partition, LeaderEpoch: -1, Offset: -1, TimestampType: NoTimestamp}
}
