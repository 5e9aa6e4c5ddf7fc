//go:build unix

package journals

import (
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	modernc "modernc.org/sqlite"

	"github.com/ottla-kafka/ottla/txn/journal"
)

func TestSQLite(t *testing.T) {
	t.Parallel()
	inEach(t, []string{"sqlite"}, map[string]func(*shop){
		"failed commits":   (*shop).requireFailedCommitsSendNothing,
		"another database": (*shop).requireAnotherFileIsRefused,
		"restore in place": (*shop).requireRunningProcessesOutliveARestore,
	})
}

func (s *shop) requireFailedCommitsSendNothing() {
	s.exec(`CREATE TABLE lines (account TEXT REFERENCES accounts DEFERRABLE INITIALLY DEFERRED)`)
	var calls sync.WaitGroup
	for _, w := range ways[:3] {
		j := s.open(w)
		calls.Go(func() {
			for range 30 {
				assert.NoError(s.t, s.order(j, w, "orders", "a", journal.NoWait()))
				err := commit(s.t.Context(), j, way{}, `INSERT INTO lines VALUES ('nobody')`, oneRecord[0])
				assert.ErrorContains(s.t, err, "FOREIGN KEY")
				assert.NotErrorIs(s.t, err, journal.ErrOutcomeUnknown)
			}
		})
	}
	calls.Wait()
	s.requireAccounts(90)
}

// copyFile makes a backup of an SQLite database.
func (s *shop) copyFile() (file string) {
	file = filepath.Join(s.t.TempDir(), "backup")
	s.exec(fmt.Sprintf(`VACUUM INTO '%s'`, file))
	return file
}

// restoreFile loads a backup into the open database.
func (s *shop) restoreFile(file string) {
	conn, err := s.db.Conn(s.t.Context())
	require.NoError(s.t, err)
	defer conn.Close()
	require.NoError(s.t, conn.Raw(func(c any) error {
		restore, err := c.(interface {
			NewRestore(string) (*modernc.Backup, error)
		}).NewRestore(file)
		require.NoError(s.t, err)
		_, err = restore.Step(-1)
		return errors.Join(err, restore.Finish())
	}))
}

func (s *shop) requireAnotherFileIsRefused() {
	j := s.open(way{})
	bare, used := shopOf(s.t, "sqlite"), shopOf(s.t, "sqlite")
	bare.exec(`DROP TABLE ottla_outbox; DROP TABLE ottla_journal_name`)
	require.NoError(s.t, used.openAs("payments", way{}).Close())
	for _, w := range ways[1:3] {
		for _, other := range []*shop{bare, used} {
			require.ErrorContains(s.t, other.order(j, w, "orders", "a"), "belongs to another database")
			require.Zero(s.t, other.count(`SELECT count(*) FROM accounts`))
		}
		require.NoError(s.t, s.order(j, w, "orders", "a"))
	}
	s.requireAccounts(2)
}

func (s *shop) requireRunningProcessesOutliveARestore() {
	first, second := s.open(way{}), s.open(way{})
	backup := s.copyFile()
	for range 10 {
		require.NoError(s.t, s.order(second, way{}, "invoices", "b"))
	}
	s.restoreFile(backup)
	for _, w := range ways[:3] {
		require.NoError(s.t, s.order(first, w, "orders", "a"))
		require.NoError(s.t, s.order(second, w, "orders", "a"))
	}
	s.requireAccounts(6)
	s.read("invoices", 10)
}
