//go:build unix

package journals

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/txn/journal/pgxjournal"
)

// These tests are about which tables a transaction may write its rows to.
func TestTables(t *testing.T) {
	t.Parallel()
	inEach(t, allKinds, map[string]func(*shop){"no registration": (*shop).requireDoAndPipeNeedNoRegistration})
	inEach(t, postgresKinds, map[string]func(*shop){
		"tenants": (*shop).requireATenantsOutboxIsRefused,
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
