package ways

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

// batchRecords is the most records of a batch, for both clients.
const batchRecords = 2000

// member returns Ottla's member of the job's group.
func member(j work.Job) (*consumer.Consumer, error) {
	cl, err := client.New(client.Seeds(j.Addr))
	if err != nil {
		return nil, err
	}
	if j.Way == work.Share {
		return consumer.New(cl, consumer.ShareGroup(j.Group), consumer.Topics(j.Input))
	}
	return consumer.New(cl, consumer.Group(j.Group), consumer.Topics(j.Input), consumer.From(consumer.Earliest),
		consumer.Isolation(consumer.ReadCommitted))
}

// ottlaRead reads the bytes of the job's input in its way.
func ottlaRead(ctx context.Context, j work.Job, handle work.Handler) error {
	c, err := member(j)
	if err != nil {
		return err
	}
	switch j.Way {
	case work.Share:
		return c.Run(ctx, func(_ context.Context, r consumer.Record) error {
			handle(r.Partition, r.Offset, r.Key, r.Value)
			return nil
		}, consumer.DeadLettersPerMinute(10)) // no job fails, so it needs no dead-letter topic
	case work.Serve:
		return c.Serve(ctx, func(ctx context.Context, claim *consumer.Claim) error {
			for r, err := range claim.Records(ctx) {
				if err != nil {
					return err
				}
				handle(r.Partition, r.Offset, r.Key, r.Value)
			}
			return nil
		})
	}

	opts := []consumer.RunOption{consumer.BatchRecords(batchRecords), consumer.BatchWait(10 * time.Millisecond)}
	if j.Way == work.PerPartition {
		opts = append(opts, consumer.PerPartition(), consumer.Concurrency(j.Partitions))
	}
	return c.RunBatches(ctx, func(_ context.Context, batch []consumer.Record) error {
		for i := range batch {
			r := &batch[i]
			handle(r.Partition, r.Offset, r.Key, r.Value)
		}
		return nil
	}, opts...)
}

// franzClient has franz-go's defaults, but does not compress.
func franzClient(j work.Job, more ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(more, kgo.SeedBrokers(j.Addr), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
}

// franzMember is member for franz-go.
func franzMember(j work.Job) (*kgo.Client, error) {
	if j.Way == work.Share {
		return franzClient(j, kgo.ShareGroup(j.Group), kgo.ConsumeTopics(j.Input))
	}
	opts := []kgo.Opt{kgo.ConsumerGroup(j.Group), kgo.ConsumeTopics(j.Input),
		kgo.FetchIsolationLevel(kgo.ReadCommitted())}
	if j.Way == work.PerPartition {
		opts = append(opts, kgo.DisableAutoCommit())
	}
	return franzClient(j, opts...)
}

// franzRead is ottlaRead for franz-go.
func franzRead(ctx context.Context, j work.Job, handle work.Handler) error {
	cl, err := franzMember(j)
	if err != nil {
		return err
	}
	handleAll := func(records []*kgo.Record) error {
		for _, r := range records {
			handle(r.Partition, r.Offset, r.Key, r.Value)
		}
		return nil
	}
	switch j.Way {
	case work.Share:
		return poll(ctx, cl, 0, func(fetches kgo.Fetches) error {
			fetches.EachRecord(func(r *kgo.Record) {
				handle(r.Partition, r.Offset, r.Key, r.Value)
				r.Ack(kgo.AckAccept)
			})
			return nil
		})
	case work.Serve:
		return byPartition(ctx, cl, handleAll)
	case work.PerPartition:
		return byPartition(ctx, cl, func(records []*kgo.Record) error {
			for batch := range slices.Chunk(records, batchRecords) {
				if err := errors.Join(handleAll(batch), cl.CommitRecords(ctx, batch[len(batch)-1])); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return poll(ctx, cl, batchRecords, func(fetches kgo.Fetches) error { return handleAll(fetches.Records()) })
}

// poll handles polls of up to most records, until something fails. Zero is no limit.
func poll(ctx context.Context, cl *kgo.Client, most int, handle func(kgo.Fetches) error) error {
	for {
		fetches := cl.PollRecords(ctx, most)
		if err := errors.Join(fetches.Err(), handle(fetches)); err != nil {
			return err
		}
	}
}

// byPartition gives each partition of a poll a goroutine, and waits for all of them before the next poll.
func byPartition(ctx context.Context, cl *kgo.Client, handle func([]*kgo.Record) error) error {
	return poll(ctx, cl, 0, func(fetches kgo.Fetches) error {
		var partitions sync.WaitGroup
		var outcomes work.Acks
		fetches.EachPartition(func(p kgo.FetchTopicPartition) {
			partitions.Go(func() { outcomes.Add(1, handle(p.Records)) })
		})
		partitions.Wait()
		return outcomes.Await(0)
	})
}

// readAll has franz-go read the job's number of records from a topic, without a group.
func readAll(ctx context.Context, j work.Job, topic string, handle func(*kgo.Record) error) error {
	cl, err := franzClient(j, kgo.ConsumeTopics(topic))
	if err != nil {
		return err
	}
	for left := j.Records; left > 0; {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for r := range fetches.RecordsAll() {
			if err := handle(r); err != nil {
				return err
			}
			left--
		}
	}
	return nil
}
