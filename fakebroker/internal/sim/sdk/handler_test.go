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
	if err := r.work(ctx, s); err != nil {
		return err
	}
	var err error
	if submit != nil {
		err = submit(producer.Record{Topic: outputTopic, Key: rec.Key, Value: []byte(r.sub.outputOf(in))})
	} else if s.Sends {
		err = r.p.sendOne(ctx, -1)
	}
	if err == nil {
		r.handled(in, submit != nil)
	}
	return err
}

// finish is the body of a loop. A loop cannot give a record back, so the record is done whatever happens.
func (r *reader) finish(ctx context.Context, s step, rec consumer.Record) error {
	in, leave := r.enter(s, rec)
	defer leave()
	if in == nil {
		return errPoison
	}
	err := r.work(ctx, s)
	if s.Sends && err == nil {
		_ = r.p.sendOne(ctx, -1) // checkSends looks at the result
	}
	if r.handled(in, false); errors.Is(err, errQuit) {
		return err
	}
	return nil
}

// runHandler adds what only Run has: permanent errors and dead letters.
func (r *reader) runHandler(ctx context.Context, s step, rec consumer.Record) error {
	w := r.w
	if r.checkDue(ctx, rec); r.isPoison(rec) && w.DeadLetter && !w.shares() {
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
			w.startsAt(r.sub, in.life, in.partition, in.offset)
		}
	})
	return in, func() { w.locked(func() { r.handlers, r.active = r.handlers-1, time.Now() }) }
}

// work simulates a handler's duration, and fails if a step has requested that.
func (r *reader) work(ctx context.Context, s step) (err error) {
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
		case r.failures > 0:
			r.failures, err = r.failures-1, consumer.RetryAfter(errFlaky, r.retryAfter)
			r.w.result.reached["fail"]++
		}
		d = max(s.For, time.Until(r.hangUntil))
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
