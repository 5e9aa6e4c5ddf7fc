package consumer

import (
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/groupmember"
)

// Offset is a committed position: the offset of the next record to process. It may have metadata.
type Offset = groupmember.Offset

// OffsetAt returns an [Offset] without metadata.
func OffsetAt(offset int64) Offset { return groupmember.Offset{At: offset} }

// Commit marks all records that [Consumer.Records], [Consumer.Batches] or [Consumer.Poll] has returned so far as
// processed, including the loop's current record, and commits their offsets. With [Consumer.Run] and [Consumer.Serve]
// it commits the records that their handlers have finished. If ctx is already done, Commit marks nothing, because the
// cancellation may have interrupted your work.
//
// A handler of Serve has finished all records before its current one. If it calls Commit on its own goroutine, only its
// partition is committed, unless you have set [ManualCommit], [AutoCommit] or their properties. A handler that collects
// records should set ManualCommit, and commit only with [Consumer.CommitRecords].
//
// A loop that calls Commit may be collecting records. So if the loop continues, the consumer logs a warning, and makes
// no more automatic commits, not even in Close. Set [ManualCommit] to turn them off from the start, or [AutoCommit] to
// keep them.
//
// It retries until ctx is done, for at most default.api.timeout.ms. If the commit fails, the next one
// (or [Consumer.Close]) includes the same records.
//
// If a partition was lost before its records were committed, the error matches [ErrLost], [ErrFenced], [ErrRevoked] or
// [ErrClosed]. The partition's next owner reads those records again. The other partitions are committed, and the loop
// can continue.
func (c *Consumer) Commit(ctx context.Context) error {
	g, err := c.joinedFor(ctx, "commit")
	if err != nil {
		return err
	}
	return g.Commit(ctx)
}

// CommitAsync is like [Consumer.Commit], but does not wait. It calls done, which may be nil, with the result. done must
// not block. If there is nothing to commit, or the consumer has no group, done may run before CommitAsync returns.
//
// If the ctx of your last loop or Poll is canceled, that may have interrupted your work, so CommitAsync fails as Commit
// would. It cannot see a stop if that ctx has a deadline. In that case, do not call it after an interruption.
func (c *Consumer) CommitAsync(done func(error)) {
	if done == nil {
		done = func(error) {}
	}
	if g, err := c.joined(); err != nil {
		done(err)
	} else {
		g.CommitAsync(done)
	}
}

// CommitOffsets commits the offsets that you give, with optional metadata (Offset.Metadata). It waits and retries as
// [Consumer.Commit] does. If you name a partition that the member does not own, the error matches [ErrNotOwned], and
// nothing is committed. In a loop, an offset below a record that counts as done turns the automatic commits off; see
// [Consumer.CommitRecords].
func (c *Consumer) CommitOffsets(ctx context.Context, offsets map[TopicPartition]Offset) error {
	g, err := c.joinedFor(ctx, "commit")
	if err != nil {
		return err
	}
	for tp, o := range offsets {
		g.NoteOwnCommit(tp, o.At, false)
	}
	return g.CommitOffsets(ctx, offsets)
}

// CommitRecords commits the given records: for each partition, it commits the offset after the last of them. If the
// member has lost or given up a record's partition since it read the record, the error matches [ErrLost] or
// [ErrRevoked], and nothing is committed. For a record of a deleted topic, the error matches [ErrTopicReplaced].
//
// With [Consumer.Run] and [Consumer.RunBatches], a commit never goes past an unfinished record, even after Run or
// RunBatches has returned. If an unfinished record precedes one that you pass, CommitRecords does not wait for it. It
// commits up to the unfinished record, and the consumer commits the remaining offsets once that record is finished. If
// a handler commits its record and then returns an error, the record is retried as usual.
//
// If your loop collects records and processes them later, set [ManualCommit]. Without it, the consumer turns the
// automatic commits of a topic off once a loop or a handler of [Consumer.Serve] commits a record that already counts as
// done. Until then, they can include records that you have not processed yet.
//
// A record from a retry topic needs no commit, and passing it here changes no offset.
func (c *Consumer) CommitRecords(ctx context.Context, list ...Record) error {
	g, err := c.joinedFor(ctx, "commit")
	if err != nil {
		return err
	}
	if g.InTransaction() {
		return g.WrapError("commit", ErrInTransaction)
	}
	var own []claims.Confirmation
	lowest := map[TopicPartition]int64{}
	for i := range list {
		r := &list[i]
		tp := r.TopicPartition()
		if r.claim != nil && r.claim.Group.Config.Serves == g {
			continue // Run commits it in the retry topic, and its own partition has long continued
		}
		if r.claim == nil || r.claim.Group != g {
			return fmt.Errorf("consumer: committing %s offset %d: %w", tp, r.Offset, ErrNotOwned)
		}
		if err := r.claim.GoneErr(); err != nil {
			return fmt.Errorf("consumer: committing %s offset %d for group %q: %w", tp, r.Offset, c.cfg.Group.ID, err)
		}
		own = append(own, claims.Confirmation{Of: r.claim, Next: position{Offset: r.Offset + 1, Epoch: r.LeaderEpoch}})
		if first, ok := lowest[tp]; !ok || r.Offset < first {
			lowest[tp] = r.Offset
		}
	}
	if len(own) == 0 && len(list) > 0 {
		return nil
	}
	for tp, offset := range lowest {
		g.NoteOwnCommit(tp, offset, true)
	}
	return g.CommitRecords(ctx, own)
}

// Committed returns the committed offsets of the given partitions, or of all this consumer's partitions if you name
// none. Partitions without a committed offset are omitted from the result. If an open transaction may change an offset,
// Committed waits for it to end. It waits and retries until ctx is done, for at most default.api.timeout.ms.
func (c *Consumer) Committed(ctx context.Context, list ...TopicPartition) (map[TopicPartition]Offset, error) {
	g, err := c.joinedFor(ctx, "committed offsets")
	if err != nil {
		return nil, err
	}
	return g.Committed(ctx, c.orAllPartitions(list))
}
