//go:build unix

package journals

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/txn/journal/pgxjournal"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// inbox makes an invoice of each order. Its handler first runs the statement that before returns.
func (s *shop) inbox(j *journal.Journal, w way, before func() string) error {
	c := s.consumer()
	defer c.Close()
	ctx, cancel := context.WithCancel(s.t.Context()) // without a deadline, as in a service
	defer time.AfterFunc(time.Minute, cancel).Stop()
	return s.makeInvoices(ctx, j, w, c, before)
}

func (s *shop) makeInvoices(ctx context.Context, j *journal.Journal, w way, c *consumer.Consumer, before func() string) error {
	statements := func(r consumer.Record) string {
		return fmt.Sprintf(`%s; INSERT INTO invoices (id) VALUES ('%s')`, before(), r.Value)
	}
	if w.pgx {
		return pgxjournal.Pipe(ctx, j, c, func(ctx context.Context, tx pgxjournal.Tx, r consumer.Record) error {
			_, err := tx.Exec(ctx, statements(r))
			return err
		})
	}
	return j.Pipe(ctx, c, func(ctx context.Context, tx *journal.Tx, r consumer.Record) error {
		_, err := tx.ExecContext(ctx, statements(r))
		return err
	})
}

func (s *shop) requirePipeOutlivesItsConnection() {
	for i, w := range []way{{}, {pgx: true}} {
		j := s.open(w)
		require.NoError(s.t, s.order(j, w, "orders", "a"))
		s.requireAccounts(i + 1)
		calls := 0
		err := s.inbox(j, w, func() string {
			if calls++; calls == 1 {
				return `SELECT pg_terminate_backend(pg_backend_pid())`
			}
			return `SELECT 1 / 0`
		})
		require.ErrorAs(s.t, err, new(*txn.HandlerError))
		require.ErrorContains(s.t, err, "division by zero")
		require.Equal(s.t, 2, calls, "only the lost connection is repeated")
		require.NoError(s.t, s.inbox(j, w, func() string { return `SELECT 1` }))
		require.Equal(s.t, i+1, s.count(`SELECT count(*) FROM invoices`))
	}
}

// lossyInbox is a Pipe whose database loses the transactions of its last records, as in the promotion of a lagging replica.
type lossyInbox struct {
	*shop
	p     *producer.Producer
	start func() (stop func())
}

// withSixInvoices starts the consumer with the default From, which is the end of the log.
func (s *shop) withSixInvoices(w way) (in lossyInbox, stop func()) {
	j := s.open(w)
	p, err := producer.New(s.cl)
	require.NoError(s.t, err)
	c, err := consumer.New(s.cl, consumer.Group("billing"), consumer.Assign("orders", 0))
	require.NoError(s.t, err)
	require.NoError(s.t, c.Seek(firstOrders, consumer.Earliest))

	in = lossyInbox{s, p, func() func() {
		ctx, cancel := context.WithCancel(s.t.Context())
		ended := make(chan error, 1)
		go func() { ended <- s.makeInvoices(ctx, j, w, c, func() string { return `SELECT 1` }) }()
		return func() {
			cancel()
			require.NotErrorAs(s.t, <-ended, new(*txn.HandlerError), "a repeated record violates the primary key")
		}
	}}
	stop = in.start()
	in.send(0, 6, 6)
	return in, stop
}

var firstOrders = consumer.TopicPartition{Topic: "orders"}

// send writes some orders, and waits until there are so many invoices.
func (in lossyInbox) send(from, to, invoices int) {
	for i := from; i < to; i++ {
		require.NoError(in.t, in.p.Submit(in.t.Context(), producer.Record{Topic: "orders", Value: fmt.Append(nil, i)}.To(0), nil))
	}
	all := func() bool { return in.count(`SELECT count(*) FROM invoices`) == invoices }
	require.Eventually(in.t, all, time.Minute, 10*time.Millisecond, "%d invoices", invoices)
}

const forgetThreeRecords = `DELETE FROM invoices WHERE id >= '3'; UPDATE ottla_journal_position SET next = 3 WHERE part = 0`

func (s *shop) requirePipeHandlesLostRecordsAgain() {
	in, stop := s.withSixInvoices(way{pgx: true})
	defer stop()
	s.exec(forgetThreeRecords)
	in.send(6, 8, 8)
	s.exec(`DELETE FROM invoices; DELETE FROM ottla_journal_position`)
	in.send(8, 10, 10)
}

