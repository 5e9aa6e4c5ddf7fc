package consumer

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/client/seam/wait"
	"github.com/ottla-kafka/ottla/consumer/internal/pump"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
	"github.com/ottla-kafka/ottla/consumer/internal/share"
	"github.com/ottla-kafka/ottla/consumer/machine"
)

// The errors of Run for options that do not apply to a share group.
var (
	errNoDeadLetter = errors.New("consumer: Run: the broker writes the dead letters of a share group: set errors.deadletterqueue.topic.name of the group in place of DeadLetter")
	errNoAttempts   = errors.New("consumer: Run: the broker counts the attempts in a share group: set share.delivery.count.limit of the group in place of Attempts")
	errNoRetries    = errors.New("consumer: Run: a share group needs no RetryTopic: a record that waits holds no other back; use RetryBackoff or RetryAfter")
)

func (from shared) run(ctx context.Context, o *RunOptions, handle Handler) error {
	switch {
	case o.DeadLetter != "":
		return errNoDeadLetter
	case o.retryTopics != nil:
		return errNoRetries
	case o.Attempts != DefaultRunOptions().Attempts:
		return errNoAttempts
	}
	inner, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	s := &sharedRun{shared: from, handle: handle}
	s.policy = o.policy()
	s.policy.Attempts = math.MaxInt // the broker counts, and a rejection is its dead letter
	s.policy.DeadLetter, s.policy.Released = true, true
	defer s.c.retrier.Attach(s.c.cl, "")()
	var workers sync.WaitGroup
	for range o.Concurrency {
		workers.Go(func() { // ends with inner
			err := fmt.Errorf("consumer: Run: %w", pump.ErrNoReturn)
			defer func() { stop(err) }()
			r := &share.Reader{AutoAck: true, Most: o.Buffer, Parent: ctx}
			err = s.read(inner, r, func(l *share.Acquisition, rec *Record) (machine.AnswerKind, bool) {
				return s.process(r, rec, share.Count(l)), true
			})
		})
	}
	workers.Wait()
	return context.Cause(inner)
}

// sharedRun is what the workers of one Run in a share group have in common.
type sharedRun struct {
	shared
	handle Handler
	policy retry.Policy
}

// process calls the handler for a delivery, and returns the acknowledgement. In an outage it keeps the record, because a
// release would raise the delivery count. It also backs off before a release, so that the count rises slowly.
func (s *sharedRun) process(by *share.Reader, r *Record, delivery int) machine.AnswerKind {
	ctx := withAttempt(by.Context(), delivery)
	call := func() retry.Decision {
		began := time.Now()
		err := s.handle(ctx, *r)
		countCalls(s.c.meterOf(r.Topic), 1, time.Since(began))
		switch {
		case err == nil:
			s.c.retrier.Succeeded()
			return retry.Decision{}
		case ctx.Err() != nil && !IsPermanent(err): // the record is not to blame
			return retry.Decision{Action: retry.Again, Err: err}
		default:
			rec := retry.Record{Attempts: delivery - 1, AtFault: delivery > 1}
			return s.c.retrier.Decide(&s.policy, retry.Classify(err), nil, rec)[0]
		}
	}
	d := call()
	if d.Action == retry.Done {
		return machine.Accept
	}
	waiting, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() { // ends with this call
		defer cancel()
		s.member.AwaitClosing(waiting)
	}()
	d = s.c.retrier.WaitOut(waiting, d, call, r.TopicPartition())
	switch d.Action {
	case retry.Done:
		return machine.Accept
	case retry.ToDeadLetter:
		s.report(r, d, "rejected")
		return machine.Reject
	case retry.RetryAt:
		s.report(r, d, "released; the group gives it up at share.delivery.count.limit")
		seam.MeterOf(s.c.cl).RecordRetries.Add(1)
		s.c.meterOf(r.Topic).RecordRetries.Add(1)
		_ = wait.Sleep(waiting, d.Wait)
	}
	return machine.Release
}

func (s *sharedRun) report(r *Record, d retry.Decision, fate string) {
	text := fmt.Sprintf("offset %d failed in delivery %d and is %s", r.Offset, d.Attempts, fate)
	s.c.note(machine.NoticeFailed, r.TopicPartition(), text, d.Err)
	seam.Warn(s.c.cl, 1, "kafka consumer: a handler has failed in a share group", "group", s.c.cfg.ShareGroup,
		"topic", r.Topic, "partition", r.Partition, "text", text, "error", d.Err)
}
