package interop

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

const copyPartitions = 6

// copyLoad is one load of a backlog into an empty table.
type copyLoad struct {
	b     *testing.B
	pool  *pgxpool.Pool
	topic string
	batch int

	left  atomic.Int64
	first sync.Once
	began time.Time // when the first batch had arrived, so that joining the group does not count
	done  context.CancelFunc
}

// write stores n rows with the position of their partition.
func (l *copyLoad) write(partition int32, next int64, n int, row func(i int) ([]any, error)) error {
	l.first.Do(func() { l.began = time.Now() })
	ctx := context.Background()
	err := pgx.BeginFunc(ctx, l.pool, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `INSERT INTO positions VALUES ($1, $2) ON CONFLICT (partition) DO UPDATE SET next = $2`, partition, next)
		if err == nil {
			_, err = tx.CopyFrom(ctx, pgx.Identifier{"rows"}, []string{"key", "value"}, pgx.CopyFromSlice(n, row))
		}
		return err
	})
	if assert.NoError(l.b, err) && l.left.Add(int64(-n)) == 0 {
		l.done()
	}
	return err
}

// position needs no topic id, because each load starts with an empty table.
func (l *copyLoad) position(ctx context.Context, tp consumer.TopicPartition) (s consumer.Stored, err error) {
	err = l.pool.QueryRow(ctx, `SELECT coalesce(max(next), 0) FROM positions WHERE partition = $1`, tp.Partition).Scan(&s.Next)
	return s, err
}

func (l *copyLoad) withOttla(ctx context.Context, group string) {
	cl, err := client.New(client.Seeds(kafkaAddr))
	require.NoError(l.b, err)
	defer cl.Close()
	c, err := consumer.New(cl, consumer.Group(group), consumer.Topics(l.topic),
		consumer.StoredOffset(l.position))
	require.NoError(l.b, err)
	err = c.RunBatches(ctx, func(_ context.Context, batch []consumer.Record) error {
		last := &batch[len(batch)-1]
		return l.write(last.Partition, last.Offset+1, len(batch), func(i int) ([]any, error) { return []any{batch[i].Key, batch[i].Value}, nil })
	}, consumer.PerPartition(), consumer.Concurrency(copyPartitions), consumer.BatchRecords(l.batch), consumer.BatchBytes(50<<20))
	require.ErrorIs(l.b, err, context.Canceled)
}

// withFranz has a goroutine for each partition, which fills batches of the same size. It commits nothing to the group.
func (l *copyLoad) withFranz(ctx context.Context, group string) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(kafkaAddr), kgo.ConsumerGroup(group), kgo.ConsumeTopics(l.topic),
		kgo.DisableAutoCommit(), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	require.NoError(l.b, err)
	defer cl.Close()
	franzByPartition(ctx, cl, func(partition int32, queue <-chan []*kgo.Record) {
		var waiting []*kgo.Record
		for more := range queue {
			for waiting = append(waiting, more...); len(waiting) >= l.batch; waiting = waiting[l.batch:] {
				_ = l.write(partition, waiting[l.batch-1].Offset+1, l.batch, func(i int) ([]any, error) {
					return []any{waiting[i].Key, waiting[i].Value}, nil
				})
			}
		}
	})
}

// franzByPartition polls until ctx ends. Each partition has a goroutine that calls write with the queue of its records.
func franzByPartition(ctx context.Context, cl *kgo.Client, write func(partition int32, queue <-chan []*kgo.Record)) {
	var writers sync.WaitGroup
	defer writers.Wait()
	queues := make([]chan []*kgo.Record, copyPartitions)
	for partition := range queues {
		queues[partition] = make(chan []*kgo.Record, 5)
		defer close(queues[partition])
		writers.Go(func() { write(int32(partition), queues[partition]) })
	}
	for ctx.Err() == nil {
		cl.PollFetches(ctx).EachPartition(func(p kgo.FetchTopicPartition) {
			if len(p.Records) > 0 {
				queues[p.Partition] <- p.Records
			}
		})
	}
}

// BenchmarkSink loads a backlog from Apache Kafka with PostgreSQL's COPY. It reports the medians of five rounds, in which
// the clients alternate.
func BenchmarkSink(b *testing.B) {
	pool, err := pgxpool.New(b.Context(), startPostgres(b)+"&pool_max_conns=8")
	require.NoError(b, err)
	defer pool.Close()
	for _, of := range []struct{ size, records, batch int }{{200, 1_200_000, 10_000}, {200, 600_000, 500}, {1500, 180_000, 2000}} {
		b.Run(fmt.Sprint(of.size, "B_by_", of.batch), func(b *testing.B) {
			topic := fmt.Sprint("copy-", of.size, "-", of.batch)
			cl := newClient(b, kafkaAddr)
			createTopic(b, cl, admin.NewTopic{Name: topic, Partitions: copyPartitions, Replicas: 1})
			p, err := producer.New(cl)
			require.NoError(b, err)
			for i := range of.records {
				r := producer.Record{Topic: topic, Key: fmt.Append(nil, i), Value: fmt.Appendf(nil, "%0*d", of.size, i)}
				require.NoError(b, p.Submit(b.Context(), r.To(int32(i%copyPartitions)), nil))
			}
			require.NoError(b, p.Close())

			var rates [2][]float64
			for round := range 10 {
				_, err := pool.Exec(b.Context(), `DROP TABLE IF EXISTS rows, positions;
					CREATE TABLE rows (key bytea, value bytea); CREATE TABLE positions (partition int PRIMARY KEY, next bigint); CHECKPOINT`)
				require.NoError(b, err)
				ctx, cancel := context.WithCancel(b.Context())
				var took time.Duration
				l := &copyLoad{b: b, pool: pool, topic: topic, batch: of.batch}
				l.left.Store(int64(of.records))
				l.done = func() { took = time.Since(l.began); cancel() }
				[]func(context.Context, string){l.withOttla, l.withFranz}[round%2](ctx, fmt.Sprint(topic, "-", round))
				rates[round%2] = append(rates[round%2], float64(of.records)/took.Seconds())
			}
			slices.Sort(rates[0])
			slices.Sort(rates[1])
			b.Logf("rows/s: Ottla %.0f, franz-go %.0f", rates[0], rates[1])
			b.ReportMetric(rates[0][2], "rows/s")
			b.ReportMetric(rates[0][2]/rates[1][2], "of-franz-go")
		})
	}
}
