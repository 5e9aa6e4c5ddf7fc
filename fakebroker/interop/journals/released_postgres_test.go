//go:build unix

package journals

import (
	"database/sql"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	_ "github.com/jackc/pgx/v5/stdlib" // the driver "pgx"
	"github.com/stretchr/testify/require"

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

// startPostgres starts an empty PostgreSQL that listens on a socket in its own directory.
func startPostgres(t *testing.T) (dsn string) {
	found, err := filepath.Glob("/usr/lib/postgresql/*/bin")
	require.NoError(t, err)
	require.NotEmpty(t, found, "no PostgreSQL; .ci/install installs it")
	dir, err := os.MkdirTemp("", "ottla-postgres-") // the user postgres cannot see a directory of the test
	require.NoError(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	run := func(args ...string) {
		cmd := exec.Command(args[0], args[1:]...)
		cmd.Dir = dir
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	ctl := []string{filepath.Join(slices.Max(found), "pg_ctl"), "-D", "data"}
	if os.Getuid() == 0 { // PostgreSQL does not run as root
		run("chown", "postgres", dir)
		ctl = append([]string{"runuser", "-u", "postgres", "--"}, ctl...)
	}
	run(append(ctl, "init", "-o", "-U ottla -A trust --no-sync")...)
	run(append(ctl, "start", "-l", "log", "-o", "-F -h '' -k '"+dir+"'")...)
	t.Cleanup(func() { run(append(ctl, "stop", "-m", "immediate")...) })
	return "user=ottla dbname=postgres host='" + dir + "'"
}
