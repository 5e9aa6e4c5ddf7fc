package interop

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

// TestFranzGoSharesAQueue lets three share consumers of franz-go empty two partitions together, on ottla and, to be sure that the
// test says what it should, on Apache Kafka. Every tenth record is released once: somebody gets it again.
func TestFranzGoSharesAQueue(t *testing.T) {
	t.Parallel()
	ottla := startOttla(t)
	for broker, addr := range map[string]string{"ottla": ottla.addr, "kafka": kafkaAddr} {
		t.Run(broker, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
			defer cancel()
			emptyQueue(ctx, t, addr)
		})
	}
}

// fillQueue makes a topic of two partitions with count records, which a share group reads from the beginning.
func fillQueue(ctx context.Context, t *testing.T, addr, topic, group string, count int) (*client.Client, *kgo.Client) {
	p, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.DefaultProduceTopic(topic), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	require.NoError(t, err)
	cl, err := client.New(client.Seeds(addr))
	require.NoError(t, err)
	createTopic(t, cl, admin.NewTopic{Name: topic, Partitions: 2, Replicas: 1})
	_, err = admin.New(cl).AlterConfigs(ctx, admin.ConfigChange{Resource: admin.Resource{Type: admin.GroupResource, Name: group}, Name: "share.auto.offset.reset", Value: "earliest"})
	require.NoError(t, err)
	for i := range count {
		p.Produce(ctx, &kgo.Record{Value: fmt.Append(nil, i)}, func(_ *kgo.Record, err error) {
			if err != nil {
				t.Error(err)
			}
		})
	}
	require.NoError(t, p.Flush(ctx))
	return cl, p
}

func emptyQueue(ctx context.Context, t *testing.T, addr string) {
	const count = 5000
	cl, p := fillQueue(ctx, t, addr, "queue", "workers", count)
	defer p.Close()
	defer cl.Close()

	var mu sync.Mutex
	accepted, again := make(map[string]int), 0
	done, finish := context.WithCancel(ctx)
	var workers sync.WaitGroup
	for range 3 {
		c, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ShareGroup("workers"), kgo.ConsumeTopics("queue"))
		require.NoError(t, err)
		workers.Go(func() {
			defer c.Close()
			for done.Err() == nil {
				fetches := c.PollFetches(done)
				mu.Lock()
				fetches.EachRecord(func(r *kgo.Record) {
					if r.Offset%10 == 0 && r.DeliveryCount() == 1 {
						r.Ack(kgo.AckRelease)
						return
					}
					if r.DeliveryCount() > 1 {
						again++
					}
					r.Ack(kgo.AckAccept)
					accepted[string(r.Value)]++
				})
				if len(accepted) == count {
					finish()
				}
				mu.Unlock()
			}
		})
	}
	workers.Wait()
	finish()
	require.Len(t, accepted, count)
	require.GreaterOrEqual(t, again, count/10)
	for value, times := range accepted {
		require.Equal(t, 1, times, value)
	}
}

// TestShareConsumersOfTwoMakesInOneGroup has our share consumer and franz-go's beside each other, on both brokers: each
// record is accepted once, whoever gets it.
func TestShareConsumersOfTwoMakesInOneGroup(t *testing.T) {
	t.Parallel()
	ottla := startOttla(t)
	for broker, addr := range map[string]string{"ottla": ottla.addr, "kafka": kafkaAddr} {
		t.Run(broker, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
			defer cancel()
			const count = 3000
			cl, p := fillQueue(ctx, t, addr, "mixed", "everybody", 0)
			defer p.Close()
			defer cl.Close()
			var mu sync.Mutex
			accepted, by := make(map[string]int), make(map[string]int)
			done, finish := context.WithCancel(ctx)
			defer finish()
			accept := func(who string, value []byte) {
				mu.Lock()
				defer mu.Unlock()
				accepted[string(value)]++
				by[who]++
				if len(accepted) == count {
					finish()
				}
			}
			var members sync.WaitGroup
			c, err := consumer.New(cl, consumer.ShareGroup("everybody"), consumer.Topics("mixed"))
			require.NoError(t, err)
			members.Go(func() {
				handle := func(_ context.Context, r consumer.Record) error { accept("ottla", r.Value); return nil }
				_ = c.Run(done, handle, consumer.DeadLettersPerMinute(10))
				if err := c.Close(); err != nil {
					t.Error(err)
				}
			})
			f, err := kgo.NewClient(kgo.SeedBrokers(addr), kgo.ShareGroup("everybody"), kgo.ConsumeTopics("mixed"), kgo.ShareMaxRecords(50))
			require.NoError(t, err)
			members.Go(func() {
				defer f.Close()
				for done.Err() == nil {
					f.PollFetches(done).EachRecord(func(r *kgo.Record) { r.Ack(kgo.AckAccept); accept("franz-go", r.Value) })
				}
			})
			for i := 0; i < count && done.Err() == nil; i++ { // slowly, so that both are there
				p.Produce(ctx, &kgo.Record{Value: fmt.Append(nil, i)}, nil)
				if i%100 == 0 {
					require.NoError(t, p.Flush(ctx))
					select {
					case <-time.After(300 * time.Millisecond):
					case <-done.Done():
					}
				}
			}
			require.NoError(t, p.Flush(ctx))
			members.Wait()
			require.Len(t, accepted, count)
			for value, times := range accepted {
				require.Equal(t, 1, times, value)
			}
			t.Log(by)
			require.Len(t, by, 2)
		})
	}
}