func (s *shop) requireTheNextPipeHandlesLostRecordsAgain() {
	in, stop := s.withSixInvoices(way{})
	stop()
	s.exec(forgetThreeRecords)
	defer in.start()()
	in.send(6, 10, 10)
}

func (s *shop) requirePipeGoesOnIfLostRecordsAreDeleted() {
	in, stop := s.withSixInvoices(way{})
	defer stop()
	_, err := admin.New(s.cl).DeleteRecords(s.t.Context(), map[admin.TopicPartition]int64{{Topic: "orders"}: 5})
	require.NoError(s.t, err)
	s.exec(forgetThreeRecords)
	in.send(6, 10, 8) // without 3 and 4
}

// The first deadline of a statement is a second here.
func TestDeadlines(t *testing.T) {
	onlyWithFullEffort(t)
	for name, test := range map[string]func(*shop, way, *endpoint){
		"slow statements":  (*shop).requireSlowStatementsFinish,
		"long transaction": (*shop).requireLocksAreAwaited,
		"silent inbox":     (*shop).requireInboxOutlivesSilence,
		"silent pool":      (*shop).requireSilentConnectionsLeaveThePool,
		"silent commit":    (*shop).requireSilentCommitIsResolved,
	} {
		for _, w := range []way{{}, {pgx: true}} {
			t.Run(fmt.Sprint(name, "/pgx=", w.pgx), func(t *testing.T) {
				t.Parallel()
				s, address := &shop{t: t}, newEndpoint(t, emptyServer(t))
				s.connect(address.dsn("ottla"))
				s.exec(journal.PostgresSchema + shopTables + slowFunction)
				s.k, s.cl = startCluster(t, fakebroker.Topic("orders", 1))
				test(s, w, address)
			})
		}
	}
}

const slowFunction = `CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(3); RETURN NULL; END';`

const slowCommits = `CREATE CONSTRAINT TRIGGER slow AFTER INSERT ON accounts INITIALLY DEFERRED
	FOR EACH ROW EXECUTE FUNCTION slow();`

func (s *shop) requireSlowStatementsFinish(w way, _ *endpoint) {
	s.exec(slowCommits + `CREATE TRIGGER slow AFTER INSERT OR DELETE ON ottla_outbox FOR EACH ROW EXECUTE FUNCTION slow()`)
	j := s.open(w, shortLease)
	require.NoError(s.t, s.order(j, w, "orders", "a"))
	s.requireAccounts(1)
	calls := 0
	require.NoError(s.t, s.inbox(j, w, func() string {
		calls++
		return `SELECT pg_sleep(4)`
	}))
	require.Equal(s.t, 1, calls)
}

func (s *shop) requireLocksAreAwaited(w way, _ *endpoint) {
	j := s.open(w, shortLease)
	migration, err := s.db.Begin()
	require.NoError(s.t, err)
	_, err = migration.Exec(`LOCK ottla_outbox`)
	require.NoError(s.t, err)
	time.AfterFunc(8*time.Second, func() { _ = migration.Rollback() })
	var calls sync.WaitGroup
	calls.Go(func() { assert.NoError(s.t, s.order(j, w, "orders", "a")) })
	s.with("").open(w, shortLease)
	calls.Wait()
	s.requireAccounts(1)
}

func (s *shop) requireInboxOutlivesSilence(w way, address *endpoint) {
	j := s.open(w, shortLease)
	require.NoError(s.t, s.order(j, w, "orders", "a"))
	s.requireAccounts(1)
	require.NoError(s.t, s.inbox(j, w, sync.OnceValue(func() string {
		address.silence()
		address.lead(address.to)
		return `SELECT 1`
	})))
	require.Equal(s.t, 1, s.with("").count(`SELECT count(*) FROM invoices`))
}

// Requests with a deadline of 4 s occupy the whole pool when its address goes silent.
func (s *shop) requireSilentConnectionsLeaveThePool(w way, address *endpoint) {
	size := int(s.pool.Config().MaxConns)
	s.db.SetMaxOpenConns(size)
	j := s.open(w)
	var begun, calls sync.WaitGroup
	begun.Add(size)
	silence := sync.OnceFunc(func() {
		begun.Wait()
		address.silence()
		address.lead(address.to)
	})
	for range size {
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(s.t.Context(), 4*time.Second)
			defer cancel()
			assert.Error(s.t, selectOneAfter(ctx, j, w, func() {
				begun.Done()
				silence()
			}))
		})
	}
	calls.Wait()

	began := time.Now()
	require.NoError(s.t, selectOneAfter(s.t.Context(), j, w, func() {}))
	require.Less(s.t, time.Since(began), 10*time.Second, "pgx needs 15 s to close a silent connection")
}

