package consumer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam/backoff"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/machine"
	"github.com/ottla-kafka/ottla/consumer/internal/topics"
)

// recheckEndsEvery is how often CaughtUp looks up the end offsets again: a log may be truncated, or its topic replaced.
const recheckEndsEvery = 10 * time.Second

// CaughtUp waits until all records that were written before the call have been processed. It does not read records
// itself, so another goroutine must be running a loop, [Consumer.Poll], [Consumer.Run] or [Consumer.Serve]. That
// goroutine keeps reading after CaughtUp returns. Use CaughtUp to report that a service is ready, or to read your own
// writes.
//
// With [ReadCommitted], the default, it also waits for transactions that are open at the time of the call, because
// committed records may follow them. A member of a group waits only for its own partitions. A paused partition blocks
// CaughtUp until it is resumed, and a halted partition (see [Health.Halted]) makes it return an error. If ctx is done
// first, the error names a partition that still lags.
func (c *Consumer) CaughtUp(ctx context.Context) error {
	if c.shares() {
		return ErrSharing
	}
	w := &catchingUp{c: c}
	err := w.checkEnds(ctx)
	done := c.source.caughtUp(&w.ends)
	// Polling here keeps all cost out of the reading loops.
	polls := backoff.Exponential{First: time.Millisecond, Most: 100 * time.Millisecond}
	for round := 1; err == nil; round++ {
		err = w.halted()
		if err != nil || done() {
			break
		}
		if err = wait.Sleep(ctx, polls.Exact(round)); err != nil {
			return fmt.Errorf("consumer: not caught up, %s: %w", w.describeLag(), err)
		}
		err = w.checkEnds(ctx)
	}
	return err
}

// catchingUp is the state of one call of CaughtUp.
type catchingUp struct {
	c         *Consumer
	ends      ends
	checkedAt time.Time
}

func (w *catchingUp) halted() error {
	if w.c.driver.Closed() {
		return ErrClosed
	}
	for tp := range w.ends {
		if err := w.c.driver.Halted(tp); err != nil {
			return fmt.Errorf("consumer: cannot catch up, %s is halted until %s: %w", tp, machine.HaltedUntil(err), publicError(err))
		}
	}
	return nil
}

// checkEnds looks up the end offsets. Later it updates them for truncated logs, and for topics that were replaced or
// are no longer read.
func (w *catchingUp) checkEnds(ctx context.Context) error {
	if time.Since(w.checkedAt) < recheckEndsEvery {
		return nil
	}
	now, err := w.c.readablePartitions(ctx)
	if err != nil {
		return err
	}
	listed, err := w.c.HighWatermarks(ctx, slices.Collect(maps.Keys(now))...)
	if err != nil {
		return err
	}
	for tp, end := range now {
		end.Offset = listed[tp]
		if before, ok := w.ends[tp]; ok && before.TopicID == end.TopicID {
			end.Offset = min(end.Offset, before.Offset)
		}
		now[tp] = end
	}
	w.ends, w.checkedAt = now, time.Now()
	return nil
}

// describeLag describes what CaughtUp is still waiting for, for its error.
func (w *catchingUp) describeLag() string {
	parts := w.c.Partitions()
	for _, p := range parts {
		switch end := w.ends[p.TopicPartition].Offset; {
		case p.Position >= end:
		case p.isBlocked():
			return fmt.Sprintf("an open transaction blocks %s at offset %d of %d", p.TopicPartition, p.Position, end)
		default:
			return fmt.Sprintf("%s is at offset %d of %d", p.TopicPartition, p.Position, end)
		}
	}
	if len(parts) == 0 && len(w.ends) > 0 {
		return "it reads none of " + topics.Format(slices.SortedFunc(maps.Keys(w.ends), TopicPartition.Compare)) + " yet"
	}
	return "the last records are not done"
}
