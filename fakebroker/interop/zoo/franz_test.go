package zoo

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// franz is a process with franz-go.
type franz struct {
	*process
	cl *kgo.Client
}

func (p *process) franzOptions(more ...kgo.Opt) []kgo.Opt {
	return append(more, kgo.SeedBrokers(p.k.Addrs()...), kgo.Dialer(p.k.DialContext),
		kgo.ConsumerGroup(group), kgo.ConsumeTopics(orders))
}

// polling calls handle with the records of each poll, until it fails.
func polling(handle func(franz, context.Context, []*kgo.Record) error, opts ...kgo.Opt) mainFunc {
	return func(ctx context.Context, p *process) error {
		cl, err := kgo.NewClient(p.franzOptions(opts...)...)
		if err != nil {
			return err
		}
		defer cl.CloseAllowingRebalance()
		for ctx.Err() == nil {
			fetches := cl.PollFetches(ctx)
			logged("fetch", fetches.Err())
			if fetches.NumRecords() > 0 {
				if err := handle(franz{p, cl}, ctx, fetches.Records()); err != nil {
					return err
				}
			}
			cl.AllowRebalance()
		}
		return nil
	}
}

var manualCommits = []kgo.Opt{kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll()}

func franzValues(records []*kgo.Record) (ids []string) {
	for _, r := range records {
		ids = append(ids, string(r.Value))
	}
	return ids
}

func franzInvoice(r *kgo.Record) *kgo.Record {
	return &kgo.Record{Topic: invoices, Key: r.Value, Value: r.Value}
}

func (f franz) batches(ctx context.Context, records []*kgo.Record) error {
	if err := retry(ctx, func() error { return f.insert(ctx, franzValues(records)...) }); err != nil {
		return err
	}
	logged("commit", f.cl.CommitRecords(ctx, records...))
	return nil
}

// forwarder relies on the automatic commit, which covers a poll only once the next one begins.
func (f franz) forwarder(ctx context.Context, records []*kgo.Record) error {
	for _, r := range records {
		if err := f.cl.ProduceSync(ctx, franzInvoice(r)).FirstErr(); err != nil {
			return err
		}
		f.done(string(r.Value))
	}
	return nil
}

func franzOffsetsInDatabase(ctx context.Context, p *process) error {
	stored := func(ctx context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
		for partition := range offsets[orders] {
			offset, err := p.position(ctx, partition)
			if err != nil {
				return nil, err
			}
			offsets[orders][partition] = kgo.NewOffset().At(offset)
		}
		return offsets, nil
	}
	return polling(func(f franz, ctx context.Context, records []*kgo.Record) error {
		for _, r := range records {
			if err := f.insertAt(ctx, string(r.Value), r.Partition, r.Offset); err != nil {
				return err
			}
		}
		return nil
	}, kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(), kgo.AdjustFetchOffsetsFn(stored))(ctx, p)
}

// franzTransactions calls done after the commit.
func franzTransactions(ctx context.Context, p *process) error {
	s, err := kgo.NewGroupTransactSession(p.franzOptions(kgo.TransactionalID(p.pod),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))...)
	if err != nil {
		return err
	}
	defer s.Close()
	for ctx.Err() == nil {
		records := s.PollFetches(ctx).Records()
		if len(records) == 0 {
			continue
		}
		if err := s.Begin(); err != nil {
			return err
		}
		var results []*kgo.Record
		for _, r := range records {
			results = append(results, franzInvoice(r))
		}
		written := s.ProduceSync(ctx, results...).FirstErr() == nil
		committed, err := s.End(ctx, kgo.TransactionEndTry(written))
		if err != nil {
			return err
		}
		if !committed {
			sleep(ctx, 5*time.Second)
			continue
		}
		for _, r := range records {
			p.done(string(r.Value))
		}
	}
	return nil
}

// Each of the following has one bug.

func (f franz) commitsFirst(ctx context.Context, records []*kgo.Record) error {
	logged("commit", f.cl.CommitRecords(ctx, records...))
	return retry(ctx, func() error { return f.insert(context.WithoutCancel(ctx), franzValues(records)...) })
}

func (f franz) ignoresProduce(ctx context.Context, records []*kgo.Record) error {
	for _, r := range records {
		err := f.cl.ProduceSync(ctx, franzInvoice(r)).FirstErr()
		logged("produce", err)
		if err == nil {
			f.done(string(r.Value))
		}
	}
	return nil
}

// commitsTheRest leaves its loop at a shutdown, and still commits the whole poll.
func (f franz) commitsTheRest(ctx context.Context, records []*kgo.Record) error {
	for _, r := range records {
		if ctx.Err() != nil {
			break
		}
		f.done(string(r.Value))
	}
	return f.cl.CommitUncommittedOffsets(context.WithoutCancel(ctx))
}

// franzFlushesCanceled writes a batch every 3 s. At a shutdown it writes the last one with the ctx that has ended.
func franzFlushesCanceled(ctx context.Context, p *process) error {
	cl, err := kgo.NewClient(p.franzOptions(kgo.DisableAutoCommit())...)
	if err != nil {
		return err
	}
	defer cl.Close()
	for ctx.Err() == nil {
		var batch []*kgo.Record
		collecting, cancel := context.WithTimeout(ctx, 3*time.Second)
		for collecting.Err() == nil {
			batch = append(batch, cl.PollFetches(collecting).Records()...)
		}
		cancel()
		logged("write", p.write(ctx, franzValues(batch)...))
		logged("commit", cl.CommitRecords(context.WithoutCancel(ctx), batch...))
	}
	return nil
}
