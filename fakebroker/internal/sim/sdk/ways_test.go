//go:build explore

package sdk

import (
	"context"
	"errors"
	"io"
	"iter"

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
	case "Run":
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
	errFlaky  = errors.New("the handler fails this time")
	errPoison = errors.New("the handler cannot process this record")
)

// readOnce makes one call that reads.
func (r *reader) readOnce(ctx context.Context, s step) error {
	r.w.locked(func() { r.downCalls = 0 })
	switch s.How {
	case "Records":
		return loop(ctx, r, r.c.Records(ctx), func(rec consumer.Record) error { return r.finish(ctx, s, rec) })
	case "Batches":
		return loop(ctx, r, r.c.Batches(ctx), func(b consumer.Batch) (err error) {
			for rec := range b.Records() {
				err = errors.Join(err, r.finish(ctx, s, rec))
			}
			return err
		})
	case "Poll":
		return loop(ctx, r, r.polls(ctx), func(list []consumer.Record) (err error) {
			for _, rec := range list {
				err = errors.Join(err, r.finish(ctx, s, rec))
			}
			return err
		})
	case "Deliveries":
		return loop(ctx, r, r.c.Deliveries(ctx), func(d consumer.Delivery) error {
			defer d.Accept()
			return r.finish(ctx, s, d.Record)
		})
	case "Run":
		return r.c.Run(ctx, func(ctx context.Context, rec consumer.Record) error {
			r.offered(rec)
			r.w.countRunCall()
			return r.runHandler(ctx, s, rec)
		}, r.runOptions, r.retryOptions)
	case "RunBatches":
		return r.c.RunBatches(ctx, func(ctx context.Context, batch []consumer.Record) error {
			r.offered(batch...)
			return r.batchHandler(ctx, s, batch)
		}, r.runOptions, r.retryOptions)
	case "Serve":
		return r.c.Serve(ctx, func(ctx context.Context, claim *consumer.Claim) error {
			for rec, err := range claim.Records(ctx) {
				if err != nil {
					r.report(err)
				} else if err := r.handle(ctx, s, rec, nil); err != nil {
					return err
				}
			}
			return nil
		})
	case "journal.Pipe":
		j, err := r.p.openJournal(ctx)
		if err != nil {
			return err
		}
		return r.checkPipeEnd(s, j.Pipe(ctx, r.c, func(ctx context.Context, tx *journal.Tx, rec consumer.Record) error {
			return r.handle(ctx, s, rec, tx.Submit)
		}))
	}
	return r.pipe(ctx, s)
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
	if w.DeadLetter && !w.shares() {
		o.DeadLetter = deadTopic
	}
}

func (r *reader) pipe(ctx context.Context, s step) error {
	r.w.locked(func() { r.handlers++ }) // Close of the consumer cannot end this wait
	session, err := r.p.session(ctx, "pipe")
	r.w.locked(func() { r.handlers-- })
	if err != nil {
		return err
	}
	one := func(ctx context.Context, tx *txn.Tx, rec consumer.Record) error {
		if r.w.pipeLetters() && r.isPoison(rec) {
			return consumer.Permanent(errPoison)
		}
		return r.handle(ctx, s, rec, func(out producer.Record) error { return tx.Submit(ctx, out, nil) })
	}
	if s.How == "Pipe" {
		err = session.Pipe(ctx, r.c, one, r.pipeOptions()...)
	} else {
		err = session.PipeBatches(ctx, r.c, func(ctx context.Context, tx *txn.Tx, list []consumer.Record) error {
			for _, rec := range list {
				if err := one(ctx, tx, rec); err != nil {
					return err
				}
			}
			return nil
		}, r.pipeOptions()...)
	}
	r.p.dropIfFenced("pipe", err)
	return r.checkPipeEnd(s, err)
}
