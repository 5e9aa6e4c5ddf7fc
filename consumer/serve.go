package consumer

import (
	"context"
	"errors"
	"iter"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
)

// Claim is a partition that [Consumer.Serve] has given to a handler. Only the handler's goroutine may use it, except
// where a method says otherwise.
type Claim struct {
	c     *Consumer
	claim *claims.Claim
	p     servedPartition
}

// servedPartition is a serveTracker. As an interface, it keeps importers from compiling that type's generic parts.
type servedPartition interface {
	loop(ctx context.Context, yield func(Record, error) bool)
	// markDone finishes the handler's record.
	markDone()
	// isStopping reports whether Serve is about to return.
	isStopping() bool
}

// TopicPartition returns the partition. Any goroutine may call it.
func (cl *Claim) TopicPartition() TopicPartition { return cl.claim.TopicPartition }

// Ending returns a context that is canceled as soon as the member must give up the partition. Its cause is
// [ErrRevoked], [ErrLost], [ErrFenced] or [ErrClosed]. The handler's own ctx is canceled later, so that the handler has
// time to finish. If the partition is lost, both contexts are canceled at once. Any goroutine may call Ending.
func (cl *Claim) Ending() context.Context { return cl.claim.Ending }

// Records yields the records of the partition in order. The loop ends by itself when the member must give up the
// partition or has lost it, and when ctx is done. After an error the loop may continue.
//
// A record counts as processed when the loop requests the next one. If you break out of the loop and the handler
// returns nil, the current record counts as processed too. But once ctx or the handler's ctx is done, the current
// record is delivered again. So it is if you break out after the context from [Claim.Ending] is done. In those cases,
// call [Claim.Commit] if you have processed the record.
func (cl *Claim) Records(ctx context.Context) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) { cl.p.loop(ctx, yield) }
}

// Commit marks the last record that was yielded as processed, and commits the processed records of this partition. It
// treats ctx as [Consumer.Commit] does, and ends the automatic commits in the same way, but only for this topic. If the
// member no longer owns the partition, the error says why.
func (cl *Claim) Commit(ctx context.Context) error {
	if err := cl.c.checkContext(ctx, "commit"); err != nil {
		return err
	}
	cl.p.markDone()
	offset, err := cl.claim.RequestedOffset(cl.p.isStopping())
	if err != nil || offset.At < 0 {
		return err
	}
	return cl.c.CommitOffsets(ctx, map[TopicPartition]Offset{cl.TopicPartition(): offset})
}

// Serve calls handle once for each partition that the group gives this member. Each call has a goroutine of its own:
//
//	err := c.Serve(ctx, func(ctx context.Context, claim *consumer.Claim) error {
//		for r, err := range claim.Records(ctx) {
//			...
//		}
//		return nil
//	})
//
// When the member must give up the partition, the loop over claim.Records ends by itself. Serve commits the processed
// records when handle has returned, and then the partition goes to its next owner. The ctx of handle is canceled if
// handle has not returned within [DrainTimeout]. It is canceled immediately if the partition is lost or Serve's ctx is
// canceled. context.Cause says why: [ErrRevoked], [ErrLost], [ErrFenced] or [ErrClosed].
//
// handle should not return while the member still owns the partition. If it returns an error, Serve stops and returns
// that error. If it returns nil, the member stops reading the partition, logs a warning, and reports the problem in
// [Consumer.Health]. Serve also returns for the same reasons as [Consumer.Run].
func (c *Consumer) Serve(ctx context.Context, handle func(context.Context, *Claim) error) error {
	if err := context.Cause(ctx); err != nil {
		return err
	}
	if handle == nil {
		return errors.New("consumer: Serve: the handler is nil")
	}
	if err := c.needGroup(); err != nil {
		return err
	}
	if c.cfg.Group.StoredOffset != nil {
		return errStoredNeedsBatches
	}
	return c.namingOpenTransaction(ctx, serve(ctx, c, handle))
}
