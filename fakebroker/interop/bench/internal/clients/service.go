package clients

import (
	"context"
	"errors"
	"hash/crc32"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/interop/bench/internal/work"
)

var services = map[string]work.Consumer{
	"ottla": ottla{}.serve, "franz-go": franz{}.serveByPoll,
	"franz-partition": franz{}.serveByPartition, "franz-hash": franz{}.serveByHash,
}

// pollLimit is the size of a poll in franz-go's example of a goroutine for each partition.
const pollLimit = 10_000

// WriteOrders has franz-go write the input of a service. It returns when all records are stored.
func WriteOrders(ctx context.Context, j work.Job, joined <-chan struct{}) error {
	cl, err := kgo.NewClient(franz{}.options(j, kgo.ProducerLinger(5*time.Millisecond))...)
	if err != nil {
		return err
	}
	defer cl.Close()
	var acks work.Acks
	done := func(_ *kgo.Record, err error) { acks.Add(1, err) }
	err = work.WriteOrders(ctx, j, joined, func(key, value []byte) {
		cl.Produce(ctx, &kgo.Record{Topic: j.Input, Key: key, Value: value}, done)
	})
	return errors.Join(err, cl.Flush(ctx), acks.Await(0))
}

func (o ottla) serve(ctx context.Context, j work.Job, handle func(key, value []byte)) error {
	cl, err := o.connect(j)
	if err != nil {
		return err
	}
	c, err := consumer.New(cl, consumer.Group(j.Group), consumer.Topics(j.Input), consumer.From(consumer.Earliest))
	if err != nil {
		return err
	}
	return c.Run(ctx, func(_ context.Context, r consumer.Record) error {
		handle(r.Key, r.Value)
		return nil
	}, consumer.Concurrency(j.Calls))
}

// join and eachPoll are the loop that franz-go's examples advise: a limited poll, during which no rebalance happens.
// The group has one member, so the callbacks for revoked partitions are left out.
func (f franz) join(j work.Job, more ...kgo.Opt) (*kgo.Client, error) {
	more = append(more, kgo.ConsumerGroup(j.Group), kgo.ConsumeTopics(j.Input), kgo.BlockRebalanceOnPoll())
	return kgo.NewClient(f.options(j, more...)...)
}

func eachPoll(ctx context.Context, cl *kgo.Client, process func(kgo.Fetches)) error {
	for {
		fetches := cl.PollRecords(ctx, pollLimit)
		if err := fetches.Err(); err != nil {
			return err
		}
		process(fetches)
		cl.AllowRebalance()
	}
}

// serveByPoll handles the keys of a poll side by side, and waits for all of them before the next poll.
func (f franz) serveByPoll(ctx context.Context, j work.Job, handle func(key, value []byte)) error {
	cl, err := f.join(j)
	if err != nil {
		return err
	}
	slots := make(chan struct{}, j.Calls)
	return eachPoll(ctx, cl, func(fetches kgo.Fetches) {
		var keys []string // in the order of their first records, so that a busy key does not start last by chance
		byKey := map[string][]*kgo.Record{}
		fetches.EachRecord(func(r *kgo.Record) {
			key := string(r.Key)
			if byKey[key] == nil {
				keys = append(keys, key)
			}
			byKey[key] = append(byKey[key], r)
		})

		var running sync.WaitGroup
		for _, key := range keys {
			slots <- struct{}{}
			running.Go(func() {
				for _, r := range byKey[key] {
					handle(r.Key, r.Value)
				}
				<-slots
			})
		}
		running.Wait()
	})
}

// serveByPartition has a goroutine for each partition, which marks the records of a poll when it has handled them.
func (f franz) serveByPartition(ctx context.Context, j work.Job, handle func(key, value []byte)) error {
	cl, err := f.join(j, kgo.AutoCommitMarks())
	if err != nil {
		return err
	}
	queues := startQueues(j.Partitions, j.Records, func(records []*kgo.Record) {
		for _, r := range records {
			handle(r.Key, r.Value)
		}
		cl.MarkCommitRecords(records...)
	})
	return eachPoll(ctx, cl, func(fetches kgo.Fetches) {
		fetches.EachPartition(func(p kgo.FetchTopicPartition) { queues[p.Partition] <- p.Records })
	})
}

// serveByHash gives each goroutine some of the keys. It commits past unfinished records, so a crash loses some.
func (f franz) serveByHash(ctx context.Context, j work.Job, handle func(key, value []byte)) error {
	cl, err := f.join(j, kgo.AutoCommitMarks())
	if err != nil {
		return err
	}
	queues := startQueues(j.Calls, j.Records, func(r *kgo.Record) {
		handle(r.Key, r.Value)
		cl.MarkCommitRecords(r)
	})
	return eachPoll(ctx, cl, func(fetches kgo.Fetches) {
		fetches.EachRecord(func(r *kgo.Record) { queues[crc32.ChecksumIEEE(r.Key)%uint32(j.Calls)] <- r })
	})
}

// startQueues starts a goroutine for each of n queues. They end with the process. Each queue has room for six times its
// share of the records, so that even one with busy keys never holds up a poll.
func startQueues[T any](n, records int, process func(T)) []chan T {
	queues := make([]chan T, n)
	for i := range queues {
		queues[i] = make(chan T, 6*records/n)
		go func() {
			for item := range queues[i] {
				process(item)
			}
		}()
	}
	return queues
}
