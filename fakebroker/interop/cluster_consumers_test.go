//go:build explore

package interop

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/baddays"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
)

// Apache Kafka keeps offsets for a minute here, which stands for its week.
func TestClusterHasQuietWeeksAndOutages(t *testing.T) {
	needsClusterStage(t)
	k := startSmallKafka(t, nil, []string{"offsets.retention.minutes=1", "offsets.retention.check.interval.ms=1000",
		"share.coordinator.state.topic.replication.factor=1", "share.coordinator.state.topic.min.isr=1"})
	cl, err := client.New(client.Seeds(k.addr))
	require.NoError(t, err)
	defer cl.Close()
	p, err := producer.New(cl)
	require.NoError(t, err)
	write := func(t *testing.T, topic string, n int) {
		for i := range n {
			_, err := p.Send(t.Context(), producer.Record{Topic: topic, Value: fmt.Append(nil, i)})
			require.NoError(t, err)
		}
	}
	readFor := func(t *testing.T, d time.Duration, name string, from consumer.Where,
		read func(context.Context, *consumer.Consumer) error) {
		c, err := consumer.New(cl, consumer.Group(name), consumer.Topics(name), consumer.From(from),
			consumer.GroupProtocol("consumer"), consumer.Isolation(consumer.ReadCommitted))
		require.NoError(t, err)
		ctx, cancel := context.WithTimeout(t.Context(), d)
		defer cancel()
		require.ErrorIs(t, read(ctx, c), context.DeadlineExceeded)
		require.NoError(t, c.Close())
	}
	const quiet, stop, again = 100 * time.Second, 5 * time.Second, 20 * time.Second

	scenarios := map[string]func(*testing.T){
		"run": func(t *testing.T) {
			var handled atomic.Int64
			run := func(ctx context.Context, c *consumer.Consumer) error {
				return c.Run(ctx, func(context.Context, consumer.Record) error {
					handled.Add(1)
					return nil
				})
			}
			readFor(t, quiet, "run", consumer.Latest, run)
			write(t, "run", 10)
			time.Sleep(stop)
			readFor(t, again, "run", consumer.Latest, run)
			require.EqualValues(t, 10, handled.Load())
		},
		"pipe": func(t *testing.T) {
			s, err := txn.New(t.Context(), cl, "pipe")
			require.NoError(t, err)
			var committed int
			passOn := func(ctx context.Context, tx *txn.Tx, r consumer.Record) error {
				return tx.Submit(ctx, producer.Record{Topic: "results", Value: r.Value}, nil)
			}
			pipe := func(ctx context.Context, c *consumer.Consumer) error {
				return s.Pipe(ctx, c, passOn, txn.OnCommit(func(n int) { committed += n }))
			}
			write(t, "pipe", 100)
			readFor(t, quiet, "pipe", consumer.Earliest, pipe)
			time.Sleep(stop)
			readFor(t, again, "pipe", consumer.Earliest, pipe)
			require.Equal(t, 100, committed)
		},
		"pool": func(t *testing.T) {
			_, err := admin.New(cl).AlterConfigs(t.Context(), admin.ConfigChange{
				Resource: admin.GroupConfigs("pool"), Op: admin.SetConfig, Name: "share.auto.offset.reset", Value: "earliest"})
			require.NoError(t, err)
			write(t, "pool", 100)
			c, err := consumer.New(cl, consumer.ShareGroup("pool"), consumer.Topics("pool"))
			require.NoError(t, err)
			defer c.Close()

			var done atomic.Int64
			up := sync.OnceValue(func() time.Time { return time.Now().Add(45 * time.Second) }) // longer than a lock
			ctx, cancel := context.WithTimeout(t.Context(), quiet)
			defer cancel()
			_ = baddays.Pool(ctx, c, p, func(context.Context, consumer.Record) error {
				if time.Now().Before(up()) {
					return errors.New("the database is down")
				}
				done.Add(1)
				return nil
			})
			ends, err := c.EndOffsets(t.Context(), consumer.TopicPartition{Topic: "orders-dead"})
			require.NoError(t, err)
			dead := ends[consumer.TopicPartition{Topic: "orders-dead"}]
			t.Logf("%d jobs are done, and %d are dead letters", done.Load(), dead)
			require.EqualValues(t, 100, done.Load()+dead)
			require.LessOrEqual(t, dead, int64(10))
		},
	}

	for _, name := range []string{"run", "pipe", "pool", "results", "orders-dead"} {
		_, err := admin.New(cl).CreateTopics(t.Context(), admin.NewTopic{Name: name, Partitions: 1})
		require.NoError(t, err)
	}
	var all sync.WaitGroup
	for name, scenario := range scenarios {
		all.Go(func() { t.Run(name, scenario) })
	}
	all.Wait()
}
