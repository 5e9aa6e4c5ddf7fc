package consumer

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"time"

	"github.com/ottla-kafka/ottla/consumer/machine"
)

// Claim is a partition that Serve has given to a handler. Only the handler's goroutine may use it, except where a method says
// otherwise.
type Claim struct {
	c *claim
	e *engine
}

// TopicPartition names the partition. Any goroutine may call it.
func (cl *Claim) TopicPartition() TopicPartition { return cl.c.TopicPartition }

// Ending returns a context that ends as soon as the partition must be given up. Its cause is ErrRevoked, ErrLost, ErrFenced or
// ErrClosed. The handler's own ctx goes on for a while, so that the handler can finish. Any goroutine may call Ending.
func (cl *Claim) Ending() context.Context { return cl.c.ending }

// Records yields the records of the partition in order. It ends by itself when the partition must be given up or is lost, or
// ctx ends. A record is done when the loop requests the next one. The last one is done when the handler returns nil. After an
// error the loop may go on.
func (cl *Claim) Records(ctx context.Context) iter.Seq2[Record, error] {
	return func(yield func(Record, error) bool) {
		for {
			r, err, ok := cl.next(ctx)
			if !ok || !yield(r, err) {
				return
			}
		}
	}
}

// next waits for the partition's next record or error. It returns false when the loop must end.
func (cl *Claim) next(ctx context.Context) (Record, error, bool) {
	c, g := cl.c, cl.e.g
	for {
		g.mu.Lock()
		cl.done()
		stopped := cl.e.stopping && (len(c.errs) == 0 || cl.e.ctx.Err() != nil)
		switch {
		case !c.reading() || ctx.Err() != nil || stopped:
			handling, over := c.handling, cl.e.ctx.Err() != nil
			g.mu.Unlock()
			if over && handling != nil {
				<-handling.Done() // so that the handler finds the cause in its ctx after the loop
			}
			return Record{}, nil, false
		case len(c.errs) > 0:
			err := c.errs[0]
			c.errs = c.errs[1:]
			g.mu.Unlock()
			return noRecord(c.TopicPartition), err, true
		}
		if job, ok := c.work.Take(); ok {
			c.taken = job
			c.current = &c.taken
			c.currentSince = time.Now()
			g.mu.Unlock()
			return job.Item, nil, true
		}
		g.mu.Unlock()
		select {
		case <-c.more:
		case <-ctx.Done():
		}
	}
}

// done marks the handler's current record as done. g.mu is held.
func (cl *Claim) done() {
	c := cl.c
	if c.current == nil || c.work == nil {
		return
	}
	cl.e.g.ticks.Add(1)
	if !c.head.since.IsZero() && c.head.seq == c.current.Seq { // only a record that a check has seen can have been slow
		cl.e.longest = max(cl.e.longest, time.Since(c.currentSince))
	}
	if c.alive() && c.final == nil && cl.e.g.engine == cl.e {
		c.work.Finish(c.current.Seq)
		c.updateThrottle()
	}
	c.taken, c.current = machine.Job[Record]{}, nil
	if cl.e.g.c.cfg.UntilEnd {
		cl.e.g.c.driver.WakeReader()
	}
}

// Commit marks the last record as done, and commits what is done of this partition. It waits like Consumer.Commit. If the
// partition is gone, the error says why.
func (cl *Claim) Commit(ctx context.Context) error {
	g := cl.e.g
	g.mu.Lock()
	cl.done()
	p, alive := cl.c.done(), cl.c.alive()
	offset := cl.c.incarnation.offset(p)
	g.mu.Unlock()
	if !alive {
		return cl.c.goneErr()
	}
	if p.Offset < 0 {
		return nil
	}
	return g.c.CommitOffsets(ctx, map[TopicPartition]Offset{cl.c.TopicPartition: offset})
}

// Serve calls handle once for each partition that the group gives this member. Each call has a goroutine of its own:
//
//	err := c.Serve(ctx, func(ctx context.Context, claim *consumer.Claim) error {
//		for r, err := range claim.Records(ctx) {
//			...
//		}
//		return nil
//	})
//
// When the partition must be given up, the loop over claim.Records ends by itself. Serve commits what is done when handle has
// returned, and then the partition goes to its next owner. The ctx of handle ends if that takes longer than DrainTimeout, when the
// partition is lost, and with Serve's ctx. context.Cause says why: ErrRevoked, ErrLost, ErrFenced or ErrClosed.
//
// If handle returns an error while it has the partition, Serve ends. If it returns nil, the member reads no more of the partition.
// Serve returns for the same reasons as Run.
func (c *Consumer) Serve(ctx context.Context, handle func(context.Context, *Claim) error) error {
	if err := c.checkReadContext(ctx); err != nil {
		return err
	}
	if handle == nil {
		return errors.New("consumer: Serve: the handler is nil")
	}
	return c.runEngine(ctx, &engine{plan: plan{owner: c}, serve: handle})
}

// serveClaim is the goroutine that runs the handler of Serve for one partition.
func (e *engine) serveClaim(c *claim) {
	cl := &Claim{c, e}
	e.g.mu.Lock()
	ctx := c.handling
	c.goroutine = goroutineID()
	e.g.mu.Unlock()
	err := fmt.Errorf("consumer: %s: %w", c.TopicPartition, errNoReturn) // kept if the handler calls runtime.Goexit
	defer func() { e.ended(cl, ctx, err) }()
	err = e.serve(ctx, cl)
}

// ended applies the result of a partition's handler of Serve.
func (e *engine) ended(cl *Claim, ctx context.Context, err error) {
	c := cl.c
	e.g.mu.Lock()
	defer e.g.mu.Unlock()
	if err == nil {
		cl.done()
	}
	c.serving, c.served = false, true
	if err != nil && c.reading() && ctx.Err() == nil {
		e.fail(err)
	} else if !e.stopping {
		c.syncPause()
	}
	e.g.changed.Notify()
}
