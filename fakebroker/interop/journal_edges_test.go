package interop

import (
	"context"
	"database/sql"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/otelkafka"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/txn/journal/pgxjournal"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// outboxSetup is how a service reaches its PostgreSQL.
type outboxSetup struct{ pgx, bouncer, serializable bool }

var outboxSetups = map[string]outboxSetup{"sql": {}, "pgx": {pgx: true},
	"pgx, PgBouncer": {pgx: true, bouncer: true}, "sql, SERIALIZABLE": {serializable: true}}

// outboxShop has a PostgreSQL of its own, and a topic in Apache Kafka.
type outboxShop struct {
	outboxSetup
	t      *testing.T
	server *postgresServer
	owner  *sql.DB
	dsn    string // of the pods
	name   string // of the journal and the topic
}

func inEachOutboxSetup(t *testing.T, test func(*outboxShop)) {
	var all sync.WaitGroup // they mostly wait, and t.Parallel would run only as many as there are cores
	for name, setup := range outboxSetups {
		all.Go(func() { t.Run(name, func(t *testing.T) { test(newOutboxShop(t, setup)) }) })
	}
	all.Wait()
}

func newOutboxShop(t *testing.T, setup outboxSetup) *outboxShop {
	s := &outboxShop{outboxSetup: setup, t: t, server: emptyPostgres(t, reserve(t, 1)), name: fmt.Sprintf("journal-%08x", rand.Uint32())}
	s.dsn = s.server.dsn("ottla", "postgres")
	s.owner = openDatabase(t, "pgx", s.dsn)
	execSQL(t, s.owner, journal.PostgresSchema+accountsTable)
	if s.serializable {
		s.dsn += "&default_transaction_isolation=serializable"
	}
	if s.bouncer {
		s.dsn = postgresURL("ottla", s.server.pgBouncer("ottla"), "postgres") + "&default_query_exec_mode=exec"
	}
	createTopic(t, newClient(t, kafkaAddr), admin.NewTopic{Name: s.name, Partitions: 3})
	return s
}

// open returns a pod whose pools have four connections, which is the default of pgxpool.
func (s *outboxShop) open(cl *client.Client, opts ...journal.Option) (accounts, error) {
	pool, err := pgxpool.New(context.Background(), s.dsn+"&pool_max_conns=4")
	require.NoError(s.t, err)
	s.t.Cleanup(pool.Close)
	a := accounts{db: openDatabase(s.t, "pgx", s.dsn), pool: pool, topic: s.name, statement: nextVersion}
	a.db.SetMaxOpenConns(4)
	a.db.SetMaxIdleConns(4)
	tables := journal.Postgres(a.db)
	if s.pgx {
		tables = pgxjournal.Postgres(pool)
	}
	a.j, err = journal.Open(s.t.Context(), cl, tables, s.name, opts...)
	if err == nil {
		s.t.Cleanup(func() { abandonJournal(a.j) })
	}
	return a, err
}

func (s *outboxShop) start(cl *client.Client, opts ...journal.Option) accounts {
	a, err := s.open(cl, opts...)
	require.NoError(s.t, err)
	return a
}

// abandonJournal closes it without a wait for its rows.
func abandonJournal(j *journal.Journal) {
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = j.Shutdown(ended)
}

// order changes an account with Do, Commit or Add of the setup's library.
func (s *outboxShop) order(ctx context.Context, a accounts, call, key string) error {
	if s.pgx {
		call = "pgx " + call
	}
	return journalWays[call](a, ctx, key)
}

// The pod that is not the sender has 32 callers for its four connections, so each connection always has a queue.
func TestOutboxTakesOrdersAfterARestartOfPostgres(t *testing.T) {
	long(t)
	inEachOutboxSetup(t, func(s *outboxShop) {
		s.start(newClient(s.t, kafkaAddr))
		pod := s.start(newClient(s.t, kafkaAddr))
		var taken atomic.Int64
		var callers sync.WaitGroup
		running, stop := context.WithCancel(s.t.Context())
		defer callers.Wait()
		defer stop()
		for i := range 32 {
			callers.Go(func() {
				for running.Err() == nil {
					ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
					if s.order(ctx, pod, "Add", fmt.Sprint("account-", i)) == nil {
						taken.Add(1)
					} else {
						time.Sleep(10 * time.Millisecond)
					}
					cancel()
				}
			})
		}
		// A pod whose calls each wait a second for another connection takes at most 240 orders in a minute.
		rate := func() float64 {
			before := taken.Load()
			eventually(s.t, "the pod takes an order", func() bool { return taken.Load() > before })
			before, began := taken.Load(), time.Now()
			eventually(s.t, "the pod takes 1,000 orders", func() bool { return taken.Load() >= before+1000 })
			return float64(taken.Load()-before) / time.Since(began).Seconds()
		}

		before := rate()
		s.server.crash()
		s.server.start(s.server.port)
		s.t.Logf("%.0f orders a second before the restart, and %.0f after it", before, rate())
		stop()
		callers.Wait()
		s.owner = openDatabase(s.t, "pgx", s.server.dsn("ottla", "postgres"))
		awaitEmptyOutbox(s.t, s.owner)
		compareAccounts(s.t, s.owner, kafkaAddr, s.name)
	})
}

// The pods lose their cluster, and 50 orders wait. The operator does what the error of Open says.
func TestOutboxMovesToAStandbyCluster(t *testing.T) {
	long(t)
	standby := startSmallKafka(t, nil, nil).addr
	inEachOutboxSetup(t, func(s *outboxShop) {
		cl := newClient(s.t, kafkaAddr)
		pod := s.start(cl)
		require.NoError(s.t, s.order(s.t.Context(), pod, "Do", "sent"))
		require.NoError(s.t, pod.j.Close())
		execSQL(s.t, s.owner, `DELETE FROM accounts`)

		pod = s.start(newClient(s.t, fmt.Sprint("127.0.0.1:", reserve(s.t, 1))))
		for i := range 50 {
			require.NoError(s.t, s.order(s.t.Context(), pod, "Add", fmt.Sprint("account-", i%5)))
		}
		abandonJournal(pod.j)
		require.Equal(s.t, 50, count(s.t, s.owner, `SELECT count(*) FROM ottla_outbox`))

		cl = newClient(s.t, standby)
		createTopic(s.t, cl, admin.NewTopic{Name: s.name, Partitions: 3})
		_, err := s.open(cl)
		require.ErrorContains(s.t, err, "run: UPDATE")
		_, advice, _ := strings.Cut(err.Error(), "run: ")
		execSQL(s.t, s.owner, advice)
		s.start(cl)
		awaitEmptyOutbox(s.t, s.owner)
		compareAccounts(s.t, s.owner, standby, s.name)
	})
}

// A transaction has 1,000 good records, and one without a key for a compacted topic. OTTLA_EFFORT sets for how many
// seconds it is held.
func TestHeldRecordsOfTheOutboxTakeFewOffsets(t *testing.T) {
	long(t)
	const good = 1000
	held := time.Duration(wiretest.Amount(t, 10)) * time.Second
	inEachOutboxSetup(t, func(s *outboxShop) {
		ctx, cl, compacted := s.t.Context(), newClient(s.t, kafkaAddr), s.name+"-compacted"
		createTopic(s.t, cl, admin.NewTopic{Name: compacted, Partitions: 1, Configs: map[string]string{"cleanup.policy": "compact"}})
		pod := s.start(cl)
		var records []producer.Record
		for i := range good {
			records = append(records, producer.Record{Topic: s.name, Key: fmt.Append(nil, i), Value: []byte("1")})
		}
		tx, err := pod.db.BeginTx(ctx, nil)
		require.NoError(s.t, err)
		_, err = tx.Exec(`INSERT INTO accounts SELECT i, 1 FROM generate_series(0, $1::INT - 1) i`, good)
		require.NoError(s.t, err)
		require.NoError(s.t, pod.j.Commit(ctx, tx, append(records, producer.Record{Topic: compacted}), journal.NoWait()))
		eventually(s.t, "the row is held", func() bool { return count(s.t, s.owner, `SELECT count(held) FROM ottla_outbox`) == 1 })
		time.Sleep(held)

		offsets := 0
		for p := range int32(3) {
			found, err := admin.New(cl).ListOffsets(ctx, admin.Latest, admin.TopicPartition{Topic: s.name, Partition: p})
			require.NoError(s.t, err)
			offsets += int(found[0].Offset)
		}
		s.t.Logf("%d offsets in %s", offsets, held)
		require.LessOrEqual(s.t, offsets, good+3, "the first attempt, and its markers")

		_, err = admin.New(cl).AlterConfigs(ctx, admin.ConfigChange{Resource: admin.TopicConfigs(compacted), Name: "cleanup.policy", Value: "delete"})
		require.NoError(s.t, err)
		awaitEmptyOutbox(s.t, s.owner)
		compareAccounts(s.t, s.owner, kafkaAddr, s.name)
	})
}

// Each request has its own trace, whose id is its record's key. Another pod sends the records. Pipe then copies them.
func TestOutboxKeepsTheTraceOfARequest(t *testing.T) {
	long(t)
	inEachOutboxSetup(t, func(s *outboxShop) {
		tracing := sdktrace.NewTracerProvider()
		opts := []otelkafka.Option{otelkafka.TracerProvider(tracing), otelkafka.Propagator(propagation.TraceContext{})}
		cl, copies := newClient(s.t, kafkaAddr), s.name+"-copies"
		createTopic(s.t, cl, admin.NewTopic{Name: copies, Partitions: 1})
		s.start(cl, journal.Producer(otelkafka.Producer(cl, opts...)))
		pod := s.start(cl, journal.Producer(otelkafka.Producer(cl, opts...)))
		for _, call := range []string{"Do", "Add", "Commit"} {
			ctx, span := tracing.Tracer("shop").Start(s.t.Context(), call)
			require.NoError(s.t, s.order(ctx, pod, call, span.SpanContext().TraceID().String()))
			span.End()
		}
		requireTraces := func(topic string, n int) {
			awaitEmptyOutbox(s.t, s.owner)
			records := committedRecords(s.t, kafkaAddr, topic)
			require.Len(s.t, records, n)
			for _, r := range records {
				require.Len(s.t, r.Headers, 1)
				require.Contains(s.t, string(r.Headers[0].Value), "00-"+string(r.Key)+"-")
			}
		}
		requireTraces(s.name, 3)

		c, err := consumer.New(cl, consumer.Group(s.name), consumer.Topics(s.name), consumer.UntilEnd(), otelkafka.Consumer(cl, opts...))
		require.NoError(s.t, err)
		defer c.Close()
		copyOf := func(r consumer.Record) producer.Record { return producer.Record{Topic: copies, Key: r.Key} } // without its headers
		if s.pgx {
			err = pgxjournal.Pipe(s.t.Context(), pod.j, c, func(ctx context.Context, tx pgxjournal.Tx, r consumer.Record) error {
				return pgxjournal.Add(ctx, pod.j, tx, copyOf(r))
			})
		} else {
			err = pod.j.Pipe(s.t.Context(), c, func(_ context.Context, tx *journal.Tx, r consumer.Record) error { return tx.Submit(copyOf(r)) })
		}
		require.NoError(s.t, err)
		requireTraces(copies, 3)
	})
}
