package consumer

import (
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/consumer/internal/claims"
	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
)

// This file has what Records, Batches and Poll share. In a group they track the records in progress. A delivered record
// is done when the application requests more. A partition is released only when none of its records is in progress.
//
// A request whose ctx has ended finishes nothing. The cancellation may have interrupted the work on the delivered
// records, and a loop that logs its errors still requests more.

// readMode says what kind of call reads.
type readMode struct {
	poll       bool // it returns a slice, so the next call continues towards the same end
	deliveries bool // it keeps the open deliveries of earlier calls
	pump       bool // it passes the records to buffers
	implicit   bool // it accepts the records of a share group for the application
}

// checkContext returns an error that names op if ctx has ended.
func (c *Consumer) checkContext(ctx context.Context, op string) error {
	switch {
	case ctx.Err() == nil:
		return nil
	case c.group != nil:
		return c.group.WrapError(op, context.Cause(ctx))
	}
	return fmt.Errorf("consumer: %s: %w", op, context.Cause(ctx))
}

// enter acquires the reader and, with UntilEnd, looks up the end offsets.
func (c *Consumer) enter(ctx context.Context, mode readMode) (leave func(), err error) {
	leave, err = c.takeReader(ctx, mode)
	if err != nil || !c.cfg.UntilEnd || (mode.poll && c.untilEnd.polling) {
		return leave, err
	}
	if err := c.stopAtLogEnd(ctx, mode.poll); err != nil {
		leave()
		if c.closing.Load() {
			err = ErrClosed
		}
		return nil, err
	}
	c.untilEnd.polling = mode.poll
	return leave, nil
}

// enterUntil acquires the reader for a loop that stops at the given offsets.
func (c *Consumer) enterUntil(ctx context.Context, offsets map[TopicPartition]int64) (func(), error) {
	leave, err := c.takeReader(ctx, readMode{})
	if err != nil {
		return nil, err
	}
	if err := c.stopAtOffsets(ctx, offsets); err != nil {
		leave()
		return nil, err
	}
	return func() {
		c.reader.Until(nil, nil)
		leave()
	}, nil
}

// takeReader acquires the reader for one loop or Poll, and joins the group if necessary.
func (c *Consumer) takeReader(ctx context.Context, mode readMode) (leave func(), err error) {
	g := c.group
	err = context.Cause(ctx)
	switch {
	case err != nil:
	case c.shares():
		err = ErrSharing
	case c.cfg.Group.StoredOffset != nil && !mode.pump:
		err = errStoredNeedsBatches
	case g != nil:
		err = g.Prepare(ctx)
	}
	if err != nil {
		return nil, err
	}

	if !c.reader.Enter() {
		if c.closing.Load() {
			return nil, ErrClosed
		}
		return nil, ErrBusy
	}
	stop := c.reader.Watch(ctx)
	c.requested()
	if g != nil {
		g.NoteReader(mode.deliveries)
		g.NoteRequest(ctx)
	}
	return func() {
		stop()
		c.reader.Leave()
		if g != nil && c.closing.Load() {
			g.MarkIdle()
		}
	}, nil
}

// requested marks the delivered records as done, because the call that has the reader wants more.
func (c *Consumer) requested() {
	if c.group != nil {
		c.group.MarkDoneAndRejoin()
	} else {
		c.requests.Add(1)
	}
}

// next marks the delivered records as done unless ctx has ended, and returns the next batch for a loop.
func (c *Consumer) next(ctx context.Context, wait bool) (*fetch.Reading, *fetch.Failed, error) {
	if ctx.Err() == nil {
		c.requested()
	}
	rd, failed, err := c.reader.Next(ctx, wait)
	return rd, failed, c.namingOpenTransaction(ctx, err)
}

// delivering notes that a batch is about to be delivered, and returns its claim, or nil.
func (c *Consumer) delivering(batch *fetch.Reading, how fetch.Holds) *claims.TopicGeneration {
	if c.group == nil {
		return nil
	}
	return c.group.TrackDelivery(batch, how)
}
