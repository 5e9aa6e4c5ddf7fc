package consumer

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// What Run says to options that the configs of a share group replace.
var (
	errNoDeadLetter = errors.New("consumer: Run: the broker writes the dead letters of a share group: set errors.deadletterqueue.topic.name of the group in place of DeadLetter")
	errNoAttempts   = errors.New("consumer: Run: the broker counts the attempts in a share group: set share.delivery.count.limit of the group in place of Attempts")
)

// runShared is Run for a share group.
func (c *Consumer) runShared(ctx context.Context, o *RunOptions, handle func(context.Context, Record) error) error {
	switch {
	case o.DeadLetter != "":
		return errNoDeadLetter
	case o.Attempts != DefaultRunOptions().Attempts:
		return errNoAttempts
	}
	inner, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var workers sync.WaitGroup
	for range o.Concurrency {
		workers.Go(func() { // ends with inner
			err := fmt.Errorf("consumer: Run: %w", errNoReturn)
			defer func() { stop(err) }()
			r := &shareReader{answers: true, most: o.Buffer, parent: ctx}
			err = c.queue.read(inner, r, func(l *loan, rec *Record) (machine.AnswerKind, bool) {
				if err := handle(r.ctx, *rec); err != nil {
					return c.queue.failed(r.ctx, o, l, err), true
				}
				return machine.Accept, true
			})
		})
	}
	workers.Wait()
	return context.Cause(inner)
}

// failed decides about a record whose handler has returned an error. It waits before a release: without that, a short outage of a
// database would use up all deliveries of all records.
func (q *queue) failed(ctx context.Context, o *RunOptions, l *loan, err error) machine.AnswerKind {
	kind, fate := machine.Release, "released; the group gives it up at share.delivery.count.limit"
	if errors.As(err, new(permanent)) {
		kind, fate = machine.Reject, "rejected"
	} else if ctx.Err() != nil {
		return kind
	}
	text := fmt.Sprintf("offset %d failed in delivery %d and is %s", l.Offset, l.Item.count, fate)
	q.c.note(machine.NoticeFailed, l.Item.part.TopicPartition, text, err)
	q.mu.Lock()
	warn := time.Since(q.warned) >= deadLetterLines
	if warn {
		q.warned = time.Now()
	}
	q.mu.Unlock()
	if warn {
		q.c.cl.Logger().Warn("kafka consumer: "+text, "topic", l.Item.part.Topic, "partition", l.Item.part.Partition, "group", q.group, "error", err)
	}
	if kind == machine.Release {
		seam.MeterOf(q.c.cl).RecordRetries.Add(1)
		ctx, cancel := context.WithTimeout(ctx, o.backoff(int(l.Item.count)))
		defer cancel()
		q.mu.Lock()
		defer q.mu.Unlock()
		for !q.closing && q.wait(ctx) == nil {
		}
	}
	return kind
}
