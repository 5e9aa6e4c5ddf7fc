package consumer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/output"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/wire/compress"
	"github.com/ottla-kafka/ottla/wire/record"
)

// When a broker rejects output, its call has long returned, and its input is no longer in memory. Keeping each input until
// its commit would cost all records memory and CPU, so this file fetches the few that need a dead letter again.

// rejectOutput implements claims.Transactions.Reject: it fails the call that has returned the output. No lock is held.
func rejectOutput(ctx context.Context, e *engine, r claims.Rejected) (*output.Output, claims.Postponed) {
	input, err := fetchAgain(ctx, e.c, r.TopicPartition, r.Offset)
	deleted := errors.Is(err, topics.ErrDeleted)
	if err != nil && !deleted {
		err = fmt.Errorf("the output of offset %d is rejected, and fetching that record for its dead letter has failed: %w", r.Offset, err)
		return nil, claims.Postponed{Err: err, For: time.Second}
	}
	j := &job{Offset: r.Offset, Record: input}
	if e.delayed {
		e.unwrap(j)
	}
	if r.Letter {
		return nil, stopAtRejection(e, j, fmt.Errorf("%w: %w", errWritingLetter, r.Err))
	}

	failure := retry.Classify(Permanent(retry.Rejected{Err: r.Err}))
	d := e.c.retrier.Decide(&e.policy, failure, nil, retry.Record{Attempts: j.Attempts, Stage: j.Stage})[0]
	j.Attempts, j.Err = d.Attempts, d.Err
	switch {
	case d.Stops():
		return nil, stopAtRejection(e, j, d.Err)
	case !d.IsDead():
		err = fmt.Errorf("offset %d has failed, and %s, which keeps it from becoming a dead letter: %w", r.Offset, e.run.limit, d.Err)
		return nil, claims.Postponed{Err: err, For: min(d.Wait, claims.RetryRejectedAfter)}
	case deleted:
		seam.Warn(e.c.cl, 1, "kafka consumer: a record whose output is rejected gets no dead letter, because retention or "+
			"compaction has deleted it", "group", e.owner.cfg.Group.ID, "topic", r.Topic, "partition", r.Partition,
			"offset", r.Offset, "error", r.Err)
		return &output.Output{}, claims.Postponed{}
	}

	letters := []producer.Record{e.deadLetter(j, e.run.DeadLetter)}
	if err := holdLetters(ctx, e.transform, []*job{j}, letters)[0]; err != nil {
		return nil, stopAtRejection(e, j, fmt.Errorf("%w; %w to %s: %w", j.Err, errWritingLetter, e.run.DeadLetter, err))
	}
	e.reportLetter(j, e.run.DeadLetter)
	return outputOf(j), claims.Postponed{}
}

// stopAtRejection ends the engine as the failure of a handler does, so the output before the record is still committed.
func stopAtRejection(e *engine, j *job, cause error) claims.Postponed {
	err := &RecordError{j.Record, max(j.Attempts, 1), cause}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.fail(err)
	return claims.Postponed{Err: err, For: claims.RetryRejectedAfter}
}

// fetchAgain returns a record as Kafka has it. After an error, only its topic, partition and offset are set.
func fetchAgain(ctx context.Context, c *Consumer, tp TopicPartition, offset int64) (Record, error) {
	missing := noRecord(tp)
	missing.Offset = offset
	options := record.ReadOptions{Decompressor: compress.NewDecompressor(), Limit: c.cfg.MaxDecompressed}
	it, err := topics.FetchRecord(ctx, c.cl, tp, offset, options)
	if err != nil {
		return missing, err
	}

	header := it.Header()
	t := newTemplate(tp.Topic, tp.Partition, header.PartitionLeaderEpoch, timestampType(&header), nil)
	t.Key, t.Value = it.KeyValue()
	t.Timestamp, t.Headers = t.rest(it)
	if len(c.cfg.Interceptors) > 0 { // a reader of the dead letter has to apply them
		t.raw = new(forLetter(&t.Record))
		t.raw.Raw = true
	}
	return t.Record, nil
}
