package consumer

import (
	"context"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/offsets"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
)

// OffsetAndTime has the offset, timestamp and leader epoch of a record.
type OffsetAndTime struct {
	Offset      int64
	Timestamp   time.Time // the zero Time if there is no record at the offset
	LeaderEpoch int32     // -1 if unknown
}

// BeginningOffsets returns the first offset of each given partition, even of partitions that the consumer does not
// read. It retries until ctx is done, or for default.api.timeout.ms if ctx has no deadline. If it returns an error, it
// still returns the offsets that it found.
func (c *Consumer) BeginningOffsets(ctx context.Context, list ...TopicPartition) (map[TopicPartition]int64, error) {
	return c.offsetsOf(ctx, "BeginningOffsets", c.cfg.endIsolation, offsets.Earliest, list)
}

// EndOffsets returns, for each given partition, the offset after its last record. If you have passed [ReadCommitted]
// to [Isolation], that is the last stable offset. It retries like [Consumer.BeginningOffsets].
func (c *Consumer) EndOffsets(ctx context.Context, list ...TopicPartition) (map[TopicPartition]int64, error) {
	return c.offsetsOf(ctx, "EndOffsets", c.cfg.endIsolation, offsets.Latest, list)
}

// HighWatermarks is like [Consumer.EndOffsets], but always returns the high watermarks, even with [ReadCommitted]. Open
// transactions do not hold these offsets back.
func (c *Consumer) HighWatermarks(ctx context.Context, list ...TopicPartition) (map[TopicPartition]int64, error) {
	return c.offsetsOf(ctx, "HighWatermarks", ReadUncommitted, offsets.Latest, list)
}

func (c *Consumer) offsetsOf(ctx context.Context, op string, level IsolationLevel, timestamp int64, list []TopicPartition) (map[TopicPartition]int64, error) {
	out := make(map[TopicPartition]int64, len(list))
	err := c.listOffsets(ctx, op, level, topics.At(timestamp, list), func(tp TopicPartition, o topics.Found) {
		out[tp] = o.Offset
	})
	return out, err
}

// OffsetsForTimes returns the first record of each partition whose timestamp is at or after the given time. Partitions
// without such a record are omitted from the result. Times before 1970 are an error. It retries like
// [Consumer.BeginningOffsets].
func (c *Consumer) OffsetsForTimes(ctx context.Context, times map[TopicPartition]time.Time) (map[TopicPartition]OffsetAndTime, error) {
	timestamps := make(map[TopicPartition]int64, len(times))
	for tp, t := range times {
		timestamps[tp] = t.UnixMilli()
		if timestamps[tp] < 0 {
			// Negative timestamps have special meanings in ListOffsets: -1 would return the end offset.
			return nil, fmt.Errorf("consumer: OffsetsForTimes: %s is before 1970, which Kafka cannot look up", t.UTC().Format(time.RFC3339))
		}
	}
	out := make(map[TopicPartition]OffsetAndTime, len(times))
	err := c.listOffsets(ctx, "OffsetsForTimes", c.cfg.endIsolation, timestamps, func(tp TopicPartition, o topics.Found) {
		if o.Offset >= 0 {
			out[tp] = OffsetAndTime{o.Offset, timestamp(o.Timestamp, CreateTime), o.LeaderEpoch}
		}
	})
	return out, err
}

// Lag returns how many offsets the consumer is behind the end of each partition. The number of records may be lower,
// because transaction markers and records removed by compaction also occupy offsets. Partitions without a position are
// omitted from the result. Lag sends requests to the brokers; use [Consumer.Partitions] for the last known values. If
// [Consumer.Run] has left a record behind, the finished records after it are not counted; see [Buffer].
func (c *Consumer) Lag(ctx context.Context) (map[TopicPartition]int64, error) {
	if c.shares() {
		return nil, fmt.Errorf("%w; admin.Lag has the lag of the group", ErrSharing)
	}
	ends, err := c.EndOffsets(ctx, c.orAllPartitions(nil)...)
	out := make(map[TopicPartition]int64, len(ends))
	for tp, end := range ends {
		if p, ok := c.Position(tp); ok {
			out[tp] = max(end-p.Offset-c.ahead(tp).Finished, 0)
		}
	}
	return out, err
}

// listOffsets is topics.ListOffsets within the limits of a call of the consumer.
func (c *Consumer) listOffsets(ctx context.Context, op string, level IsolationLevel,
	timestamps map[TopicPartition]int64, take func(TopicPartition, topics.Found)) error {
	if err := c.checkContext(ctx, op); err != nil {
		return err
	}
	if c.driver.Closed() {
		return ErrClosed
	}
	ctx, cancel := c.withAPITimeout(ctx)
	defer cancel()
	return topics.ListOffsets(ctx, c.cl, op, level == ReadCommitted, timestamps, take)
}

// withAPITimeout adds default.api.timeout.ms to ctx, unless it has a deadline. The result also ends with Close.
func (c *Consumer) withAPITimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, end := context.WithCancelCause(ctx)
	stop := context.AfterFunc(c.driver.Context(), func() { end(ErrClosed) })
	cancel := func() {}
	if _, ok := ctx.Deadline(); !ok && c.cfg.APITimeout > 0 {
		ctx, cancel = context.WithTimeoutCause(ctx, c.cfg.APITimeout,
			fmt.Errorf("%w: default.api.timeout.ms is %s", context.DeadlineExceeded, c.cfg.APITimeout))
	}
	return ctx, func() { cancel(); stop(); end(nil) }
}
