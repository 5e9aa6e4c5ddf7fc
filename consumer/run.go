package consumer

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/ottla-kafka/ottla/client/seam"
	"github.com/ottla-kafka/ottla/consumer/machine"
	"github.com/ottla-kafka/ottla/producer"
)

// RunOptions holds the settings of Run. A RunOption changes them.
type RunOptions struct {
	// Concurrency is how many records are processed at the same time, over all partitions (16).
	Concurrency int
	// Buffer is how many records of one partition may wait or be processed (1000). Then Run fetches no more of it.
	Buffer int
	// Attempts is how often a record is tried in all, the first time included (10).
	Attempts int
	// RetryBackoff is the wait before the first retry (100 ms). It doubles with each attempt, up to RetryBackoffMax (10 s).
	// Meanwhile records with other keys go on.
	RetryBackoff, RetryBackoffMax time.Duration
	// DeadLetter is the topic for records that could not be processed. Without one, Run ends at such a record.
	DeadLetter string
	// Producer writes the dead letters. If it is nil, Run makes one on the consumer's client, which takes records of any size.
	Producer *producer.Producer
}

// RunOption changes RunOptions.
type RunOption func(*RunOptions)

// DefaultRunOptions returns the defaults.
func DefaultRunOptions() RunOptions {
	return RunOptions{Concurrency: 16, Buffer: 1000, Attempts: 10, RetryBackoff: 100 * time.Millisecond, RetryBackoffMax: 10 * time.Second}
}

// Concurrency sets how many records Run processes at the same time (16).
func Concurrency(n int) RunOption { return func(o *RunOptions) { o.Concurrency = n } }

// Buffer sets how many records of one partition may wait or be processed (1000).
func Buffer(records int) RunOption { return func(o *RunOptions) { o.Buffer = records } }

// Attempts sets how often Run tries a record in all, the first time included (10).
func Attempts(n int) RunOption { return func(o *RunOptions) { o.Attempts = n } }

// RetryBackoff sets how long Run waits before it tries a record again. The wait doubles with each attempt, up to
// RetryBackoffMax.
func RetryBackoff(d time.Duration) RunOption {
	return func(o *RunOptions) { o.RetryBackoff, o.RetryBackoffMax = d, max(d, o.RetryBackoffMax) }
}

// RetryBackoffMax limits the wait between two attempts.
func RetryBackoffMax(d time.Duration) RunOption {
	return func(o *RunOptions) { o.RetryBackoffMax = d }
}

// DeadLetter sets the topic for records that could not be processed. Headers say where each came from and why it failed.
// Without a dead-letter topic, Run ends at such a record.
func DeadLetter(topic string) RunOption { return func(o *RunOptions) { o.DeadLetter = topic } }

func (o *RunOptions) validate() error {
	switch {
	case o.Concurrency < 1:
		return fmt.Errorf("consumer: Run: Concurrency is %d, must be at least 1", o.Concurrency)
	case o.Buffer < 1:
		return fmt.Errorf("consumer: Run: Buffer is %d records, must be at least 1", o.Buffer)
	case o.Attempts < 1:
		return fmt.Errorf("consumer: Run: Attempts is %d, must be at least 1", o.Attempts)
	case o.RetryBackoff < 0 || o.RetryBackoffMax < o.RetryBackoff:
		return fmt.Errorf("consumer: Run: RetryBackoff is %s and RetryBackoffMax %s: the first must not be negative nor more than the second", o.RetryBackoff, o.RetryBackoffMax)
	}
	return nil
}

// RecordError says that a record could not be processed, and that no dead-letter topic has it. Run ends with it. The record is
// not committed.
type RecordError struct {
	Record   Record
	Attempts int
	Err      error // of the handler, or of writing the dead letter
}

// Error names the record, never its content.
func (e *RecordError) Error() string {
	return fmt.Sprintf("consumer: %s offset %d failed in %d attempts and no dead-letter topic took it; it is not committed: %v",
		e.Record.TopicPartition(), e.Record.Offset, e.Attempts, e.Err)
}

// Unwrap is what went wrong.
func (e *RecordError) Unwrap() error { return e.Err }

// permanent marks an error that another attempt does not cure.
type permanent struct{ error }

func (p permanent) Unwrap() error { return p.error }

// Permanent marks an error of a handler of Run that no retry can help. The record goes to the dead-letter topic at once.
func Permanent(err error) error {
	if err == nil {
		return nil
	}
	return permanent{err}
}

