package clients

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

var enrichers = map[string]work.Enricher{
	"ottla": ottla{}.enrich, "pipe": ottla{}.enrichInPipe, "batches": ottla{}.enrichInBatches,
	"franz-go": franz{}.enrich,
}

func (o ottla) enrich(ctx context.Context, j work.Job) error {
	c, s, err := o.openPipeline(ctx, j)
	if err != nil {
		return err
	}
	return s.Transform(ctx, c, func(_ context.Context, r consumer.Record) ([]producer.Record, error) {
		work.Call(r.Value)
		return []producer.Record{{Topic: j.Output, Key: r.Key, Value: r.Value}}, nil
	})
}

func (o ottla) enrichInPipe(ctx context.Context, j work.Job) error {
	c, s, err := o.openPipeline(ctx, j)
	if err != nil {
		return err
	}
	return s.Pipe(ctx, c, func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
		work.Call(r.Value)
		return tx.Submit(ctx, producer.Record{Topic: j.Output, Key: r.Key, Value: r.Value}, nil)
	})
}

func (o ottla) enrichInBatches(ctx context.Context, j work.Job) error {
	c, s, err := o.openPipeline(ctx, j, func(c *consumer.Config) { c.MaxPollRecords = work.PollSize })
	if err != nil {
		return err
	}
	return s.PipeBatches(ctx, c, func(ctx context.Context, tx *txn.Tx, batch []consumer.Record) error {
		work.FanOut(batch, func(r consumer.Record) (key, value []byte) { return r.Key, r.Value })
		for _, r := range batch {
			if err := tx.Submit(ctx, producer.Record{Topic: j.Output, Key: r.Key, Value: r.Value}, nil); err != nil {
				return err
			}
		}
		return nil
	})
}

// enrich makes a transaction for each poll. End flushes, so no output waits for the linger.
func (f franz) enrich(ctx context.Context, j work.Job) error {
	s, err := f.openPipeline(j)
	if err != nil {
		return err
	}
	var acks work.Acks
	done := func(_ *kgo.Record, err error) { acks.Add(1, err) }
	for {
		fetches := s.PollRecords(ctx, work.PollSize)
		if err := fetches.Err(); err != nil {
			return err
		}
		records := fetches.Records()
		work.FanOut(records, func(r *kgo.Record) (key, value []byte) { return r.Key, r.Value })
		if err := s.Begin(); err != nil {
			return err
		}
		for _, r := range records {
			s.Produce(ctx, &kgo.Record{Topic: j.Output, Key: r.Key, Value: r.Value}, done)
		}
		_, err := s.End(ctx, kgo.TryCommit)
		if err := errors.Join(err, acks.Await(0)); err != nil {
			return err
		}
	}
}
