package zoo

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/consumer"
)

// atRevoke is what a collector does with its waiting batch before it commits it, when a partition is revoked.
type atRevoke int

const (
	writeBatch atRevoke = iota
	dropBatch           // the bug
)

// collector collects records for 500 ms, writes them, and commits them. Its shutdown is right.
type collector[R any] struct {
	*process
	ids    func([]R) []string
	commit func(context.Context, ...R) error
	batch  chan []R // holds the batch while no goroutine uses it
}

func newCollector[R any](p *process, ids func([]R) []string) *collector[R] {
	c := &collector[R]{process: p, ids: ids, batch: make(chan []R, 1)}
	c.batch <- nil
	return c
}

func (c *collector[R]) add(records []R) { c.batch <- append(<-c.batch, records...) }

func (c *collector[R]) flush(how atRevoke) {
	batch := <-c.batch
	defer func() { c.batch <- nil }()
	if len(batch) == 0 {
		return
	}
	if how == writeBatch {
		logged("write", c.write(context.Background(), c.ids(batch)...))
	}

	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	logged("commit", c.commit(ctx, batch...))
}

// run calls poll, which adds records, until that fails or ctx ends.
func (c *collector[R]) run(ctx context.Context, poll func(context.Context) error) (err error) {
	for ctx.Err() == nil && err == nil {
		collecting, cancel := context.WithTimeout(ctx, 500*time.Millisecond)
		for collecting.Err() == nil && err == nil {
			if failed := poll(collecting); collecting.Err() == nil {
				err = failed
			}
		}
		cancel()
		c.flush(writeBatch)
	}
	return err
}

func ottlaCollects(how atRevoke) mainFunc {
	return func(ctx context.Context, p *process) error {
		c := newCollector(p, valuesOf)
		revoked := func(context.Context, []consumer.TopicPartition) { c.flush(how) }
		return inGroup(func(o ottla, ctx context.Context) error {
			c.commit = o.c.CommitRecords
			return c.run(ctx, func(ctx context.Context) error {
				records, err := o.c.Poll(ctx, 0)
				c.add(records)
				return err
			})
		}, consumer.ManualCommit(), consumer.OnRevoked(revoked))(ctx, p)
	}
}

func franzCollects(how atRevoke) mainFunc {
	return func(ctx context.Context, p *process) error {
		c := newCollector(p, franzValues)
		revoked := func(context.Context, *kgo.Client, map[string][]int32) { c.flush(how) }
		cl, err := kgo.NewClient(p.franzOptions(kgo.DisableAutoCommit(), kgo.BlockRebalanceOnPoll(),
			kgo.OnPartitionsRevoked(revoked))...)
		if err != nil {
			return err
		}
		defer cl.CloseAllowingRebalance()
		c.commit = cl.CommitRecords
		return c.run(ctx, func(ctx context.Context) error {
			c.add(cl.PollFetches(ctx).Records())
			cl.AllowRebalance()
			return nil
		})
	}
}
