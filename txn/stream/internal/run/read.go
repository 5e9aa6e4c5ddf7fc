package run

import (
	"context"
	"errors"
	"iter"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/internal/hooks"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// pollRecords is how many records are taken from a consumer at once. They keep their fetch responses in memory.
const pollRecords = 2000

// input is a partition that a worker's consumer reads.
type input struct {
	*machine.Input
	paused bool
}

// byPartition yields the runs of records that are of one partition.
func byPartition(records []consumer.Record) iter.Seq2[client.TopicPartition, []consumer.Record] {
	return func(yield func(client.TopicPartition, []consumer.Record) bool) {
		for len(records) > 0 {
			first, n := &records[0], 1
			for n < len(records) && records[n].Partition == first.Partition && records[n].Topic == first.Topic {
				n++
			}
			if !yield(first.TopicPartition(), records[:n]) {
				return
			}
			records = records[n:]
		}
	}
}

// readError returns an error of Poll if no retry can help. The consumer reports any other as a wait.
func readError(c *consumer.Consumer, err error) error {
	op, ok := errors.AsType[*client.OpError](err)
	retriable := ok && (op.Topic != "" || client.Retriable(err))
	if !retriable || hooks.IsPermanent(err) {
		return err
	}
	for _, p := range c.Partitions() {
		if p.Halted != nil && p.Topic == op.Topic && p.Partition == op.Partition {
			return err
		}
	}
	return nil
}

// poll waits for records until a time, and queues them.
func (w *worker) poll(until int64) {
	for tp, in := range w.inputs {
		if to, moved := in.Seek(); moved {
			w.fail(w.consumer.Seek(tp, consumer.AtPosition(to)))
		}
		if full := in.Full(); full != in.paused {
			in.paused = full
			w.fail(setPaused(w.consumer, tp, full))
		}
	}

	records, err := pollFor(w.ctx, w.consumer, &w.inbox, time.Duration(max(until-clock(), 1))*time.Millisecond)
	w.fail(readError(w.consumer, err))
	// After these errors, the worker processes none of the records, and commits its earlier work.
	w.fail(w.checkPlacement(records))
	w.fail(w.checkFirstKeys(records))
	now := clock()
	for tp, run := range byPartition(records) {
		w.inputs[tp].Add(run, now)
	}

	for _, p := range w.consumer.Partitions() {
		if in := w.inputs[p.TopicPartition]; in != nil && p.Halted == nil {
			in.Received(p.Position)
			in.EndsAt(p.End, now)
			in.Confirm(p.HighWatermark, p.HighWatermarkAt.UnixMilli())
		}
	}
}

// confirmEvery is the least time between two requests for high watermarks, in milliseconds.
const confirmEvery = 10

// confirm requests high watermarks, which is quicker than waiting for a fetch that finds nothing. It returns when to
// call it again. While the request hangs, fetches confirm the other partitions.
func (w *worker) confirm(partitions []client.TopicPartition, now int64) (again int64) {
	switch {
	case len(partitions) == 0 || w.confirming:
		return now + idleWait
	case now < w.confirmAfter && w.confirmAfter-now <= idleWait:
		return w.confirmAfter
	}

	w.confirming = true
	w.helpers.Go(func() { // ends with life at the latest
		ends, err := w.consumer.HighWatermarks(w.life, partitions...)
		w.inbox.Post(func() {
			w.confirming, w.confirmAfter = false, now+confirmEvery
			if err != nil { // fetches report what is wrong
				w.confirmAfter = now + idleWait
			}
			for tp, end := range ends {
				if in := w.inputs[tp]; in != nil {
					in.Confirm(end, now)
				}
			}
		})
	})
	return now + idleWait
}

// pollFor polls until a limit, or until a call is posted to the inbox. Neither is an error.
func pollFor(ctx context.Context, c *consumer.Consumer, inbox *wait.Inbox,
	limit time.Duration) ([]consumer.Record, error) {
	ctx, endWait := inbox.Waiting(ctx)
	defer endWait()
	ctx, stopTimer := context.WithTimeout(ctx, limit)
	defer stopTimer()

	records, err := c.Poll(ctx, pollRecords)
	if ctx.Err() != nil {
		return records, nil
	}
	return records, err
}
