package interop

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/admin"
	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/txn/journal/pgxjournal"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

const (
	journalHandlers = 8
	journalKeys     = 40
	journalLease    = 2 * time.Second
)

// takeOrders is a service that is killed sooner or later: each request changes an account and tells Kafka.
func takeOrders(ctx context.Context, w job) error {
	db, err := sql.Open("pgx", w.State)
	if err != nil {
		return err
	}
	pool, err := pgxpool.New(ctx, w.State+"&pool_max_conns=12")
	if err != nil {
		return err
	}
	cl, err := client.New(client.Seeds(w.Addr), client.Dialer(dialLossy))
	if err != nil {
		return err
	}
	tables := journal.Postgres(db)
	if strings.HasPrefix(w.Way, "pgx") {
		tables = pgxjournal.Postgres(pool)
	}
	j, err := journal.Open(ctx, cl, tables, w.Name, journal.Lease(journalLease))
	if err != nil {
		return err
	}

	var all sync.WaitGroup
	for range journalHandlers {
		all.Go(func() {
			for ctx.Err() == nil {
				key := fmt.Sprint("account-", rand.IntN(journalKeys))
				_ = journalWays[w.Way](accounts{j, db, pool, w.Out, nextVersion}, ctx, key) // the caller sees an error, and the test compares
			}
		})
	}
	all.Wait()
	return j.Close()
}

// lossyConn loses one answer of the broker in a hundred, and the connection with it.
type lossyConn struct{ net.Conn }

func dialLossy(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return lossyConn{conn}, nil
}

func (c lossyConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if rand.IntN(100) == 0 {
		c.Close()
		return 0, syscall.ECONNRESET
	}
	return n, err
}

// Two processes share a journal, and use it in each way in turn. They are killed, they stand still for longer than their lease, and the database ends their connections.
// Answers of Kafka get lost. Afterwards each change of an account is in the topic, once and in order.
// OTTLA_EFFORT sets the number of orders for each broker.
func TestJournalSurvivesItsProcesses(t *testing.T) {
	long(t)
	t.Parallel()
	onBothBrokers(t, journalSurvives)
}

func journalSurvives(t *testing.T, addr string) {
	next := allJournalWays()
	workersSurvive(t, addr, 2, func(_ int, w job) *exec.Cmd { return next(w) })
}

// workersSurvive calls worker for each start of one of n processes.
func workersSurvive(t *testing.T, addr string, n int, worker func(i int, w job) *exec.Cmd) {
	dsn := startPostgres(t)
	db, err := sql.Open("pgx", dsn)
	require.NoError(t, err)
	defer db.Close()
	_, err = db.Exec(journal.PostgresSchema + accountsTable)
	require.NoError(t, err)
	cl := newClient(t, addr)
	topic := fmt.Sprintf("journal-%08x", rand.Uint32())
	createTopic(t, cl, admin.NewTopic{Name: topic, Partitions: 3})

	w := job{Kind: "journal", Addr: addr, Out: topic, Name: topic, State: dsn}
	started := time.Now()
	trouble := disturb(t, db, n, func(i int) *exec.Cmd { return worker(i, w) })
	t.Logf("%s in %s", trouble, time.Since(started).Round(time.Second))

	j, err := journal.Open(t.Context(), cl, journal.Postgres(db), w.Name, journal.Lease(journalLease)) // sends what the dead have left
	require.NoError(t, err)
	awaitEmptyOutbox(t, db)
	require.NoError(t, j.Close())
	compareAccounts(t, db, addr, topic)
}

// disturb runs n processes until there are enough orders, and does to them what happens to processes.
func disturb(t *testing.T, db *sql.DB, n int, worker func(i int) *exec.Cmd) string {
	var kills, pauses, cuts int
	all := make([]*process, n)
	start := func(i int) {
		p, err := launch(worker(i))
		require.NoError(t, err)
		all[i] = p
	}
	for i := range n {
		start(i)
	}
	defer func() {
		for _, p := range all {
			p.kill()
		}
	}()
	orders := wiretest.Amount(t, 1000)
	random := rand.New(rand.NewPCG(1, 2))
	for count(t, db, `SELECT COALESCE(sum(version), 0) FROM accounts`) < orders {
		time.Sleep(time.Duration(random.IntN(1500)) * time.Millisecond)
		i := random.IntN(n)
		switch random.IntN(6) {
		case 0, 1:
			all[i].kill()
			start(i)
			kills++
		case 2:
			pid := all[i].cmd.Process
			if pid.Signal(syscall.SIGSTOP) == nil { // it has not ended by itself
				time.Sleep(journalLease/2 + time.Duration(random.Int64N(int64(journalLease))))
				require.NoError(t, pid.Signal(syscall.SIGCONT))
				pauses++
			}
		default: // commits among them have no answer
			_, err := db.Exec(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_type = 'client backend' AND pid <> pg_backend_pid() ORDER BY random() LIMIT 3`)
			require.NoError(t, err)
			cuts++
		}
		if !all[i].alive() { // Open has failed: the database ended its connection
			t.Log(all[i].log)
			start(i)
		}
	}
	return fmt.Sprintf("%d kills, %d pauses, %d times the database ended connections", kills, pauses, cuts)
}

func count(t *testing.T, db *sql.DB, query string) (n int) {
	for { // it may be one of those whose connection the database ends
		err := db.QueryRow(query).Scan(&n)
		if err == nil {
			return n
		}
		require.True(t, strings.Contains(err.Error(), "terminat") || errors.Is(err, sql.ErrConnDone), "%v", err)
	}
}
