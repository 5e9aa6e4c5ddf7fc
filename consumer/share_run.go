package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// The errors of Run for options that do not apply to a share group.
var (
	errNoDeadLetter = errors.New("consumer: Run: the broker writes the dead letters of a share group: set errors.deadletterqueue.topic.name of the group in place of DeadLetter")
	errNoAttempts   = errors.New("consumer: Run: the broker counts the attempts in a share group: set share.delivery.count.limit of the group in place of Attempts")
	errNoRetries    = errors.New("consumer: Run: a share group needs no RetryTopic: a record that waits holds no other back; use RetryBackoff or RetryAfter")
)

// runShared implements Run for a share group.
func (c *Consumer) runShared(ctx context.Context, o *RunOptions, handle func(context.Context, Record) error) error {
	switch {
	case o.DeadLetter != "":
		return errNoDeadLetter
	case o.retryTopics != nil:
		return errNoRetries
	case o.Attempts != DefaultRunOptions().Attempts:
		return errNoAttempts
	}
	c.queue.runs.Add(1)
	defer c.queue.runs.Add(-1)
	inner, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	var workers sync.WaitGroup
	var outage sharedOutage
	for range o.Concurrency {
		workers.Go(func() { // ends with inner
			err := fmt.Errorf("consumer: Run: %w", errNoReturn)
			defer func() { stop(err) }()
			r := &shareReader{autoAck: true, most: o.Buffer, parent: ctx}
			err = c.queue.read(inner, r, func(l *acquisition, rec *Record) (machine.AnswerKind, bool) {
				ctx := withAttempt(r.ctx, int(l.Item.count))
				err := handle(ctx, *rec)
				if err == nil {
					return machine.Accept, true
				}
				f := c.queue.waitOutOutage(ctx, &outage, rec.TopicPartition(), retry.Classify(err), func() error { return handle(ctx, *rec) })
				if f.Err != nil {
					return c.queue.failed(ctx, o, l, f), true
				}
				return machine.Accept, true
			})
		})
	}
	workers.Wait()
	return context.Cause(inner)
}

// failed chooses the acknowledgement for a record whose handler returned an error. It backs off before a release.
// Otherwise a short outage of a database would drive all records to the delivery limit.
func (q *queue) failed(ctx context.Context, o *RunOptions, l *acquisition, f retry.Failure) machine.AnswerKind {
	err := f.Err
	kind, fate := machine.Release, "released; the group gives it up at share.delivery.count.limit"
	if f.Permanent {
		kind, fate = machine.Reject, "rejected"
	} else if ctx.Err() != nil || f.Down {
		return kind
	}
	text := fmt.Sprintf("offset %d failed in delivery %d and is %s", l.Offset, l.Item.count, fate)
	q.c.note(machine.NoticeFailed, l.Item.part.TopicPartition, text, err)
	q.mu.Lock()
	warn := q.warning.Due(time.Now(), deadLetterWarnEvery)
	q.mu.Unlock()
	if warn {
		q.c.cl.Logger().Warn("kafka consumer: "+text, "topic", l.Item.part.Topic, "partition", l.Item.part.Partition, "group", q.group, "error", err)
	}
	if kind == machine.Release {
		seam.MeterOf(q.c.cl).RecordRetries.Add(1)
		q.mu.Lock()
		defer q.mu.Unlock()
		q.sleep(ctx, cmp.Or(f.Delay, o.backoff(int(l.Item.count))))
	}
	return kind
}

// sleep waits for d, or until ctx ends or the consumer closes. q.mu is held.
func (q *queue) sleep(ctx context.Context, d time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, d)
	defer cancel()
	for !q.closing && q.changed.Wait(ctx, &q.mu) == nil {
	}
}

// sharedOutage is the outage state that the workers of one Run share. queue.mu protects it.
type sharedOutage struct {
	retry.Outage
	probing bool // one worker probes; the others wait
}

// waitOutOutage keeps a record and retries call until the outage ends, because a release would raise the delivery count. It
// returns the first result that is not an outage. If the lock is lost or the consumer closes first, it returns the last
// result.
func (q *queue) waitOutOutage(ctx context.Context, o *sharedOutage, tp TopicPartition, f retry.Failure, call func() error) retry.Failure {
	for probe := false; f.Down; {
		q.mu.Lock()
		if now := time.Now(); o.Failed(now, probe, f.Delay) {
			q.c.noteOutage(tp, o.Age(now), f.Err)
		}
		for o.probing && !probe && !q.closing && q.changed.Wait(ctx, &q.mu) == nil {
		}
		if o.On() && (probe || !o.probing) {
			o.probing, probe = true, true
			q.sleep(ctx, time.Until(o.Next()))
		}
		over := q.closing || ctx.Err() != nil
		q.mu.Unlock()
		if !over {
			f = retry.Classify(call())
		}
		if probe && (over || !f.Down) {
			q.mu.Lock()
			o.probing = false
			if f.Err == nil || (!f.Down && ctx.Err() == nil) {
				q.c.noteOutageEnded(tp, o.Age(time.Now()))
				o.Outage = retry.Outage{}
			}
			q.changed.Notify()
			q.mu.Unlock()
		}
		if over {
			break
		}
	}
	return f
}
