//go:build unix

package journals

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/txn/journal/pgxjournal"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// These tests are about which tables and which cluster belong to a journal.
func TestTables(t *testing.T) {
	t.Parallel()
	inEach(t, allKinds, map[string]func(*shop){
		"no registration": (*shop).requireDoAndPipeNeedNoRegistration,
		"another cluster": (*shop).requireTheAdviceMovesWaitingRows,
	})
	inEach(t, postgresKinds, map[string]func(*shop){
		"tenants":        (*shop).requireATenantsOutboxIsRefused,
		"cached numbers": (*shop).requireOpenRefusesCachedNumbers,
	})
}

// The journal's client reaches no broker, so nothing registers the name again.
func (s *shop) requireDoAndPipeNeedNoRegistration() {
	first := s.open(s.way)
	s.orders(first, 2)
	require.NoError(s.t, first.Close())
	s.read("orders", 2)

	j := s.cutOff().open(s.way, shortLease)
	s.exec(`DELETE FROM ottla_journal_name; DELETE FROM ottla_outbox_sender`)
	s.orders(j, 3)
	c := s.consumer()
	defer c.Close()
	if s.way.pgx {
		require.NoError(s.t, pgxjournal.Pipe(s.t.Context(), j, c, func(_ context.Context, tx pgxjournal.Tx, r consumer.Record) error {
			return tx.Submit(r.Forward("invoices"))
		}))
	} else {
		require.NoError(s.t, j.Pipe(s.t.Context(), c, func(_ context.Context, tx *journal.Tx, r consumer.Record) error {
			return tx.Submit(r.Forward("invoices"))
		}))
	}
	require.Zero(s.t, s.count(`SELECT count(*) FROM ottla_journal_name`))

	s.open(s.way)
	s.requireAccounts(5)
	s.read("invoices", 2)
}

// One tenant shares the outbox. In the other's schema, a tool has run all migrations.
func (s *shop) requireATenantsOutboxIsRefused() {
	var home string
	require.NoError(s.t, s.db.QueryRow(`SELECT current_schema()`).Scan(&home))
	s.exec(fmt.Sprintf(`CREATE SCHEMA %s_shares; CREATE SCHEMA %[1]s_own`, home))
	s.with("search_path=" + home + "_own").exec(journal.PostgresSchema)
	order := func(j *journal.Journal, tenant string) error {
		statement := fmt.Sprintf(`SET LOCAL search_path = %s_%s, %[1]s; INSERT INTO orders VALUES (random(), 'ink')`, home, tenant)
		return commit(s.t.Context(), j, s.way, statement, update("a", tenant), journal.NoWait())
	}

	resume := s.pause()
	j := s.open(s.way)
	for range 2 { // the second time, the name is not registered
		require.NoError(s.t, order(j, "shares"))
		err := order(j, "own")
		require.ErrorContains(s.t, err, "ottla_outbox of another schema")
		require.False(s.t, errors.Is(err, journal.ErrPending) || errors.Is(err, journal.ErrOutcomeUnknown), "%v", err)
		s.exec(`TRUNCATE ottla_journal_name`)
	}
	resume()
	s.requireOrders("shares shares")
	require.Equal(s.t, 2, s.count(`SELECT count(*) FROM orders`))
}

func (s *shop) requireTheAdviceMovesWaitingRows() {
	const name = "Ann's orders"
	require.NoError(s.t, s.openAs("payments", s.way).Close())
	j := s.openAs(name, s.way)
	require.NoError(s.t, s.order(j, s.way, "invoices", "sent"))
	require.NoError(s.t, j.Close())
	s.exec(`DELETE FROM accounts`)
	j = s.cutOff().openAs(name, s.way)
	s.orders(j, 50)
	require.ErrorIs(s.t, abandon(j), journal.ErrPending)

	s.k, s.cl = startCluster(s.t, fakebroker.Topic("orders", 3), fakebroker.Topic("invoices", 1))
	_, err := journal.Open(s.t.Context(), s.cl, s.tables(s.way), name)
	require.ErrorContains(s.t, err, "belongs to the Kafka cluster")
	_, advice, _ := strings.Cut(err.Error(), "run: ")
	s.exec(advice)
	s.openAs(name, s.way)
	s.requireAccounts(50)
	s.read("invoices", 0)
	require.Equal(s.t, 2, s.count(`SELECT count(DISTINCT cluster) FROM ottla_journal_name`), "the other journal stays")
}

func (s *shop) requireOpenRefusesCachedNumbers() {
	var log wiretest.Log
	resume := s.pause()
	running := s.logging(&log).open(s.way, shortLease)
	s.exec(`ALTER SEQUENCE ottla_journal_number CACHE 100`)
	resume()
	require.NoError(s.t, s.order(running, s.way, "orders", "a"), "a process that runs already still sends")
	require.Contains(s.t, log.String(), "has CACHE 100")

	_, err := journal.Open(s.t.Context(), s.cl, s.tables(s.way), "orders")
	require.ErrorContains(s.t, err, "has CACHE 100")
	_, advice, _ := strings.Cut(err.Error(), "run: ")
	s.exec(advice)
	s.orders(s.open(s.way), 5)
	s.orders(running, 5)
	s.requireAccounts(11)
}
