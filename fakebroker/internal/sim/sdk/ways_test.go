//go:build explore

package sdk

import (
	"context"
	"errors"
	"io"
	"iter"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/journal"
)

// ways are the ways to read. Run has more weight, because it has the most state.
var ways = []string{"Records", "Batches", "Poll", "Run", "Run", "Run", "Serve", "Deliveries", "Pipe",
	"PipeBatches", "journal.Pipe"}

func (s setup) reads(way string) bool {
	switch way {
	case "Records":
		return true
	case "Batches", "Poll":
		return !s.shares()
	case "Deliveries":
		return s.shares()
	case "Run", "Pool", "PollDeliveries":
		return s.hasGroup()
	case "Serve", "RunBatches":
		return s.commits()
	case "journal.Pipe":
		return s.commits() && !s.UntilEnd && s.transacts()
	}
	return s.commits() && !s.UntilEnd && s.pipes()
}

var (
	errQuit   = errors.New("the handler ends the reading")
	errPoison = errors.New("the handler cannot process this record")
)

// flaky is the error of a handler that fails this time.
type flaky struct{ retryAfter time.Duration }

func (flaky) Error() string { return "the handler fails this time" }

// readOnce makes one call that reads.
func (r *reader) readOnce(ctx context.Context, s step) error {
	r.w.locked(func() { r.downCalls, r.began = 0, time.Now() })
	if r.w.Typed && slices.Contains(typedWays, s.How) {
		return r.readTyped(ctx, s)
	}
	switch s.How {
	case "Records":
		return loopThatPanics(ctx, r, s, r.c.Records(ctx), func(rec consumer.Record) error {
			return r.finish(ctx, s, rec)
		})
	case "Batches":
		return loopThatPanics(ctx, r, s, r.c.Batches(ctx), func(b consumer.Batch) (err error) {
			for rec := range b.Records() {
				err = errors.Join(err, r.finish(ctx, s, rec))
			}
			return err
		})
	case "Poll":
		return loopThatPanics(ctx, r, s, r.polls(ctx), func(list []consumer.Record) (err error) {
			for _, rec := range list {
				err = errors.Join(err, r.finish(ctx, s, rec))
			}
			r.restAfterPoll(ctx, s)
			return err
		})
	case "Deliveries":
		return loopThatPanics(ctx, r, s, r.c.Deliveries(ctx), func(d consumer.Delivery) error {
			defer d.Accept()
			return r.finish(ctx, s, d.Record)
		})
	case "Pool", "PollDeliveries":
		return r.pool(ctx, s)
	case "Run":
		return r.c.Run(ctx, func(ctx context.Context, rec consumer.Record) error {
			return r.runOne(ctx, s, rec)
		}, r.runOptions, r.retryOptions)
	case "RunBatches":
		return r.c.RunBatches(ctx, func(ctx context.Context, batch []consumer.Record) error {
			return withBatch(r, s, batch, itself, func(list []consumer.Record) error {
				return r.runBatch(ctx, s, list)
			})
		}, r.runOptions, r.retryOptions)
	case "Serve":
		return r.c.Serve(ctx, func(ctx context.Context, claim *consumer.Claim) error { return r.serve(ctx, s, claim) })
	case "journal.Pipe":
		j, err := r.p.openJournal(ctx)
		if err != nil {
			return err
		}
		return r.checkPipeEnd(s, j.Pipe(ctx, r.c, func(ctx context.Context, tx *journal.Tx, rec consumer.Record) error {
			return r.handle(ctx, s, rec, func(out producer.Record) error { return tx.Submit(out) })
		}))
	case "Pipe":
		return r.pipe(ctx, s, func(session *txn.Session) error {
			return session.Pipe(ctx, r.c, func(ctx context.Context, tx *txn.Tx, rec consumer.Record) error {
				return r.pipeOne(ctx, s, tx, rec)
			}, r.pipeOptions()...)
		})
	}
	return r.pipe(ctx, s, func(session *txn.Session) error {
		return session.PipeBatches(ctx, r.c, func(ctx context.Context, tx *txn.Tx, batch []consumer.Record) error {
			return withBatch(r, s, batch, itself, func(list []consumer.Record) error {
				return r.pipeBatch(ctx, s, tx, list)
			})
		}, r.pipeOptions()...)
	})
}

