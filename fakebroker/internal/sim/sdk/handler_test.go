//go:build explore

package sdk

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// handle is the handler of every way to read. A pipeline passes submit, and its record counts once the output is
// committed.
func (r *reader) handle(ctx context.Context, s step, rec consumer.Record, submit func(producer.Record) error) error {
	in, leave := r.enter(s, rec)
	defer leave()
	if in == nil {
		return errPoison
	}
	if err := r.work(ctx, s, in); err != nil {
		return err
	}
	r.mayPanic(s)
	var err error
	if submit != nil {
		err = submit(producer.Record{Topic: outputTopic, Key: rec.Key, Value: []byte(r.sub.outputOf(in))})
	} else if s.Sends {
		err = r.p.sendOne(ctx, -1)
	}
	if err != nil {
		return err
	}
	r.handled(in, submit != nil)
	return r.commitAfter(ctx, s, rec)
}

// finish is the body of a loop. A loop cannot give a record back, so the record is done whatever happens.
func (r *reader) finish(ctx context.Context, s step, rec consumer.Record) error {
	in, leave := r.enter(s, rec)
	defer leave()
	if in == nil {
		return errPoison
	}
	err := r.work(ctx, s, in)
	if s.Sends && err == nil {
		_ = r.p.sendOne(ctx, -1) // checkSends looks at the result
	}
	r.handled(in, false)
	_ = r.commitAfter(ctx, s, rec) // a later commit includes the record
	if errors.Is(err, errQuit) {
		return err
	}
	return nil
}

// runOne is the handler of Run.
func (r *reader) runOne(ctx context.Context, s step, rec consumer.Record) error {
	r.w.countRunCall()
	return r.call(ctx, s, []consumer.Record{rec}, func() error { return r.runHandler(ctx, s, rec) })
}

// runBatch is the handler of RunBatches.
func (r *reader) runBatch(ctx context.Context, s step, batch []consumer.Record) error {
	if len(batch) == 0 || len(batch) > max(1, r.w.Batch) {
		r.w.fail("bounds: the size of a batch", "", "%d records, with BatchRecords %d", len(batch), r.w.Batch)
	}
	return r.call(ctx, s, batch, func() error {
		return r.eachOf(batch, func(rec consumer.Record) error { return r.runHandler(ctx, s, rec) })
	})
}

// eachOf writes one record after the other. So some are written when it fails, as in a system without transactions.
func (r *reader) eachOf(batch []consumer.Record, handle func(consumer.Record) error) error {
	failed, open := consumer.BatchErrors{}, map[string]error{}
	for i, rec := range batch {
		key := rec.TopicPartition().String() + string(rec.Key)
		err := open[key] // behind a failed record with its key, a record would be out of order
		if err == nil {
			err = handle(rec)
		}
		if err != nil && (!r.w.Named || consumer.IsUnavailable(err)) {
			return err
		}
		failed[i] = err
		if !errors.Is(err, errPoison) {
			open[key] = err
		}
	}
	return failed
}

// runHandler adds what only Run has: permanent errors and dead letters.
func (r *reader) runHandler(ctx context.Context, s step, rec consumer.Record) error {
	w := r.w
	if r.isPoison(rec) && w.writesLetters(s) {
		return consumer.Permanent(errPoison)
	}
	err := r.handle(ctx, s, rec, nil)
	if errors.Is(err, errQuit) && !w.shares() {
		return consumer.Permanent(err)
	}
	if errors.Is(err, errQuit) { // no error of a handler ends Run in a share group
		w.locked(func() { r.quit = false })
	}
	return err
}

func (r *reader) isPoison(rec consumer.Record) bool {
	r.w.mu.Lock()
	defer r.w.mu.Unlock()
	in := r.w.identify(rec)
	return in != nil && in.poison
}

// enter notes that a handler has begun, and checks that the program may get this record.
func (r *reader) enter(s step, rec consumer.Record) (in *input, leave func()) {
	w := r.w
	w.reach("read", s.How)
	w.locked(func() {
		r.handlers++
		if in = w.identify(rec); in != nil {
			r.checkReplaced(in)
			delete(r.sub.sentBack, in.id)
			if r.sought[in.partition] == in {
				delete(r.sought, in.partition)
			}
			w.startsAt(r.sub, in.life, in.partition, in.offset)
		}
	})
	return in, func() { w.locked(func() { r.handlers, r.active = r.handlers-1, time.Now() }) }
}

// work simulates a handler's duration, and fails if a step has requested that.
func (r *reader) work(ctx context.Context, s step, in *input) (err error) {
	var d time.Duration
	r.w.locked(func() {
		switch {
		case r.w.calm:
			return
		case r.quit:
			err = errQuit
			r.w.result.reached["stop fail"]++
		case time.Now().Before(r.downUntil):
			err = r.foundDown(s)
		case time.Now().Before(r.brokenUntil):
			err = errBroken
		case r.failures > 0:
			r.failures, err = r.failures-1, consumer.RetryAfter(flaky{r.retryAfter}, r.retryAfter)
			r.w.result.reached["fail"]++
		}
		d = s.For
		if !r.hangsOneKey || (in.partition == 0 && in.id%keys == 0) {
			d = max(d, time.Until(r.hangUntil))
		}
		if end := time.Now().Add(d); d > 20*ms && end.After(r.slowUntil) {
			r.slowUntil = end
		}
	})
	if !wait(ctx, d) {
		return context.Cause(ctx)
	}
	return err
}

func (r *reader) handled(in *input, piped bool) {
	if r.w.plants("a record is dropped") && in.offset == 2 {
		return
	}
	r.w.locked(func() {
		r.p.done, r.lastErr = r.p.done+1, nil
		r.failing = false
		r.lettersInARow, r.successes = 0, r.successes+1
		r.sub.note(in, piped, r.w.output.writtenLife())
		if *requests {
			r.w.logLocked("%s: handled %v of life %d", clientID(r.p.who), in, in.life)
		}
	})
}

// checkPipeEnd checks that a pipeline does not give up on an error that the consumer still retries.
func (r *reader) checkPipeEnd(s step, err error) error {
	if err != nil && strings.Contains(err.Error(), "still retrying") {
		r.w.fail("progress: a pipeline ends on an error that is still retried", s.How, "%v", err)
	}
	return err
}