// Run calls handle for each record. Several calls run at the same time, but records with the same key are processed in order.
// Run needs a group.
//
// A record is done when handle returns nil. Run commits what is done every auto.commit.interval.ms, before it gives a partition
// up, and at the end. When handle returns an error, Run retries the record, up to Attempts. Then it writes the record to the
// dead-letter topic. Without one, Run ends with a *RecordError. Permanent marks errors that no retry can help.
//
// The ctx of handle ends with Run's, and when the partition is lost or must be given up. context.Cause says why: ErrRevoked,
// ErrLost, ErrFenced or ErrClosed. Results for partitions that this member no longer owns are ignored. After Run's ctx has
// ended, nil still marks a record as done.
//
// With ShareGroup, nil accepts the record and Permanent rejects it. Another error releases it after RetryBackoff, so that some member
// gets it again. The lock of the record is renewed while handle works, up to MaxPollInterval. If the lock is lost, the ctx of handle
// ends with ErrLost. The configs of the group replace Attempts and DeadLetter.
//
// Run returns when ctx ends, when the consumer is closed (ErrClosed), when a record or a partition fails for good, when the
// member is fenced (ErrFenced), or when a record takes longer than MaxPollInterval (*StallError). It waits for handlers and
// commits what is done. You may call Run again. If the group or the login has refused the member, that asks the cluster again. Only
// ErrFenced and ErrClosed are final, and a halted partition needs a Seek.
func (c *Consumer) Run(ctx context.Context, handle func(context.Context, Record) error, opts ...RunOption) (err error) {
	if err := c.ended(ctx); err != nil {
		return err
	}
	o := DefaultRunOptions()
	for _, f := range opts {
		if f != nil {
			f(&o)
		}
	}
	if err := o.validate(); err != nil {
		return err
	}
	if handle == nil {
		return errors.New("consumer: Run: the handler is nil")
	}
	handle = c.Wrap(handle)
	if c.queue != nil {
		return c.runShared(ctx, &o, handle)
	}
	own := o.DeadLetter != "" && o.Producer == nil && c.group != nil
	if own {
		if o.Producer, err = producer.New(c.cl); err != nil {
			return err
		}
		defer func() {
			ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeDrain)
			defer cancel()
			err = errors.Join(err, o.Producer.Shutdown(ctx)) // nothing is under way: each dead letter was waited for
		}()
	}
	return c.drive(ctx, &engine{run: &o, ownProducer: own, each: handle, buffer: o.Buffer})
}

// worker is one goroutine of Run, as the stall watch sees it.
type worker struct {
	id     string // of the goroutine
	claim  *claim
	record Record
	since  time.Time
	told   bool
}

// before reports whether w has been at its record for longer than another worker at its own.
func (w *worker) before(other *worker) bool {
	if c := w.since.Compare(other.since); c != 0 {
		return c < 0
	}
	if c := compare(w.claim.TopicPartition, other.claim.TopicPartition); c != 0 {
		return c < 0
	}
	return w.record.Offset < other.record.Offset
}

// spawn starts goroutines while there is work for them and there are not too many. It follows each change of turns. g.mu is held.
func (e *engine) spawn() {
	for e.running < e.run.Concurrency && len(e.turns) > e.fresh && !e.stopping {
		e.running++
		e.fresh++
		e.handlers.Go(e.process) // ends when nothing is left to start
	}
	e.g.c.driver.SetBusy(len(e.turns) > e.fresh && !e.stopping)
}

// process handles records until there is none that may be started.
func (e *engine) process() {
	w := &worker{id: goroutineID()}
	g := e.g
	g.mu.Lock()
	e.fresh--
	e.workers[w] = struct{}{}
	for {
		cl, job, ok := e.take()
		if !ok {
			break
		}
		w.claim, w.record, w.since, w.told = cl, job.Item, time.Now(), false
		ctx := cl.handling
		g.mu.Unlock()
		err := e.handle(ctx, w, cl, job)
		g.mu.Lock()
		w.claim = nil
		e.finished(cl, job.Seq, ctx, err)
	}
	e.leave(w)
	g.mu.Unlock() // not deferred: a handler that panics does so without the lock
}

// leave ends a worker. g.mu is held.
func (e *engine) leave(w *worker) {
	delete(e.workers, w)
	e.running--
}

// errNoReturn is the failure of a handler that has ended its goroutine.
var errNoReturn = errors.New("the handler ended its goroutine without returning (runtime.Goexit, as FailNow of a test does)")

