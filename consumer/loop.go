package consumer

import (
	"cmp"
	"context"
	"fmt"

	"github.com/ottla-kafka/ottla/consumer/internal/fetch"
)

// This file has what Records, Batches and Poll share. In a group they track the records in progress. A delivered record
// is done when the application requests more. A partition is released only when none of its records is in progress.

// checkReadContext returns the cause if ctx has ended, for calls that request records. Such a call still marks the records of the
// previous one as done.
func (c *Consumer) checkReadContext(ctx context.Context) error {
	if ctx.Err() == nil {
		return nil
	}
	if c.group != nil && c.reader.Enter() {
		c.markDone()
		c.reader.Leave()
	}
	return context.Cause(ctx)
}

// checkContext returns an error that names op if ctx has ended. It marks no records as done.
func (c *Consumer) checkContext(ctx context.Context, op string) error {
	switch {
	case ctx.Err() == nil:
		return nil
	case c.group != nil:
		return c.group.groupError(op, context.Cause(ctx))
	}
	return fmt.Errorf("consumer: %s: %w", op, context.Cause(ctx))
}

// way says what kind of call reads.
type way struct {
	poll       bool // it returns a slice, so the next call goes on towards the same end
	deliveries bool // it keeps the open deliveries of earlier calls
}

// enter acquires the reader and, with UntilEnd, looks up the end offsets.
func (c *Consumer) enter(ctx context.Context, w way) (leave func(), err error) {
	leave, err = c.takeReader(ctx, w)
	if err != nil {
		return nil, err
	}
	if c.cfg.UntilEnd && !(w.poll && c.untilEnd.polling) {
		if err := c.stopAtLogEnd(ctx); err != nil {
			leave()
			if c.closing.Load() {
				err = ErrClosed
			}
			return nil, err
		}
		c.untilEnd.polling = w.poll
	}
	return leave, nil
}

// takeReader acquires the reader for one loop or Poll, and joins the group if necessary.
func (c *Consumer) takeReader(ctx context.Context, w way) (leave func(), err error) {
	if err := c.checkReadContext(ctx); err != nil {
		return nil, err
	}
	if c.queue != nil {
		return nil, ErrSharing
	}
	if c.group != nil {
		if err := c.group.awaitMatched(ctx); err != nil {
			return nil, err
		}
		if err := cmp.Or(c.group.join(), c.group.rejoin()); err != nil {
			return nil, err
		}
	}
	if !c.reader.Enter() {
		if c.closing.Load() {
			return nil, ErrClosed
		}
		return nil, ErrBusy
	}
	stop := c.reader.Watch(ctx)
	if c.group != nil {
		c.markDoneAndRejoin()
		c.group.noteReader(w)
	} else {
		c.polls.Add(1)
	}
	return func() {
		stop()
		c.reader.Leave()
		if c.group != nil && c.closing.Load() {
			c.group.markIdle()
		}
	}, nil
}

// next marks the delivered records as done, and returns the next batch for a loop.
func (c *Consumer) next(ctx context.Context, wait bool) (*fetch.Reading, *fetch.Failed, error) {
	if c.group != nil {
		c.markDoneAndRejoin()
	} else {
		c.polls.Add(1)
	}
	return c.reader.Next(ctx, wait)
}

// nextInPoll returns the next batch within one Poll. It marks nothing as done.
func (c *Consumer) nextInPoll(ctx context.Context, wait bool) (*fetch.Reading, *fetch.Failed, error) {
	return c.reader.Next(ctx, wait)
}

// trackDelivery records that a batch is about to be delivered; how says which of its records then count as in progress. While
// transactions commit the offsets, all of them do, until their transaction ends.
func (c *Consumer) trackDelivery(g *fetch.Reading, how fetch.Holds) *incarnation {
	if c.group == nil {
		return nil
	}
	keep := c.group.inTxn.Load()
	g.Holds = how
	if keep {
		g.Holds = fetch.HoldAll
		g.Keep()
	}
	c.group.mu.Lock()
	defer c.group.mu.Unlock()
	if n := len(c.delivered); !keep && (n == 0 || c.delivered[n-1] != g.Cell) {
		c.delivered = append(c.delivered, g.Cell)
	}
	c.group.ticks.Add(1)
	cl := c.group.claims[g.Cell.TopicPartition]
	if cl == nil {
		return nil
	}
	if cl.cell == g.Cell {
		cl.followTopic()
		cl.noteDelivered(max(g.From, g.Header.BaseOffset), g.Header.LastOffset())
	}
	return cl.incarnation
}

// markDoneAndRejoin marks all delivered records as done, and rejoins the group after a stall. The caller has the reader.
func (c *Consumer) markDoneAndRejoin() {
	if c.group.left.Load() {
		c.group.rejoinAfterStall()
	}
	c.markDone()
}

// markDone marks all delivered records as done. The caller has the reader.
func (c *Consumer) markDone() {
	g := c.group
	g.ticks.Add(1)
	if g.cfg.AutoCommit && g.anyMissed.Load() {
		g.mu.Lock()
		g.forgetMissed() // events have reported them already
		g.mu.Unlock()
	}
	if g.inTxn.Load() {
		if g.draining.Load() > 0 {
			g.mu.Lock()
			g.changed.Notify() // a revocation may have withdrawn a record just before its delivery
			g.mu.Unlock()
		}
		return
	}
	if len(c.delivered) == 0 {
		return
	}
	g.mu.Lock() // Generation reads c.delivered
	defer g.mu.Unlock()
	for i, cell := range c.delivered {
		cell.Unhold()
		c.delivered[i] = nil
	}
	c.delivered = c.delivered[:0]
	if g.draining.Load() > 0 {
		g.changed.Notify()
	}
}

// noteReader records that the calling goroutine has started to read.
func (g *group) noteReader(w way) {
	id := goroutineID()
	g.mu.Lock()
	if !w.deliveries {
		g.deliveries.remove()
	}
	g.readerID = id
	g.runErr = nil
	g.transacted = g.intake != nil
	g.mu.Unlock()
}

// rejoinAfterStall rejoins the group if the member left it because of a stall.
func (g *group) rejoinAfterStall() {
	if g.left.CompareAndSwap(true, false) {
		m := g.current()
		m.Resume()
	}
}

// markIdle records that the last loop has ended during Close. Its last record stays unfinished, and Close need not
// wait for it.
func (g *group) markIdle() {
	g.mu.Lock()
	g.idle = true
	g.changed.Notify()
	g.mu.Unlock()
}
