//go:build explore

package sdk

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"slices"
	"sync"

	"github.com/ottla-kafka/ottla/consumer"
)

// poolWays give each record to a worker, which acknowledges it later. "Pool" is a loop over Deliveries.
var poolWays = []string{"Pool", "PollDeliveries"}

// pool reads until ctx ends, the consumer does, or a handler ends the reading. Then it waits for its workers.
func (r *reader) pool(ctx context.Context, s step) error {
	reading, quit := context.WithCancelCause(ctx)
	defer quit(nil)
	var workers sync.WaitGroup
	defer workers.Wait()
	all := r.c.Deliveries(reading)
	if s.How == "PollDeliveries" {
		all = r.pollDeliveries(reading)
	}
	free := make(chan struct{}, cmp.Or(r.w.Concurrency, 8))
	err := loop(reading, r, all, func(d consumer.Delivery) error {
		closed := r.opened(&d)
		free <- struct{}{}
		workers.Go(func() { // ends with ctx
			defer func() { <-free }()
			answer := d.Release
			defer func() {
				closed()
				answer()
			}()
			err := r.process(ctx, s, d)
			if errors.Is(err, errQuit) {
				quit(err)
			}
			switch {
			case errors.Is(err, errPoison):
				answer = d.Reject
			case err == nil || r.w.shares() || r.w.plants("a failure is accepted"):
				answer = d.Accept
			}
		})
		return nil
	})
	return cmp.Or(context.Cause(reading), err)
}

// process is the handler of a worker. In a share group it does not fail, because each release uses up a delivery.
func (r *reader) process(ctx context.Context, s step, d consumer.Delivery) error {
	w := r.w
	if w.shares() {
		return r.finish(ctx, s, d.Record)
	}
	id := idOf(d.Value)
	if r.isPoison(d.Record) {
		w.locked(func() { r.sub.dropped[id] = true })
		return errPoison
	}
	if s.Habit == "sarama" {
		var cancel context.CancelFunc
		ctx, cancel = endingWith(ctx, d.Context())
		defer cancel()
	}
	err := r.handle(ctx, s, d.Record, nil)
	w.locked(func() { r.failing = r.failing || err != nil })
	return err
}

// opened checks the bound on open deliveries. Those of a partition that is given up, or after a seek, do not count.
func (r *reader) opened(d *consumer.Delivery) (closed func()) {
	w, ending := r.w, d.Context()
	w.mu.Lock()
	defer w.mu.Unlock()
	r.sub.retried[idOf(d.Value)] = true // workers keep no order
	entry := &call{ctx: ending, records: []consumer.Record{d.Record}}
	r.open = append(r.open, entry)
	open := 0
	for _, other := range r.open {
		if other.records[0].Partition == d.Partition && other.ctx.Err() == nil {
			open++
		}
	}
	bounded := w.Buffer > 0 && !w.shares() && !r.sub.rewound && w.input.life == 0
	if bounded && open > w.Buffer {
		w.failLocked("bounds: open deliveries", "", "%v has %d, with MaxUnacknowledged %d", d.TopicPartition(), open,
			w.Buffer)
	}
	return func() {
		w.locked(func() { r.open = slices.DeleteFunc(r.open, func(other *call) bool { return other == entry }) })
	}
}

func (r *reader) pollDeliveries(ctx context.Context) iter.Seq2[consumer.Delivery, error] {
	const most = 7
	return func(yield func(consumer.Delivery, error) bool) {
		for {
			list, err := r.c.PollDeliveries(ctx, most)
			if err == nil && (len(list) == 0 || len(list) > most) {
				r.w.fail("bounds: the size of a batch", "", "PollDeliveries returned %d of %d", len(list), most)
			}
			for _, d := range list {
				if !yield(d, nil) {
					return
				}
			}
			if err == nil {
				continue
			}
			if err == io.EOF || !yield(consumer.Delivery{}, err) {
				return
			}
			if errors.Is(err, consumer.ErrClosed) || !wait(ctx, 100*ms) {
				return
			}
		}
	}
}