// loopThatPanics may panic after its body, since the records of a loop are done whatever happens.
func loopThatPanics[T any](ctx context.Context, r *reader, s step, all iter.Seq2[T, error], body func(T) error) error {
	return loop(ctx, r, all, func(item T) error {
		defer r.mayPanic(s)
		return body(item)
	})
}

// loop goes on after errors, since the sequence ends by itself when it has to.
func loop[T any](ctx context.Context, r *reader, all iter.Seq2[T, error], body func(T) error) (last error) {
	for item, err := range all {
		if last = err; err == nil {
			if err := body(item); err != nil {
				return err
			}
		} else if ctx.Err() == nil && !errors.Is(err, consumer.ErrClosed) {
			r.report(err)
		}
	}
	return last
}

func (r *reader) polls(ctx context.Context) iter.Seq2[[]consumer.Record, error] {
	return func(yield func([]consumer.Record, error) bool) {
		for {
			list, err := r.c.Poll(ctx, 7)
			if err == io.EOF || !yield(list, err) || errors.Is(err, consumer.ErrClosed) || err != nil && !wait(ctx, 100*ms) {
				return
			}
		}
	}
}

func (r *reader) runOptions(o *consumer.RunOptions) {
	w := r.w
	if w.Buffer > 0 {
		o.Buffer = w.Buffer
	}
	if w.Concurrency > 0 {
		o.Concurrency = w.Concurrency
	}
	if !w.shares() {
		o.Attempts = 3
	}
	if w.NoLimit || w.plants("records are given up without a limit") {
		consumer.DeadLettersPerMinute(0)(o)
	}
	if w.DeadLetter {
		o.DeadLetter = deadTopic
	}
}

func (r *reader) pipe(ctx context.Context, s step, read func(*txn.Session) error) error {
	r.w.locked(func() { r.handlers++ }) // Close of the consumer cannot end this wait
	session, err := r.p.session(ctx, "pipe")
	r.w.locked(func() { r.handlers-- })
	if err != nil {
		return err
	}
	err = read(session)
	r.p.dropIfFenced("pipe", err)
	return r.checkPipeEnd(s, err)
}

func (r *reader) pipeOne(ctx context.Context, s step, tx *txn.Tx, rec consumer.Record) error {
	err := r.pipeHandler(ctx, s, tx, rec)
	r.returned(s, []consumer.Record{rec}, err)
	return err
}

func (r *reader) pipeBatch(ctx context.Context, s step, tx *txn.Tx, batch []consumer.Record) error {
	r.countPipeCall()
	err := r.eachOf(batch, func(rec consumer.Record) error { return r.pipeHandler(ctx, s, tx, rec) })
	r.returned(s, batch, err)
	return err
}

func (r *reader) pipeHandler(ctx context.Context, s step, tx *txn.Tx, rec consumer.Record) error {
	r.w.locked(func() { r.checkNoLetter(s, rec.Topic, idOf(rec.Value)) })
	if r.w.pipeLetters() && r.isPoison(rec) {
		return consumer.Permanent(errPoison)
	}
	return r.handle(ctx, s, rec, func(out producer.Record) error { return tx.Submit(ctx, out, nil) })
}

// countPipeCall checks that bad records do not make the work quadratic. Halving a batch down to single records takes
// two calls for each.
func (r *reader) countPipeCall() {
	w := r.w
	w.mu.Lock()
	defer w.mu.Unlock()
	r.pipeCalls++
	repeats := func(s step) bool { return !slices.Contains([]string{"read", "write", "fail", "hang", "pause"}, s.Do) }
	tooMany := r.pipeCalls > 4*len(w.records)+100
	if tooMany && w.pipeLetters() && !slices.ContainsFunc(w.program.Steps[:w.taken], repeats) {
		w.failLocked("bounds: calls of PipeBatches", "", "%d for %d records", r.pipeCalls, len(w.records))
	}
}
