package zoo

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// ottla is a process with Ottla's client.
type ottla struct {
	*process
	cl *client.Client
	c  *consumer.Consumer
}

func withClient(main func(ottla, context.Context) error) mainFunc {
	return func(ctx context.Context, p *process) error {
		cl, err := client.New(client.Cluster(p.k))
		if err != nil {
			return err
		}
		defer cl.Close()
		return main(ottla{process: p, cl: cl}, ctx)
	}
}

func withConsumer(main func(ottla, context.Context) error, opts ...consumer.Option) mainFunc {
	return withClient(func(o ottla, ctx context.Context) (err error) {
		o.c, err = consumer.New(o.cl, append(opts, consumer.Topics(orders))...)
		if err != nil {
			return err
		}
		defer o.c.Close()
		return main(o, ctx)
	})
}

func inGroup(main func(ottla, context.Context) error, opts ...consumer.Option) mainFunc {
	return withConsumer(main, append(opts, consumer.Group(group), consumer.From(consumer.Earliest))...)
}

func inShareGroup(main func(ottla, context.Context) error) mainFunc {
	return withConsumer(main, consumer.ShareGroup(group))
}

func valuesOf(batch []consumer.Record) (ids []string) {
	for _, r := range batch {
		ids = append(ids, string(r.Value))
	}
	return ids
}

func invoiceFor(r consumer.Record) producer.Record {
	return producer.Record{Topic: invoices, Key: r.Value, Value: r.Value}
}

func (o ottla) store(ctx context.Context, batch ...consumer.Record) error {
	if err := o.insert(ctx, valuesOf(batch)...); err != nil {
		return consumer.Unavailable(err)
	}
	return nil
}

func (o ottla) sink(ctx context.Context) error {
	return o.c.Run(ctx, func(ctx context.Context, r consumer.Record) error { return o.store(ctx, r) })
}

func (o ottla) queue(ctx context.Context) error {
	return o.c.Run(ctx, func(ctx context.Context, r consumer.Record) error { return o.store(ctx, r) }, consumer.DeadLetter("dead"))
}

// gracePeriod has the recipe "Graceful shutdown" of client/docs/production.md.
func (o ottla) gracePeriod(ctx context.Context) error {
	c, cl := o.c, o.cl
	handle := func(ctx context.Context, r consumer.Record) error { return o.store(ctx, r) }

	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	err := c.Run(ctx, handle, consumer.GracePeriod(20*time.Second))
	return errors.Join(err, cl.Close())
}

// graceful has the shutdown that released programs have copied from the manual of v0.4.0.
func (o ottla) graceful(ctx context.Context) error {
	c, cl := o.c, o.cl
	handle := func(ctx context.Context, r consumer.Record) error { return o.store(ctx, r) }

	ctx, stop := signal.NotifyContext(ctx, os.Interrupt, syscall.SIGTERM)
	defer stop()
	closed := make(chan error, 1)
	context.AfterFunc(ctx, func() {
		deadline, cancel := context.WithTimeout(context.Background(), 25*time.Second)
		defer cancel()
		closed <- errors.Join(c.Shutdown(deadline), cl.Shutdown(deadline))
	})
	err := c.Run(context.WithoutCancel(ctx), handle)
	stop() // also shuts down after an error
	if errors.Is(err, consumer.ErrClosed) {
		err = nil
	}
	return errors.Join(err, <-closed)
}

func (o ottla) batches(ctx context.Context) error {
	return o.c.RunBatches(ctx, func(ctx context.Context, batch []consumer.Record) error {
		ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
		defer cancel()
		return o.store(ctx, batch...)
	})
}

// retryTopics returns plain errors, so an outage of its database fills the retry topic and makes dead letters.
func (o ottla) retryTopics(ctx context.Context) error {
	return o.c.Run(ctx, func(ctx context.Context, r consumer.Record) error { return o.insert(ctx, string(r.Value)) },
		consumer.RetryTopic(retries, time.Minute), consumer.DeadLetter(dead))
}

// forward writes an invoice for each order. onError gets the error of a Send, and returns that of the handler.
func (o ottla) forward(ctx context.Context, onError func(error) error) error {
	p, err := producer.New(o.cl)
	if err != nil {
		return err
	}
	return o.c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
		if _, err := p.Send(ctx, invoiceFor(r)); err != nil {
			return onError(err)
		}
		o.done(string(r.Value))
		return nil
	}, consumer.DeadLetter(dead))
}

func (o ottla) forwarder(ctx context.Context) error {
	return o.forward(ctx, func(err error) error { return err })
}

// pipe counts a record as done when a second group has read its committed invoice.
func (o ottla) pipe(ctx context.Context) error {
	s, err := txn.New(ctx, o.cl, o.pod)
	if err != nil {
		return err
	}
	defer s.Close()
	audit, err := consumer.New(o.cl, consumer.Group("audit"), consumer.Topics(invoices),
		consumer.From(consumer.Earliest), consumer.Isolation(consumer.ReadCommitted))
	if err != nil {
		return err
	}
	defer audit.Close()

	ctx, stop := context.WithCancelCause(ctx)
	var both sync.WaitGroup
	both.Go(func() {
		stop(audit.Run(ctx, func(_ context.Context, r consumer.Record) error {
			o.done(string(r.Value))
			return nil
		}))
	})
	stop(s.Pipe(ctx, o.c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
		return tx.Submit(ctx, invoiceFor(r), nil)
	}))
	both.Wait()
	return context.Cause(ctx)
}

