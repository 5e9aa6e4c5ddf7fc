//go:build unix

package journals

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/journal"
)

// dump makes a backup as an operator does. restore replaces all tables of a shop of inEach.
func (s *shop) dump() (restore func()) {
	if s.isSQLite {
		file := s.copyFile()
		return func() { s.restoreFile(file) }
	}
	if s.mysql != nil {
		dump := s.mysql.dump(s.t, s.dsn)
		return func() { s.mysql.load(s.t, s.dsn, dump) }
	}
	var schema string
	require.NoError(s.t, s.db.QueryRow(`SELECT current_schema()`).Scan(&schema))
	db := &server{t: s.t, dir: shared.dir}
	db.run("pg_dump", "-d", db.dsn(), "-n", schema, "-f", schema+".sql")
	return func() {
		db.run("psql", "-d", db.dsn(), "-1", "-v", "ON_ERROR_STOP=1", "-c", `LOCK `+schema+"."+strings.Join(outboxTables, ", "+schema+".")+
			`; DROP SCHEMA `+schema+` CASCADE`, "-f", schema+".sql")
	}
}

// rewind is dump for a database that is in use: a server keeps its tables, and gets their former rows.
func (s *shop) rewind() (restore func()) {
	if s.isSQLite {
		return s.dump()
	}
	return s.backUp(outboxTables...)
}

func TestRestore(t *testing.T) {
	t.Parallel()
	inEach(t, allKinds, map[string]func(*shop){
		"and a restart":             (*shop).requireOrdersAfterARestoreArrive,
		"beside a sender":           (*shop).requireSentRowsThatReturnAreDeleted,
		"a waiting call is lost":    (*shop).requireALostCallIsUnknown,
		"a waiting call is sent":    (*shop).requireAReceiptEndsTheDoubt,
		"a waiting call is deleted": (*shop).requireADeletedCallIsUnknown,
	})
}

// The backup has 5 rows that are sent afterwards. A process takes 50 orders, and stops before it can send them.
func (s *shop) requireOrdersAfterARestoreArrive() {
	resume := s.pause()
	j := s.open(s.way, shortLease)
	s.orders(j, 5)
	restore := s.dump()
	resume()
	for range 200 {
		require.NoError(s.t, s.order(j, s.way, "invoices", "forgotten", journal.NoWait()))
	}
	require.NoError(s.t, j.Close())

	restore()
	j = s.open(s.way)
	s.orders(j, 50)
	require.ErrorIs(s.t, abandon(j), journal.ErrPending)
	resume()
	j = s.open(s.way)
	s.requireAccounts(55)
	s.read("invoices", 200)
	require.Zero(s.t, s.health(j).MayRepeat)
}

func (s *shop) requireSentRowsThatReturnAreDeleted() {
	j := s.open(s.way, shortLease)
	for range 5 {
		require.NoError(s.t, s.order(j, s.way, heldTopic, "b", journal.NoWait()))
	}
	s.await(heldRows, 5)
	restore := s.rewind()
	s.createTopic(heldTopic, nil)
	for round := 1; round <= 3; round++ {
		s.read(heldTopic, 5)
		restore()
		require.NoError(s.t, commit(s.t.Context(), j, s.way, `SELECT 1`, update("a", fmt.Sprint(round))))
	}
	s.requireOrders("1 2 3")
	s.read(heldTopic, 5)
	require.Zero(s.t, s.health(j).MayRepeat)
}

// startOrder returns when the database has the only row.
func (s *shop) startOrder(j *journal.Journal, topic string) <-chan error {
	result := make(chan error, 1)
	go func() { result <- s.order(j, s.way, topic, "a") }()
	s.await(allRows, 1)
	return result
}

func (s *shop) requireALostCallIsUnknown() {
	require.NoError(s.t, s.open(s.way).Close())
	s.pause()
	j := s.open(s.way, shortLease)
	restore := s.rewind()
	result := s.startOrder(j, "orders")
	restore()
	require.ErrorIs(s.t, <-result, journal.ErrOutcomeUnknown)
	s.read("orders", 0)
}

// The process of the call has no connection while another one sends its row, and the database goes back.
func (s *shop) requireAReceiptEndsTheDoubt() {
	require.NoError(s.t, s.open(s.way).Close())
	resume := s.pause()
	pod := s.withOneConnection()
	j := pod.open(s.way)
	restore := s.rewind()
	result := pod.startOrder(j, "orders")
	release := pod.occupy()
	resume()
	sender := s.open(s.way)
	s.read("orders", 1)
	require.NoError(s.t, sender.Close())
	restore()
	release()
	require.NoError(s.t, <-result)
}

func (s shop) withOneConnection() *shop {
	switch {
	case s.isSQLite:
		s.db = openSQLite(s.t, s.dsn)
	case s.mysql != nil:
		s.connect(s.dsn)
	default:
		s.connect(s.dsn + " pool_max_conns=1")
	}
	s.db.SetMaxOpenConns(1)
	return &s
}

// occupy takes a connection of the shop's pool.
func (s *shop) occupy() (release func()) {
	if s.way.pgx {
		conn, err := s.pool.Acquire(s.t.Context())
		require.NoError(s.t, err)
		s.t.Cleanup(conn.Release)
		return conn.Release
	}
	conn, err := s.db.Conn(s.t.Context())
	require.NoError(s.t, err)
	return func() { _ = conn.Close() }
}

func (s *shop) requireADeletedCallIsUnknown() {
	j := s.open(s.way, shortLease)
	result := s.startOrder(j, heldTopic)
	s.await(heldRows, 1)
	require.EventuallyWithT(s.t, func(c *assert.CollectT) { // once a later call knows that it is held, the first one does too
		ctx, cancel := context.WithTimeout(s.t.Context(), 300*time.Millisecond)
		defer cancel()
		err := commit(ctx, j, s.way, `SELECT 1`, refund)
		require.ErrorIs(c, err, journal.ErrPending)
		require.ErrorContains(c, err, "its rows are held")
	}, time.Minute, time.Millisecond)
	s.exec(`DELETE FROM ottla_outbox`)
	require.ErrorIs(s.t, <-result, journal.ErrOutcomeUnknown)
}
