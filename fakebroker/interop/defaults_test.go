package interop

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

func TestDefaultsLoseNothing(t *testing.T) {
	t.Parallel()
	defaultsLoseNothing(t, newClient(t, kafkaAddr), kafkaAddr)
}

// defaultsLoseNothing runs a job that sets only its group, its topic and UntilEnd, after each kind of input.
func defaultsLoseNothing(t *testing.T, cl *client.Client, _ string) {
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	const topic = "defaults-orders"
	createTopic(t, cl, admin.NewTopic{Name: topic, Partitions: 1, Replicas: 1})
	p, err := producer.New(cl)
	require.NoError(t, err)
	defer p.Close()
	write := func(n int) {
		for range n {
			require.NoError(t, p.Submit(ctx, producer.Record{Topic: topic}, nil))
		}
		require.NoError(t, p.Flush(ctx))
	}
	job := func(handle consumer.Handler) {
		c, err := consumer.New(cl, consumer.Group(topic), consumer.Topics(topic), consumer.UntilEnd())
		require.NoError(t, err)
		require.NoError(t, c.Run(ctx, handle))
		require.NoError(t, c.Close())
	}
	var done atomic.Int64

	write(700)
	job(counting(&done))
	require.EqualValues(t, 700, done.Swap(0), "a group without an offset")

	write(1000)
	_, err = admin.New(cl).DeleteRecords(ctx, map[admin.TopicPartition]int64{{Topic: topic}: 701})
	require.NoError(t, err)
	job(counting(&done))
	require.EqualValues(t, 999, done.Swap(0), "retention has deleted one unread record")

	write(1)
	s, err := txn.New(ctx, cl, topic)
	require.NoError(t, err)
	defer s.Close()
	tx, err := s.Begin(ctx)
	require.NoError(t, err)
	for range 10 {
		require.NoError(t, tx.Submit(ctx, producer.Record{Topic: topic}, nil))
	}
	require.NoError(t, tx.Flush(ctx))
	write(100)
	job(func(ctx context.Context, r consumer.Record) error {
		if done.Add(1) == 1 { // the job has its end by now, and would reach the last stable offset within that time
			time.AfterFunc(time.Second, func() { _ = tx.Abort(context.WithoutCancel(ctx)) })
		}
		return nil
	})
	require.EqualValues(t, 101, done.Load(), "ten records between those were open, and then aborted")
}

func TestDefaultsReadARecreatedTopic(t *testing.T) {
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) {
			s := newChanging(t)
			orders := s.topic("orders", 1)
			s.write(orders, 0, 300)
			var done atomic.Int64
			c, err := consumer.New(newClient(t, kafkaAddr, client.AutoCreateTopics(false)), consumer.Group(s.name),
				consumer.Topics(orders), consumer.GroupProtocol(protocol))
			require.NoError(t, err)
			s.run(c, counting(&done))
			s.await("the old topic", func() bool { return done.Load() == 300 })

			_, err = s.admin.DeleteTopics(s.ctx, orders)
			require.NoError(t, err)
			s.topic("orders", 1)
			s.write(orders, 0, 700)
			s.await("the new topic", func() bool { return done.Load() >= 1000 })
			require.NoError(t, c.Close())
			require.EqualValues(t, 700, s.offset(orders, 0).Offset)
		})
	}
}
