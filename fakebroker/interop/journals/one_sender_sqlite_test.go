//go:build unix

package journals

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	modernc "modernc.org/sqlite"

	"github.com/ottla-kafka/ottla/fakebroker"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
)

// startSQLiteHost returns three journals, and waits for their host.
func startSQLiteHost(t *testing.T) (*shop, []*journal.Journal) {
	s := &shop{t: t, db: openDatabase(t, "sqlite", "file:"+filepath.Join(t.TempDir(), "db")+"?_txlock=immediate"+
		"&_pragma=busy_timeout(60000)&_pragma=journal_mode(wal)&_pragma=foreign_keys(1)&_pragma=synchronous(off)")}
	s.exec(journal.SQLiteSchema + shopTables + `CREATE TABLE used (member INT);
		CREATE TRIGGER note AFTER INSERT ON ottla_journal BEGIN INSERT INTO used VALUES (NEW.member); END;
		CREATE TABLE lines (account TEXT REFERENCES accounts DEFERRABLE INITIALLY DEFERRED)`)
	s.k, s.cl = startCluster(t, fakebroker.Topic("orders", 1))
	var all []*journal.Journal
	for range 3 {
		j, err := journal.Open(t.Context(), s.cl, journal.SQLite(s.db), "orders", journal.OneSender(), patientLease)
		require.NoError(t, err)
		t.Cleanup(func() { _ = j.Close() })
		s.await(confirmedOffers, 1)
		all = append(all, j)
	}
	return s, all
}

func TestOneSenderWithSQLite(t *testing.T) {
	s, all := startSQLiteHost(t)
	var calls sync.WaitGroup
	for _, j := range all {
		calls.Go(func() {
			for i := range 30 {
				assert.NoError(t, s.order(j, way{given: i%2 == 0}, "orders", "a", journal.NoWait()))
				err := j.Do(t.Context(), func(ctx context.Context, tx *journal.Tx) error {
					_, err := tx.ExecContext(ctx, `INSERT INTO lines VALUES ('nobody')`) // the COMMIT fails
					return errors.Join(err, tx.Submit(producer.Record{Topic: "orders"}))
				})
				assert.ErrorContains(t, err, "FOREIGN KEY")
				assert.NotErrorIs(t, err, journal.ErrOutcomeUnknown)
			}
		})
	}
	calls.Wait()
	require.Equal(t, 1, s.count(`SELECT count(DISTINCT member) FROM used`))

	require.NoError(t, all[2].Close())
	require.NoError(t, s.order(all[1], way{}, "orders", "a"))
	s.requireAccounts(91)
}

func TestARestoreOfSQLiteEndsTheOffer(t *testing.T) {
	s, all := startSQLiteHost(t)
	backup := filepath.Join(t.TempDir(), "backup")
	s.exec(fmt.Sprintf(`VACUUM INTO '%s'`, backup))
	for range 10 {
		require.NoError(t, s.order(all[2], way{}, "orders", "b"))
	}

	conn, err := s.db.Conn(t.Context())
	require.NoError(t, err)
	require.NoError(t, conn.Raw(func(c any) error {
		restore, err := c.(interface {
			NewRestore(string) (*modernc.Backup, error)
		}).NewRestore(backup)
		require.NoError(t, err)
		_, err = restore.Step(-1)
		return errors.Join(err, restore.Finish())
	}))
	require.NoError(t, conn.Close())

	s.orderAgain(all[0], way{})
	require.Equal(t, "a", string(s.read("orders", 11)[10].Key))
}

// The copy has an offer whose lease still runs, and the new process has no NumberFromClock.
func TestACopyOfSQLitesFileHasNoOffer(t *testing.T) {
	s, all := startSQLiteHost(t)
	backup := filepath.Join(t.TempDir(), "backup")
	version := s.count(`PRAGMA schema_version`)
	s.exec(fmt.Sprintf(`VACUUM INTO '%s'`, backup))
	for range 10 {
		require.NoError(t, s.order(all[0], way{}, "orders", "b"))
	}
	for _, j := range all {
		require.NoError(t, j.Close())
	}

	s.db = openDatabase(t, "sqlite", "file:"+backup+"?_txlock=immediate&_pragma=busy_timeout(60000)")
	s.exec(fmt.Sprint(`PRAGMA schema_version = `, version)) // as cp would keep it
	j, err := journal.Open(t.Context(), s.cl, journal.SQLite(s.db), "orders", journal.OneSender())
	require.NoError(t, err)
	defer j.Close()
	s.orderAgain(j, way{})
	require.Equal(t, "a", string(s.read("orders", 11)[10].Key))
}
