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
	bytes:   `'\x%x'`,
	counter: `SELECT 'SELECT setval(''ottla_journal_number'', ' || last_value || ')' FROM ottla_journal_number`,
}

func TestReleasedPostgresJournalsOpen(t *testing.T) { postgres.requireSamplesOpen(t) }

func TestReleasedPostgresSendersOpen(t *testing.T) { postgres.requireSendersOpen(t) }

func openPostgres(t *testing.T) *sql.DB { return openDatabase(t, "pgx", newSchema(t)) }
