package service

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/interop/releases/internal/draw"
	"github.com/ottla-kafka/ottla/txn"
)

type typedRecord = consumer.TypedRecord[[]byte, event]

func (p *pod) consume(ctx context.Context, cl *client.Client) error {
	c, err := consumer.New(cl, p.consumerOptions()...)
	if err != nil {
		return err
	}
	p.consumer.Store(c)
	h := p.newHandler()

	switch draw.Pick("stop", "Close", "cancel", "crash") {
	case "Close": // the running handlers finish, as in production.md
		defer context.AfterFunc(ctx, func() { _ = c.Close() })() // the client's Close has the same error
		if p.is("Run", "RunBatches", "share", "Deliveries") {
			ctx = context.WithoutCancel(ctx)
		}
	case "cancel":
		draw.Say("A pod stops by canceling its context.")
	case "crash":
		draw.Say("A pod stops as in a crash, with Abandon.")
		defer context.AfterFunc(ctx, c.Abandon)()
	}

	typed := consumer.NewTyped(c, consumer.Bytes, h.decodeBeforeCall)
	switch {
	case p.is("Run", "share"):
		return typed.Run(ctx, h.handle, p.runOptions()...)
	case p.is("RunBatches"):
		return typed.RunBatches(ctx, h.handleBatch, p.runOptions()...)
	case p.is("Records"):
		return h.loop(ctx, typed)
	case p.is("Deliveries"):
		return h.pool(ctx, c)
	}
	return p.pipe(ctx, c, h)
}

// loop skips the records that are bad, and tries all others until they succeed.
func (h *handler) loop(ctx context.Context, typed *consumer.Typed[[]byte, event]) error {
	for r, err := range typed.Records(ctx) {
		if _, bad := errors.AsType[*consumer.DecodeError](err); bad {
			continue
		} else if err != nil {
			return err
		}
		for h.isWorthRetrying(h.handle(ctx, r), r.Raw) {
			if err := sleep(ctx, time.Second); err != nil {
				return err
			}
		}
	}
	return errors.New("the loop over Records has ended")
}

// pool is the manual's pool of workers.
func (h *handler) pool(ctx context.Context, c *consumer.Consumer) error {
	n := draw.Count("workers", 4, 1, 100)
	draw.Say("The pool has %d worker(s).", n)
	jobs := make(chan consumer.Delivery)
	var workers sync.WaitGroup
	defer workers.Wait()
	defer close(jobs)
	for range n {
		workers.Go(func() {
			for d := range jobs {
				h.work(ctx, d)
			}
		})
	}

	for d, err := range c.Deliveries(ctx) {
		if err != nil {
			return err
		}
		jobs <- d
	}
	return errors.New("the loop over Deliveries has ended")
}

// work ignores the errors of its acknowledgements. A record whose acknowledgement is lost counts as repeated.
func (h *handler) work(ctx context.Context, d consumer.Delivery) {
	switch err := h.handleRaw(ctx, d.Record); {
	case err == nil:
		d.Accept()
	case h.isWorthRetrying(err, d.Record):
		d.Release()
	default:
		d.Reject()
	}
}

// pipe copies the records. They count as handled when readOutput has seen them.
func (p *pod) pipe(ctx context.Context, c *consumer.Consumer, h *handler) error {
	s, err := txn.New(ctx, c.Client(), p.name(), p.sessionOptions()...)
	if err != nil {
		return err
	}

	if p.is("Pipe") {
		typed := consumer.NewTyped(c, consumer.Bytes, h.decodeBeforeCall)
		return txn.PipeTyped(ctx, s, typed, func(ctx context.Context, tx *txn.Tx, r typedRecord) error {
			if err := h.handle(ctx, r); err != nil {
				return err
			}
			return tx.Submit(ctx, r.Raw.Forward(outputTopic), nil)
		}, p.pipeOptions()...)
	}

	return s.PipeBatches(ctx, c, func(ctx context.Context, tx *txn.Tx, batch []consumer.Record) error {
		for _, r := range batch {
			if err := h.handleRaw(ctx, r); err != nil {
				return err
			}
			if err := tx.Submit(ctx, r.Forward(outputTopic), nil); err != nil {
				return err
			}
		}
		return nil
	}, p.pipeOptions()...)
}
