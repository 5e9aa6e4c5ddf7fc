//go:build unix

package journals

import (
	"context"
	"database/sql"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn"
	"github.com/ottla-kafka/ottla/txn/journal"
)

func TestMySQLInbox(t *testing.T) {
	needsMySQL(t)
	t.Parallel()
	inEach(t, mysqlKinds, map[string]func(*shop){
		"ignored deadlock": (*shop).requirePipeRepeatsAfterADeadlock,
		"lost connection":  (*shop).requirePipeOutlivesAKill,
		"failed seal":      (*shop).requireAFailedSealCountsNoAttempt,
		"partitions":       (*shop).requirePartitionsDoNotWaitForEachOther,
		"early end":        (*shop).requireNoStatementCommitsThePositionEarly,
		"batches":          (*shop).requireABadValueSplitsItsBatch,
	})
	inEach(t, mysqlKinds, map[string]func(*shop){"frozen owner": (*shop).requireAFrozenOwnerBlocksOnlyItsPartitions},
		fakebroker.Topic("input", lockedPartitions))
}

// inboxOfMySQL makes an invoice of each order. Its handler first calls before, which may be nil.
func (s *shop) inboxOfMySQL(j *journal.Journal, before func(tx *journal.Tx, run func(string) error) error) error {
	c := s.consumer()
	defer c.Close()
	ctx, cancel := context.WithCancel(s.t.Context()) // without a deadline, as in a service
	defer time.AfterFunc(time.Minute, cancel).Stop()
	return j.Pipe(ctx, c, func(ctx context.Context, tx *journal.Tx, r consumer.Record) error {
		run := func(statement string) error { _, err := tx.ExecContext(ctx, statement); return err }
		if before != nil {
			if err := before(tx, run); err != nil {
				return err
			}
		}
		return run(fmt.Sprintf(`INSERT INTO invoices VALUES ('%d-%d')`, r.Partition, r.Offset))
	})
}

func (s *shop) withOneOrder(opts ...journal.Option) *journal.Journal {
	j := s.open(way{}, opts...)
	s.orders(j, 1)
	s.requireAccounts(1)
	return j
}

// The handler ignores all errors. First the deadlock comes last, and then before a change.
func (s *shop) requirePipeRepeatsAfterADeadlock() {
	j, calls := s.withOneOrder(), 0
	s.exec(twoAccounts)
	c := s.consumer()
	defer c.Close()
	require.NoError(s.t, j.Pipe(s.t.Context(), c, func(ctx context.Context, tx *journal.Tx, _ consumer.Record) error {
		run := func(statement string) error { _, err := tx.ExecContext(ctx, statement); return err }
		calls++
		if calls == 2 {
			s.deadlock(run)
		}
		_ = run(s.raise("b"))
		if calls == 1 {
			s.deadlock(run)
		}
		return nil
	}))
	require.Equal(s.t, 3, calls)
	require.Equal(s.t, 1, s.count(`SELECT version FROM accounts a WHERE a.key = 'b'`))
	require.Equal(s.t, 1, s.count(`SELECT max(next) FROM ottla_journal_position`))
}

func (s *shop) requirePipeOutlivesAKill() {
	j, calls := s.withOneOrder(), 0
	err := s.inboxOfMySQL(j, func(_ *journal.Tx, run func(string) error) error {
		calls++
		if calls == 1 {
			return run(`KILL CONNECTION_ID()`)
		}
		return run(`SELECT poison`)
	})
	require.ErrorAs(s.t, err, new(*txn.HandlerError))
	require.ErrorContains(s.t, err, "poison")
	require.Equal(s.t, 2, calls, "only the lost connection is repeated")
	require.NoError(s.t, s.inboxOfMySQL(j, nil))
	require.Equal(s.t, 1, s.count(`SELECT count(*) FROM invoices`))
}

// Without Attempts, an error that counted against the record would end Pipe.
func (s *shop) requireAFailedSealCountsNoAttempt() {
	require.NoError(s.t, s.withOneOrder().Close())
	var next atomic.Pointer[sealTrap]
	next.Store(&sealTrap{hook: func(func()) error { return syscall.ECONNRESET }})
	j, calls := s.withSealHook(&next).open(way{}), 0
	require.NoError(s.t, s.inboxOfMySQL(j, func(tx *journal.Tx, _ func(string) error) error {
		calls++
		return tx.Submit(producer.Record{Topic: "invoices"})
	}))
	require.Equal(s.t, 2, calls)
	s.read("invoices", 1)
}

// Each handler waits for those of the other partitions, at the first record and at a later one.
func (s *shop) requirePartitionsDoNotWaitForEachOther() {
	j := s.open(way{})
	for i := range int32(6) {
		require.NoError(s.t, j.Do(s.t.Context(), submit(producer.Record{Topic: "orders"}.To(i%3))))
	}
	s.read("orders", 6)
	var calls atomic.Int64
	var rounds [2]sync.WaitGroup
	rounds[0].Add(3)
	rounds[1].Add(3)
	require.NoError(s.t, s.inboxOfMySQL(j, func(*journal.Tx, func(string) error) error {
		round := &rounds[(calls.Add(1)-1)/3]
		round.Done()
		round.Wait()
		return nil
	}))
	require.Equal(s.t, 6, s.count(`SELECT count(*) FROM invoices`))
}