// handle calls the handler for one record. If that does not return, its goroutine ends here, and the record has failed for good;
// a panic goes on to end the process. No lock is held.
func (e *engine) handle(ctx context.Context, w *worker, cl *claim, job machine.Job[Record]) (err error) {
	returned := false
	defer func() {
		if returned {
			return
		}
		e.g.mu.Lock()
		defer e.g.mu.Unlock()
		e.finished(cl, job.Seq, ctx, &RecordError{job.Item, cl.attempts[job.Seq] + 1, errNoReturn})
		e.leave(w)
		e.spawn() // for what it would have done next
	}()
	err = e.each(ctx, job.Item)
	if err != nil && ctx.Err() == nil {
		err = e.bury(ctx, cl, job, err)
	}
	returned = true
	return err
}

// take starts the next record, partitions taking turns. g.mu is held.
func (e *engine) take() (*claim, machine.Job[Record], bool) {
	for len(e.turns) > 0 && !e.stopping {
		cl := e.turns[0]
		e.turns = e.turns[1:]
		cl.queued = false
		if cl.work == nil || !cl.alive() {
			continue
		}
		job, ok := cl.work.Take()
		if !ok {
			continue
		}
		if cl.work.Ready() {
			cl.queued = true
			e.turns = append(e.turns, cl)
		}
		e.spawn()
		return cl, job, true
	}
	e.spawn()
	return nil, machine.Job[Record]{}, false
}

// errAgain says that a record is to be tried once more.
var errAgain = errors.New("try again")

// bury decides about a record that failed: errAgain, nil if the dead letters have it, or what ends Run. No lock is held.
func (e *engine) bury(ctx context.Context, cl *claim, job machine.Job[Record], err error) error {
	e.g.mu.Lock()
	attempts := cl.attempts[job.Seq] + 1
	if e.g.engine == e { // else Run has left this handler behind
		cl.attempts[job.Seq] = attempts
	}
	e.g.mu.Unlock()
	var p permanent
	if final := errors.As(err, &p); !final && attempts < e.run.Attempts {
		seam.MeterOf(e.g.c.cl).RecordRetries.Add(1)
		e.g.note(machine.NoticeFailed, cl.TopicPartition, fmt.Sprintf("offset %d failed in attempt %d of %d", job.Item.Offset, attempts, e.run.Attempts), err)
		return errAgain
	} else if final {
		err = p.error
	}
	if e.run.DeadLetter == "" {
		return &RecordError{job.Item, attempts, err}
	}
	if lost := e.deadLetter(ctx, &job.Item, attempts, err); lost != nil {
		return &RecordError{job.Item, attempts, fmt.Errorf("%w; writing it to %s: %w", err, e.run.DeadLetter, lost)}
	}
	seam.MeterOf(e.g.c.cl).DeadLetters.Add(1)
	e.g.note(machine.NoticeDeadLetter, cl.TopicPartition, fmt.Sprintf("offset %d failed in %d attempts and is in topic %s", job.Item.Offset, attempts, e.run.DeadLetter), err)
	return nil
}

// finished takes the outcome of a record. g.mu is held.
func (e *engine) finished(cl *claim, seq uint64, ctx context.Context, err error) {
	e.g.asked.Add(1)
	if e.g.engine != e || cl.work == nil || !cl.alive() || cl.final != nil {
		return // lost, or given up without waiting any longer: the next owner does it again
	}
	switch {
	case err == nil:
		delete(cl.attempts, seq)
		cl.work.Finish(seq)
		cl.weigh()
		e.turn(cl)
	case err == errAgain && !e.stopping:
		cl.work.Fail(seq)
		e.later(cl, seq, e.run.backoff(cl.attempts[seq]))
	default:
		cl.work.Fail(seq)
		if ctx.Err() == nil && err != errAgain {
			e.fail(err)
		}
	}
	if e.g.draining.Load() > 0 || e.stopping {
		e.g.poke()
	}
	if e.g.c.cfg.UntilEnd {
		e.g.c.driver.Look()
	}
}

// later lets a record be tried again after a while; its goroutine does something else meanwhile. g.mu is held.
func (e *engine) later(cl *claim, seq uint64, wait time.Duration) {
	var t *time.Timer
	t = time.AfterFunc(wait, func() {
		e.g.mu.Lock()
		defer e.g.mu.Unlock()
		delete(e.timers, t)
		if cl.work != nil && cl.alive() && !e.stopping {
			cl.work.Again(seq)
			e.turn(cl)
		}
	})
	e.timers[t] = struct{}{}
}

// backoff is how long is waited after so many attempts, with a fifth of chance so that failures do not march in step.
func (o *RunOptions) backoff(attempts int) time.Duration {
	d := o.RetryBackoff
	for i := 1; i < attempts && d < o.RetryBackoffMax; i++ {
		d *= 2
	}
	d = min(d, o.RetryBackoffMax)
	return d - time.Duration(rand.Int64N(int64(d)/5+1))
}
