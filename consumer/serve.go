package consumer

import (
	"context"
	"errors"
	"iter"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
)

// Claim is a partition that Serve has given to a handler. Only the handler's goroutine may use it, except where a
// method says otherwise.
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
}

// TopicPartition names the partition. Any goroutine may call it.
func (cl *Claim) TopicPartition() TopicPartition { return cl.claim.TopicPartition }

// Ending returns a context that ends as soon as the partition must be given up. Its cause is ErrRevoked, ErrLost,
// ErrFenced or ErrClosed. The handler's own ctx goes on for a while, so that the handler can finish. Any goroutine may
// call Ending.
func (cl *Claim) Ending() context.Context { return cl.claim.Ending }

// Records yields the records of the partition in order. It ends by itself when the partition must be given up or is
// lost, or ctx ends. After an error the loop may continue.
//
// A record is done when the loop requests the next one. The record at which you leave the loop is done when the handler
// returns nil, unless ctx, the handler's ctx or Ending has ended. Then it comes again; call Commit if it is done.
func (cl *Claim) Records(ctx context.Context) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) { cl.p.loop(ctx, yield) }
}

// Commit marks the last record as done, and commits what is done of this partition. It waits like Consumer.Commit. If
// the partition is gone, the error says why.
func (cl *Claim) Commit(ctx context.Context) error {
	cl.p.markDone()
	offset, err := cl.claim.DoneOffset()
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
// When the partition must be given up, the loop over claim.Records ends by itself. Serve commits what is done when
// handle has returned, and then the partition goes to its next owner. The ctx of handle ends if that takes longer than
// DrainTimeout, when the partition is lost, and with Serve's ctx. context.Cause says why: ErrRevoked, ErrLost,
// ErrFenced or ErrClosed.
//
// If handle returns an error while it has the partition, Serve ends. If it returns nil, the member reads no more of the
// partition; the log and Health say so. Serve returns for the same reasons as Run.
func (c *Consumer) Serve(ctx context.Context, handle func(context.Context, *Claim) error) error {
	if err := c.checkReadContext(ctx); err != nil {
		return err
	}
	if handle == nil {
		return errors.New("consumer: Serve: the handler is nil")
	}
	if err := c.needGroup(); err != nil {
		return err
	}
	return serve(ctx, c, handle)
}
