package interop

import (
	"context"
	"database/sql"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	input "github.com/ottla-kafka/ottla/fakebroker/interop/internal/shapes"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
)

// inboxLoad is one run over a backlog, in which each record inserts a row in a transaction of its own.
type inboxLoad struct {
	b     *testing.B
	db    *sql.DB
	topic string
	group string

	left      atomic.Int64
	first     sync.Once
	began     time.Time // at the first record, so that joining the group does not count
	wall, cpu time.Duration
	done      context.CancelFunc
}

// insert is the handler. The clocks stop before the last commit, for both clients.
func (l *inboxLoad) insert(ctx context.Context, tx journal.Execer, key, value []byte) error {
	l.first.Do(func() { l.began, l.cpu = time.Now(), ownCPU(l.b) })
	_, err := tx.ExecContext(ctx, `INSERT INTO rows VALUES ($1, $2)`, key, value)
	if assert.NoError(l.b, err) && l.left.Add(-1) == 0 {
		l.wall, l.cpu = time.Since(l.began), ownCPU(l.b)-l.cpu
		l.done()
	}
	return err
}

func ownCPU(b *testing.B) time.Duration {
	var usage syscall.Rusage
	assert.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func (l *inboxLoad) withOttla(ctx context.Context) {
	cl, err := client.New(client.Seeds(kafkaAddr))
	require.NoError(l.b, err)
	defer cl.Close()
	j, err := journal.Open(ctx, cl, journal.Postgres(l.db), l.topic)
	require.NoError(l.b, err)
	defer j.Close()
	c, err := consumer.New(cl, consumer.Group(l.group), consumer.Topics(l.topic), consumer.From(consumer.Earliest))
	require.NoError(l.b, err)
	defer c.Close()
	err = j.Pipe(ctx, c, func(ctx context.Context, tx *journal.Tx, r consumer.Record) error {
		return l.insert(ctx, tx, r.Key, r.Value)
	})
	assert.ErrorIs(l.b, err, context.Canceled)
}

// withFranz has a goroutine for each partition. It moves the partition's position in the record's transaction, and so
// would skip a repeated record.
func (l *inboxLoad) withFranz(ctx context.Context) {
	cl, err := kgo.NewClient(kgo.SeedBrokers(kafkaAddr), kgo.ConsumerGroup(l.group), kgo.ConsumeTopics(l.topic),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()))
	require.NoError(l.b, err)
	defer cl.Close()
	transact := func(r *kgo.Record) error {
		tx, err := l.db.BeginTx(ctx, nil)
		if err != nil {
			return err
		}
		defer tx.Rollback()
		moved, err := tx.ExecContext(ctx, `UPDATE positions SET next = $2 WHERE partition = $1 AND next < $2`,
			r.Partition, r.Offset+1)
		if err != nil {
			return err
		}
		if n, err := moved.RowsAffected(); n == 0 {
			return err
		}
		if err := l.insert(ctx, tx, r.Key, r.Value); err != nil {
			return err
		}
		return tx.Commit()
	}
	franzByPartition(ctx, cl, func(_ int32, queue <-chan []*kgo.Record) {
		for records := range queue {
			for _, r := range records {
				if err := transact(r); ctx.Err() == nil {
					assert.NoError(l.b, err)
				}
			}
		}
	})
}

// BenchmarkInbox runs Journal.Pipe on Apache Kafka and PostgreSQL, beside a plain inbox on franz-go.
// It reports the medians of five rounds, in which the clients alternate. CPU time is that of this process.
func BenchmarkInbox(b *testing.B) {
	db, err := sql.Open("pgx", startPostgres(b))
	require.NoError(b, err)
	defer db.Close()
	db.SetMaxIdleConns(2 * copyPartitions)
	_, err = db.Exec(journal.PostgresSchema + `CREATE TABLE rows (key bytea, value bytea);
		CREATE TABLE positions (partition int PRIMARY KEY, next bigint)`)
	require.NoError(b, err)

	for _, of := range []struct {
		shape         input.Shape
		size, records int
	}{
		{input.Orders, 200, 6000}, {input.Orders, 10_000, 2400},
		{input.Parcels, 200, 6000}, {input.Parcels, 10_000, 2400},
	} {
		b.Run(fmt.Sprintf("%s/%dB", of.shape, of.size), func(b *testing.B) {
			topic, bytes := fmt.Sprint("inbox-", of.size, "-", time.Now().UnixNano()), 0
			cl := newClient(b, kafkaAddr)
			createTopic(b, cl, admin.NewTopic{Name: topic, Partitions: copyPartitions, Replicas: 1})
			p, err := producer.New(cl)
			require.NoError(b, err)
			values := of.shape.Values(of.records, of.size)
			for i := range of.records {
				r := producer.Record{Topic: topic, Key: of.shape.Key(i, true), Value: values.At(i)}
				for _, h := range of.shape.Headers(i) {
					r.Headers = append(r.Headers, h)
				}
				bytes += len(r.Value)
				require.NoError(b, p.Submit(b.Context(), r.To(int32(i%copyPartitions)), nil))
			}
			require.NoError(b, p.Close())

			var rates, cpus [2][]float64
			for round := range 10 {
				who := round % 2
				l := &inboxLoad{b: b, db: db, topic: topic, group: fmt.Sprint(topic, "-", round)}
				l.run([]func(context.Context){l.withOttla, l.withFranz}[who], of.records, bytes)
				rates[who] = append(rates[who], float64(of.records)/l.wall.Seconds())
				cpus[who] = append(cpus[who], l.cpu.Seconds()*1e6/float64(of.records))
			}
			b.Logf("records/s: Ottla %.0f, franz-go %.0f; µs of CPU: %.0f, %.0f", rates[0], rates[1], cpus[0], cpus[1])
			middle := func(all []float64) float64 { return slices.Sorted(slices.Values(all))[len(all)/2] }
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(middle(rates[0]), "records/s")
			b.ReportMetric(middle(rates[0])/middle(rates[1]), "rate-of-franz-go")
			b.ReportMetric(middle(cpus[0]), "cpu-µs/record")
			b.ReportMetric(middle(cpus[0])/middle(cpus[1]), "cpu-of-franz-go")
		})
	}
}

// run empties the tables, and lets a client read until the table has each record once.
func (l *inboxLoad) run(read func(context.Context), records, bytes int) {
	_, err := l.db.Exec(fmt.Sprintf(`TRUNCATE rows, positions;
		INSERT INTO positions SELECT generate_series(0, %d), 0; CHECKPOINT`, copyPartitions-1))
	require.NoError(l.b, err)
	l.left.Store(int64(records))
	handled, done := context.WithTimeout(l.b.Context(), 5*time.Minute)
	l.done = done

	ctx, stop := context.WithCancel(l.b.Context())
	var reader sync.WaitGroup
	reader.Go(func() {
		defer done()
		read(ctx)
	})
	defer reader.Wait()
	defer stop()
	<-handled.Done()
	require.Zero(l.b, l.left.Load(), "records that are not handled")

	var rows, keys, size int
	eventually(l.b, "the last transactions commit", func() bool {
		row := l.db.QueryRow(`SELECT count(*), count(DISTINCT key), sum(length(value)) FROM rows`)
		require.NoError(l.b, row.Scan(&rows, &keys, &size))
		return rows >= records
	})
	require.Equal(l.b, []int{records, records, bytes}, []int{rows, keys, size}, "rows, keys and bytes")
}