func (s *shop) requireNoStatementCommitsThePositionEarly() {
	s.exec(`CREATE PROCEDURE commits() COMMIT`)
	j := s.withOneOrder()
	for _, statement := range []string{`TRUNCATE orders`, `CALL commits()`} {
		require.ErrorContains(s.t, s.inboxOfMySQL(j, func(_ *journal.Tx, run func(string) error) error { return run(statement) }),
			"run it outside the transaction")
	}
	require.NoError(s.t, s.inboxOfMySQL(j, nil))
	require.Equal(s.t, 1, s.count(`SELECT count(*) FROM invoices`))
}

func (s *shop) requireABadValueSplitsItsBatch() {
	s.exec(`CREATE TABLE changes (n INT NOT NULL CHECK (n <> 17))`)
	j := s.open(way{})
	s.orders(j, 40)
	s.requireAccounts(40)
	c := s.consumer()
	defer c.Close()
	require.NoError(s.t, j.PipeBatches(s.t.Context(), c, func(ctx context.Context, tx *journal.Tx, batch []consumer.Record) error {
		for _, r := range batch {
			if _, err := tx.ExecContext(ctx, `INSERT INTO changes VALUES (?)`, r.Value); err != nil {
				return err
			}
		}
		return nil
	}, consumer.DeadLetter("invoices"), consumer.Attempts(1)))
	require.Equal(s.t, append(between(1, 17), between(18, 41)...), (&ledger{db: s.db}).changes(s.t))
	require.Equal(s.t, []string{"17"}, valuesOf(s.read("invoices", 1)))
}

// The first deadline of a statement is a second here.
func TestMySQLDeadlines(t *testing.T) {
	needsMySQL(t)
	onlyWithFullEffort(t)
	tests := map[string]func(*shop){}
	for name, test := range map[string]func(s, pod *shop, address *endpoint){
		"slow handler":  (*shop).requireASlowHandlerFinishes,
		"locked seals":  (*shop).requireASlowSealDrawsAgain,
		"silent inbox":  (*shop).requireMySQLInboxOutlivesSilence,
		"silent commit": (*shop).requireASilentCommitIsFound,
	} {
		tests[name] = func(s *shop) {
			pod, address := *s, newEndpoint(s.t, s.mysql)
			pod.db = s.behind(address, nil)
			test(s, &pod, address)
		}
	}
	inEach(t, mysqlKinds, tests)
}

func (s *shop) behind(address *endpoint, wrap func(net.Conn) net.Conn) *sql.DB {
	db, err := openMySQL(fmt.Sprintf("root@tcp(127.0.0.1:%d)/%s?timeout=2s&%s", address.port, s.dsn, sealsAsText), wrap)
	require.NoError(s.t, err)
	s.t.Cleanup(func() { db.Close() })
	return db
}

func (s *shop) requireASlowHandlerFinishes(pod *shop, _ *endpoint) {
	calls := 0
	require.NoError(s.t, s.inboxOfMySQL(pod.withOneOrder(shortLease), func(*journal.Tx, func(string) error) error {
		calls++
		time.Sleep(5 * time.Second)
		return nil
	}))
	require.Equal(s.t, 1, calls)
}

// A backup locks the table for longer than a seal may take.
func (s *shop) requireASlowSealDrawsAgain(pod *shop, _ *endpoint) {
	s.pause()
	j := pod.open(way{}, shortLease)
	backup, err := s.db.Conn(s.t.Context())
	require.NoError(s.t, err)
	defer backup.Close()
	_, err = backup.ExecContext(s.t.Context(), `LOCK TABLES ottla_outbox_seal READ`)
	require.NoError(s.t, err)
	time.AfterFunc(8*time.Second, func() { _, _ = backup.ExecContext(s.t.Context(), `UNLOCK TABLES`) })
	pod.orders(j, 1)
	require.Equal(s.t, 2, s.count(`SELECT n FROM ottla_outbox_seal`))
}

func (s *shop) requireMySQLInboxOutlivesSilence(pod *shop, address *endpoint) {
	silence := sync.OnceFunc(func() {
		address.silence()
		address.lead(address.to)
	})
	require.NoError(s.t, s.inboxOfMySQL(pod.withOneOrder(shortLease), func(*journal.Tx, func(string) error) error {
		silence()
		return nil
	}))
	require.Equal(s.t, 1, s.count(`SELECT count(*) FROM invoices`))
}

// deafConn drops what arrives once isDeaf is set.
type deafConn struct {
	net.Conn
	isDeaf *atomic.Bool
}

func (c deafConn) Read(b []byte) (int, error) {
	for {
		if n, err := c.Conn.Read(b); err != nil || !c.isDeaf.Load() {
			return n, err
		}
	}
}

// The COMMIT takes effect, and its connection stays silent.
func (s *shop) requireASilentCommitIsFound(pod *shop, address *endpoint) {
	pod.db = s.behind(address, func(c net.Conn) net.Conn {
		var isDeaf atomic.Bool
		var next atomic.Pointer[sealTrap]
		next.Store(&sealTrap{true, func(send func()) error {
			isDeaf.Store(true)
			send()
			return nil
		}})
		return &sealHook{Conn: deafConn{c, &isDeaf}, next: &next}
	})
	require.NoError(s.t, pod.order(pod.open(way{}, shortLease), way{}, "orders", "a"))
	s.requireAccounts(1)
}