// offsetsInDatabase never commits. It stores each offset with its row.
func (o ottla) offsetsInDatabase(ctx context.Context) (err error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	seek := func(_ context.Context, assigned []consumer.TopicPartition) {
		for _, partition := range assigned {
			offset, err := o.position(ctx, partition.Partition)
			if err == nil {
				err = o.c.Seek(partition, consumer.AtOffset(offset))
			}
			if err != nil {
				stop(err)
			}
		}
	}
	o.c, err = consumer.New(o.cl, consumer.Group(group), consumer.Topics(orders), consumer.From(consumer.Earliest),
		consumer.ManualCommit(), consumer.OnAssigned(seek))
	if err != nil {
		return err
	}
	defer o.c.Close()
	return o.each(ctx, func(r consumer.Record) error { return o.insertAt(ctx, string(r.Value), r.Partition, r.Offset) })
}

// each is the plain loop of the manual.
func (o ottla) each(ctx context.Context, handle func(consumer.Record) error) error {
	for r, err := range o.c.Records(ctx) {
		if err != nil && r.Topic != "" {
			continue
		}
		if err == nil {
			err = handle(r)
		}
		if err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

// Each of the following has one bug.

func (o ottla) commitsCanceledWrite(ctx context.Context) error {
	return o.c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
		logged("write", o.write(ctx, string(r.Value)))
		return nil
	})
}

func (o ottla) commitsCanceledBatch(ctx context.Context) error {
	return o.c.RunBatches(ctx, func(ctx context.Context, batch []consumer.Record) error {
		logged("write", o.write(ctx, valuesOf(batch)...))
		return nil
	})
}

func (o ottla) ignoresSend(ctx context.Context) error {
	return o.forward(ctx, func(err error) error {
		logged("send", err)
		return nil
	})
}

func (o ottla) ignoresDatabase(ctx context.Context) error {
	return o.each(ctx, func(r consumer.Record) error {
		logged("insert", o.insert(ctx, string(r.Value)))
		return ctx.Err()
	})
}

// ignoresTimeout takes the end of its own timeout for a shutdown.
func (o ottla) ignoresTimeout(ctx context.Context) error {
	return o.c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		err := o.store(ctx, r)
		if errors.Is(err, context.DeadlineExceeded) {
			logged("insert", err)
			return nil
		}
		return err
	})
}

// marksFirst skips duplicates, but notes a record as seen before it has stored it.
func (o ottla) marksFirst(ctx context.Context) error {
	return o.c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
		id := string(r.Value)
		var seen bool
		if err := o.transact(ctx, func(db *database) { seen, db.seen[id] = db.seen[id], true }); err != nil {
			return consumer.Unavailable(err)
		}
		if seen {
			return nil
		}
		return o.store(ctx, r)
	})
}

func (o ottla) handsRecordsOn(ctx context.Context) error {
	var workers sync.WaitGroup
	defer workers.Wait()
	return o.each(ctx, func(r consumer.Record) error {
		workers.Go(func() { logged("write", o.write(context.WithoutCancel(ctx), string(r.Value))) })
		return nil
	})
}

func (o ottla) acceptsFirst(ctx context.Context) error {
	for d, err := range o.c.Deliveries(ctx) {
		if err != nil {
			return err
		}
		d.Accept()
		o.done(string(d.Value))
	}
	return nil
}

func (o ottla) loopEndsInSilence(ctx context.Context) error {
	for r, err := range o.c.Records(ctx) {
		if err != nil {
			logged("read", err)
			break
		}
		o.done(string(r.Value))
	}
	<-ctx.Done() // as its HTTP server keeps the process alive
	return nil
}

// leavesItsWorker hands records on, and at a shutdown commits and returns without waiting for them.
func (o ottla) leavesItsWorker(ctx context.Context) error {
	return o.c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
		id := string(r.Value)
		go func() { logged("insert", o.insert(context.WithoutCancel(ctx), id)) }()
		return nil
	})
}

// abandonsItsWorker does not wait either, but commits only what is written.
func (o ottla) abandonsItsWorker(ctx context.Context) error {
	return o.c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
		written := make(chan error, 1)
		go func() { written <- o.store(context.WithoutCancel(ctx), r) }()
		select {
		case err := <-written:
			return err
		case <-ctx.Done():
			return ctx.Err()
		}
	})
}

// loaderIgnoresDatabase writes only every 90 s.
func (o ottla) loaderIgnoresDatabase(ctx context.Context) error {
	return o.c.RunBatches(ctx, func(ctx context.Context, batch []consumer.Record) error {
		logged("load", o.insert(ctx, valuesOf(batch)...))
		return ctx.Err()
	}, consumer.BatchWait(90*time.Second))
}

// ensuresItsTopic creates its input when it starts, with more partitions than the days have.
func (o ottla) ensuresItsTopic(ctx context.Context) error {
	if _, err := admin.New(o.cl).EnsureTopics(ctx, []admin.NewTopic{{Name: orders, Partitions: 6}}); err != nil {
		return err
	}
	return o.sink(ctx)
}

// ignoresSecondSend checks only the first of its two writes.
func (o ottla) ignoresSecondSend(ctx context.Context) error {
	p, err := producer.New(o.cl)
	if err != nil {
		return err
	}
	return o.c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
		if _, err := p.Send(ctx, r.Forward("audit")); err != nil {
			return consumer.Unavailable(err)
		}
		_, err := p.Send(ctx, invoiceFor(r))
		if err == nil {
			o.done(string(r.Value))
		}
		logged("send", err)
		return ctx.Err()
	})
}

// commitsThePoll calls Commit after each record, which covers all that Poll has returned.
func (o ottla) commitsThePoll(ctx context.Context) error {
	for {
		batch, err := o.c.Poll(ctx, 100)
		if err != nil {
			return err
		}
		for _, r := range batch {
			if err := errors.Join(o.write(context.WithoutCancel(ctx), string(r.Value)), o.c.Commit(context.WithoutCancel(ctx))); err != nil {
				return err
			}
		}
	}
}
