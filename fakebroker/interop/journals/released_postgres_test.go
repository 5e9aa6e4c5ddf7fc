//go:build unix

package journals

import (
	"database/sql"
	"testing"

	_ "github.com/jackc/pgx/v5/stdlib" // the driver "pgx"

	"github.com/ottla-kafka/ottla/txn/journal"
)

var postgres = dialect{
	name: "journal-postgres", with: journal.Postgres, schema: journal.PostgresSchema, open: openPostgres,
	keepRows: `CREATE RULE keep AS ON DELETE TO ottla_journal DO INSTEAD NOTHING`,
	bytes:    `'\x%x'`,
	counter:  `SELECT 'SELECT setval(''ottla_journal_number'', ' || last_value || ')' FROM ottla_journal_number`,
}

func TestReleasedPostgresJournalsOpen(t *testing.T) { postgres.requireSamplesOpen(t) }

func openPostgres(t *testing.T) *sql.DB { return openDatabase(t, "pgx", startPostgres(t)) }
