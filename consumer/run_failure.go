package consumer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/internal/letter"
	"github.com/ottla-kafka/ottla/consumer/internal/retry"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/producer"
)

// This file decides what happens to records whose handler has failed. No lock is held here: the worker owns its
// records.

// outcome says what to do with the unfinished records of one handler call.
type outcome struct {
	conclusive bool          // the result shows whether the other system is up
	wait       time.Duration // backoff before the next call
	down       error         // set if the handler reported Unavailable
	delay      time.Duration // the delay of RetryAfter
	end        error         // if set, Run ends with this error
	took       time.Duration // how long the handler ran
}

// errUntried marks records in a BatchErrors that the application's handler did not get. They are rescheduled at once.
var errUntried = errors.New("not tried")

// handleFailure decides what happens to the records of a handler call that returned err.
func (e *engine) handleFailure(ctx context.Context, call []job, err error, o *outcome) {
	o.conclusive = true
	var each []retry.Failure
	if e.batch != nil {
		var wrong error
		each, wrong = retry.Split[BatchErrors](err, len(call))
		if wrong != nil {
			o.end = fmt.Errorf("consumer: RunBatches: %w", wrong)
			return
		}
	}
	if each != nil {
		e.routeRecords(ctx, call, each, true, o)
		return
	}
	f := retry.Classify(err)
	blamesRecord := !f.Down && f.Delay == 0
	if len(call) > 1 && blamesRecord &&
		slices.ContainsFunc(call, func(j job) bool { return !e.retriesInPlace(&j, f) }) {
		call[(len(call)-1)/2].splitAfter = true // split the batch: one bad record must not send the others to the DLQ
		return
	}
	e.routeRecords(ctx, call, slices.Repeat([]retry.Failure{f}, len(call)), false, o)
}

// retriesInPlace reports whether a failed record is retried in memory, instead of going to a retry or dead-letter topic.
func (e *engine) retriesInPlace(j *job, f retry.Failure) bool {
	distant := f.Delay > e.run.RetryBackoffMax && e.run.retryTopics != nil
	return !f.Permanent && !e.delayed && !distant && j.attempts+1 < e.run.Attempts
}

// claimKey is a record key within one partition.
type claimKey struct {
	cl  *runTracker
	key string
}

// routeRecords routes each record of a call: done, another attempt, a retry topic, the dead-letter topic, or the end of Run.
// named is true if the handler returned BatchErrors, with a result for each record.
func (e *engine) routeRecords(ctx context.Context, call []job, each []retry.Failure, named bool, o *outcome) {
	var leaving []*job
	var letters []producer.Record
	var retried []*job
	open := map[claimKey]bool{} // keys with a record that will be retried in memory
	for i, f := range each {
		j := &call[i]
		key := claimKey{j.cl, string(j.rec.Key)}
		switch {
		case f.Err == errUntried:
			o.conclusive = false
			continue
		case open[key] && (named || !e.retriesInPlace(j, f)): // to keep the key's order, it runs again after the failed record
		case f.Err == nil:
			j.done = true
			continue
		case f.Down:
			o.down, o.delay = cmp.Or(o.down, f.Err), max(o.delay, f.Delay)
		case e.retriesInPlace(j, f):
			j.attempts, j.err = j.attempts+1, f.Err
			o.wait, o.delay = max(o.wait, cmp.Or(f.Delay, e.run.backoff(j.attempts))), max(o.delay, f.Delay)
			retried = append(retried, j)
		default:
			j.attempts, j.err = j.attempts+1, f.Err
			if l, ok := e.letterFor(j, f); ok {
				leaving, letters = append(leaving, j), append(letters, l)
				continue
			}
			o.end = cmp.Or[error](o.end, &RecordError{j.rec, j.attempts, f.Err})
		}
		if j.rec.Key != nil {
			open[key] = true
		}
	}
	if len(retried) > 0 {
		e.noteFailed(retried[0], len(retried), fmt.Sprintf("of %d", e.run.Attempts))
	}
	e.writeLetters(ctx, leaving, letters, o)
	for i, j := range leaving {
		switch topic := letters[i].Topic; {
		case !j.done:
		case topic == e.run.DeadLetter:
			seam.MeterOf(e.g.c.cl).DeadLetters.Add(1)
			e.owner.note(machine.NoticeDeadLetter, j.rec.TopicPartition(), fmt.Sprintf("offset %d failed in %d attempts and is in topic %s", j.rec.Offset, j.attempts, topic), j.err)
		default:
			e.noteFailed(j, 1, "and waits in topic "+topic)
		}
	}
}

// noteFailed reports n records that will be retried, of which j is the first.
func (e *engine) noteFailed(j *job, n int, more string) {
	seam.MeterOf(e.g.c.cl).RecordRetries.Add(int64(n))
	text := fmt.Sprintf("offset %d failed in attempt %d %s", j.rec.Offset, j.attempts, more)
	if n > 1 {
		text += fmt.Sprintf(", with %d more records", n-1)
	}
	e.owner.note(machine.NoticeFailed, j.rec.TopicPartition(), text, j.err)
}

// letterFor builds the record for the next retry topic, or else for the dead-letter topic. ok is false if there is
// neither.
func (e *engine) letterFor(j *job, f retry.Failure) (l producer.Record, ok bool) {
	if topics := e.run.retries(); !f.Permanent && j.stage < len(topics) {
		t := topics[j.stage]
		return e.retryLetter(j, t.name, j.stage+1, time.Now().Add(cmp.Or(f.Delay, t.delay))), true
	}
	return letter.Dead(forLetter(&j.rec), e.run.DeadLetter, e.owner.cfg.Group.ID, j.attempts, j.err), e.run.DeadLetter != ""
}

// writeLetters produces the retry records or dead letters of jobs, and marks the acknowledged ones as done. A failed write ends
// Run.
func (e *engine) writeLetters(ctx context.Context, jobs []*job, letters []producer.Record, o *outcome) {
	for i, lost := range e.letters.Write(ctx, letters) {
		j := jobs[i]
		j.done = lost == nil
		if !j.done && ctx.Err() == nil {
			o.end = cmp.Or[error](o.end, &RecordError{j.rec, j.attempts, fmt.Errorf("%w; writing it to %s: %w", j.err, letters[i].Topic, lost)})
		}
	}
}