func selectOneAfter(ctx context.Context, j *journal.Journal, w way, first func()) error {
	if w.pgx {
		return pgxjournal.Do(ctx, j, func(ctx context.Context, tx pgxjournal.Tx) error {
			first()
			_, err := tx.Exec(ctx, `SELECT 1`)
			return err
		})
	}
	return j.Do(ctx, func(ctx context.Context, tx *journal.Tx) error {
		first()
		_, err := tx.ExecContext(ctx, `SELECT 1`)
		return err
	})
}

// orderIntoSilence starts an order, and silences all connections when the order waits for that event in PostgreSQL.
func (s *shop) orderIntoSilence(j *journal.Journal, w way, address *endpoint, waitEvent string) <-chan error {
	result := make(chan error, 1)
	go func() { result <- s.order(j, w, "orders", "a") }()
	s.await(`SELECT count(*) FROM pg_stat_activity WHERE wait_event = '`+waitEvent+`'`, 1)
	address.silence()
	address.lead(address.to)
	return result
}

func (s *shop) requireSilentCommitIsResolved(w way, address *endpoint) {
	s.exec(slowCommits)
	require.NoError(s.t, <-s.orderIntoSilence(s.open(w, shortLease), w, address, "PgSleep"))
	s.with("").requireAccounts(1)
}

// Commits fail, and calls end at any moment. OTTLA_EFFORT sets the number of orders.
func TestSQLiteSendsOnlyWhatItCommits(t *testing.T) {
	orders := int64(wiretest.Amount(t, 400))
	s := &shop{t: t, db: openSQLite(t, filepath.Join(t.TempDir(), "db"))}
	s.db.SetMaxOpenConns(1) // so that a waiting call comes before the lookup
	s.exec(journal.SQLiteSchema +
		`CREATE TABLE orders (id INTEGER PRIMARY KEY, parent INTEGER REFERENCES orders DEFERRABLE INITIALLY DEFERRED);
		CREATE INDEX parents ON orders (parent)`)
	s.k, s.cl = startCluster(t, fakebroker.Topic("orders", 1))
	j, err := journal.Open(t.Context(), s.cl, journal.SQLite(s.db), "orders")
	require.NoError(t, err)

	results := make([]error, orders+1)
	var next atomic.Int64
	var calls sync.WaitGroup
	for range 4 {
		calls.Go(func() {
			for id := next.Add(1); id <= orders; id = next.Add(1) {
				results[id] = riskyOrder(t.Context(), j, id)
			}
		})
	}
	calls.Wait()
	require.NoError(t, j.Close())

	var ids string
	require.NoError(t, s.db.QueryRow(`SELECT group_concat(id, ' ') FROM orders`).Scan(&ids))
	stored := map[string]bool{}
	for id := range strings.FieldsSeq(ids) {
		stored[id] = true
	}
	for i, err := range results[1:] {
		if !errors.Is(err, journal.ErrOutcomeUnknown) {
			require.Equal(t, err == nil, stored[fmt.Sprint(i+1)], "order %d: %v", i+1, err)
		}
	}
	t.Logf("%d of %d orders are committed", len(stored), orders)
	for _, r := range s.read("orders", len(stored)) {
		require.True(t, stored[string(r.Value)], "order %s", r.Value)
		delete(stored, string(r.Value))
	}
}

// riskyOrder fails each fifth COMMIT, and gives each third call a deadline of under 3 ms.
func riskyOrder(ctx context.Context, j *journal.Journal, id int64) error {
	parent, limit := id, time.Minute
	if id%5 == 0 {
		parent = -1
	}
	if id%3 == 0 {
		limit = time.Duration(id*37%3000) * time.Microsecond
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return j.Do(ctx, func(ctx context.Context, tx *journal.Tx) error {
		_, err := tx.ExecContext(ctx, `INSERT INTO orders VALUES ($1, $2)`, id, parent)
		return errors.Join(err, tx.Submit(producer.Record{Topic: "orders", Value: fmt.Append(nil, id)}))
	}, journal.NoWait())
}
