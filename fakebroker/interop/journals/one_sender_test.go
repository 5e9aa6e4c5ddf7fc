//go:build unix

package journals

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/txn/journal/pgxjournal"
)

// noteMembers keeps the member of each row, which the journal deletes.
const noteMembers = `CREATE TABLE used (member INT);
	CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO used VALUES (NEW.member); RETURN NULL; END';
	CREATE TRIGGER note AFTER INSERT ON ottla_journal FOR EACH ROW EXECUTE FUNCTION note();`

const confirmedOffers = `SELECT count(*) FROM ottla_journal_position WHERE topic = '/sender' AND next > 0`

func TestOneSenderWithPostgres(t *testing.T) {
	db := emptyServer(t)
	for name, test := range map[string]func(*shop){
		"all ways": func(s *shop) {
			s.requireOneMemberForAll("", "default_query_exec_mode=exec", "default_query_exec_mode=simple_protocol")
		},
		"PgBouncer":           func(s *shop) { s.requireOneMemberForAll(db.pgBouncer(s.t)) },
		"serializable":        (*shop).requireOwnMembersAboveReadCommitted,
		"another database":    (*shop).requireNoGuestOfAnotherDatabase,
		"missing right":       (*shop).requireOpenNeedsThePositions,
		"inbox":               (*shop).requireInboxIsAGuest,
		"lost commit":         (*shop).requireGuestFindsItsCommit,
		"crash":               (*shop).requireNoFateAfterACrash,
		"suspended guest":     (*shop).requireSuspendedGuestDelaysNoCommit,
		"deferred wait":       (*shop).requireOnlyTheWaitingOrderWaits,
		"deferred full pool":  (*shop).requireAWaitingOrderOutlastsItsLease,
		"deferred error":      (*shop).requireDeferredErrorsAreThoseOfCommit,
		"deferred trigger":    (*shop).requireDeferredTriggersRunInCommit,
		"statement_timeout":   (*shop).requireInsertKeepsTheStatementTimeout,
		"guest's round trips": (*shop).requireGuestTakesFewRoundTrips,
		"restore in place":    (*shop).requireRestoreEndsTheOffer,
		"sequence is set":     (*shop).requireGuestRefusesASentNumber,
	} {
		t.Run(name, func(t *testing.T) {
			s := newShop(t, db, nil)
			s.exec(noteMembers)
			test(s)
		})
	}
}

// pgBouncer starts one in transaction mode, and returns the settings that lead to it.
func (s *server) pgBouncer(t *testing.T) string {
	program, err := exec.LookPath("pgbouncer")
	if err != nil {
		program, err = exec.LookPath("/usr/sbin/pgbouncer") // on Debian, only root has that in PATH
	}
	if err != nil {
		t.Skip("pgbouncer is not installed: run .ci/install")
	}
	file := filepath.Join(s.dir, "pgbouncer.ini")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "[databases]\npostgres = host=%s user=ottla\n[pgbouncer]\n"+
		"unix_socket_dir = %[1]s\nlisten_port = 6432\nauth_type = any\npool_mode = transaction\ndefault_pool_size = 4\n", s.dir), 0o644))
	cmd := exec.Command(program, file)
	if os.Getuid() == 0 {
		cmd.Args = append(cmd.Args, "-u", "postgres")
	}
	require.NoError(t, cmd.Start())
	s.t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})
	require.Eventually(t, func() bool {
		_, err := os.Stat(filepath.Join(s.dir, ".s.PGSQL.6432"))
		return err == nil
	}, time.Minute, 10*time.Millisecond)
	return "port=6432 default_query_exec_mode=exec"
}

func (s *shop) await(query string, want int) {
	require.Eventually(s.t, func() bool { return s.count(query) == want }, time.Minute, 10*time.Millisecond, query)
}

// openHost opens the first journal, and waits for its offer.
func (s *shop) openHost(opts ...journal.Option) *journal.Journal {
	j := s.open(way{}, append(opts, journal.OneSender())...)
	s.await(confirmedOffers, 1)
	return j
}

// patientLease keeps a busy machine from changing the host.
var patientLease = journal.Lease(time.Minute)

func (s *shop) requireOneMemberForAll(settings ...string) {
	s.with(settings[0]).openHost(patientLease)
	var calls sync.WaitGroup
	for _, setting := range settings {
		s := s.with(setting)
		for _, w := range ways {
			j := s.open(w, journal.OneSender(), patientLease)
			calls.Go(func() {
				for i := range 10 {
					assert.NoError(s.t, s.order(j, w, "orders", fmt.Sprint(i%2), journal.NoWait()), "%+v %s", w, setting)
				}
				assert.NoError(s.t, s.order(j, w, "orders", "0"))
			})
		}
	}
	calls.Wait()
	s.requireAccounts(11 * len(settings) * len(ways))
	require.Equal(s.t, 1, s.count(`SELECT count(DISTINCT member) FROM used`))
}

func (s *shop) requireOwnMembersAboveReadCommitted() {
	strict := s.with("default_transaction_isolation=serializable")
	host, guest := strict.openHost(patientLease), s.open(way{}, journal.OneSender(), patientLease)
	for range 5 {
		require.NoError(s.t, strict.order(host, way{}, "orders", "a", journal.NoWait()))
		require.NoError(s.t, s.order(guest, way{}, "orders", "a", journal.NoWait()))
	}
	s.requireAccounts(10)
	require.Equal(s.t, 5, s.count(`SELECT count(*) FROM used WHERE member = 1`))
	require.Equal(s.t, 5, s.count(`SELECT count(*) FROM used WHERE member = 2`))
}

func (s *shop) requireNoGuestOfAnotherDatabase() {
	s.exec(`CREATE DATABASE other`)
	s.t.Cleanup(func() { s.exec(`DROP DATABASE other WITH (FORCE)`) })
	j, other := s.openHost(), s.with("dbname=other")
	other.exec(shopTables)
	require.ErrorContains(s.t, other.order(j, way{given: true}, "orders", "a"), "belongs to another database")

	other.exec(journal.PostgresSchema)
	other.k, other.cl = startCluster(s.t)
	other.openHost()
	require.ErrorContains(s.t, other.order(j, way{given: true}, "orders", "a"), "belongs to another database")
}

func (s *shop) requireOpenNeedsThePositions() {
	s.exec(`CREATE ROLE shop LOGIN; GRANT USAGE ON SCHEMA public TO shop;` + rights + `REVOKE ALL ON ottla_journal_position FROM shop`)
	_, err := journal.Open(s.t.Context(), s.cl, journal.Postgres(s.with("user=shop").db), "orders", journal.OneSender())
	require.ErrorContains(s.t, err, "OneSender needs the table ottla_journal_position")
}

func (s *shop) requireInboxIsAGuest() {
	host := s.openHost(patientLease)
	for range 5 {
		require.NoError(s.t, s.order(host, way{}, "orders", "a"))
	}
	s.requireAccounts(5)
	j, c := s.open(way{}, journal.OneSender(), patientLease), s.consumer()
	defer c.Close()
	require.NoError(s.t, j.Pipe(s.t.Context(), c, func(_ context.Context, tx *journal.Tx, r consumer.Record) error {
		return tx.Submit(r.Forward("invoices"))
	}))
	s.read("invoices", 5)
	require.Equal(s.t, 1, s.count(`SELECT count(DISTINCT member) FROM used`))
}

// commitHook is a connection that lets a function send the next COMMIT.
type commitHook struct {
	net.Conn
	next *atomic.Pointer[func(send func()) error]
}

func (c commitHook) Write(b []byte) (n int, err error) {
	if !bytes.HasSuffix(b, []byte("commit\x00")) {
		return c.Conn.Write(b)
	}
	hook := c.next.Swap(nil)
	if hook == nil {
		return c.Conn.Write(b)
	}
	if failure := (*hook)(func() { n, err = c.Conn.Write(b) }); failure != nil {
		return 1, errors.Join(failure, c.Close())
	}
	return n, err
}

// openGuest returns a call that commits an order with a hook.
func (s *shop) openGuest(opts ...journal.Option) (order func(hook func(send func()) error) error) {
	var next atomic.Pointer[func(func()) error]
	j := s.through(func(c net.Conn) net.Conn { return commitHook{c, &next} }).open(way{pgx: true}, append(opts, journal.OneSender())...)

	return func(hook func(func()) error) error {
		return pgxjournal.Do(s.t.Context(), j, func(ctx context.Context, tx pgxjournal.Tx) error {
			var version int
			err := tx.QueryRow(ctx, nextVersion, "guest").Scan(&version)
			next.Store(&hook)
			return errors.Join(err, tx.Submit(producer.Record{Topic: "orders", Key: []byte("guest"), Value: fmt.Append(nil, version)}))
		})
	}
}

// awaitDeletion waits until the host has sent and deleted the only row.
func (s *shop) awaitDeletion() {
	s.await(`SELECT count(*) FROM used`, 1)
	s.await(`SELECT count(*) FROM ottla_journal`, 0)
}

func (s *shop) requireGuestFindsItsCommit() {
	s.openHost(patientLease)
	order := s.openGuest(patientLease)
	require.NoError(s.t, order(func(send func()) error {
		send()
		s.awaitDeletion()
		return syscall.ECONNRESET
	}))
	err := order(func(func()) error { return syscall.ECONNRESET })
	require.Error(s.t, err)
	require.NotErrorIs(s.t, err, journal.ErrOutcomeUnknown)
	s.requireAccounts(1)
}

// After a crash, PostgreSQL may give the id of the guest's transaction to one that commits.
func (s *shop) requireNoFateAfterACrash() {
	s.openHost(patientLease)
	err := s.openGuest(patientLease)(func(func()) error {
		guest := s.count(`SELECT pid FROM pg_stat_activity WHERE state = 'idle in transaction'`)
		require.NoError(s.t, syscall.Kill(guest, syscall.SIGKILL))
		require.Eventually(s.t, func() bool {
			var back bool
			err := s.db.QueryRow(`SELECT count(*) = 0 FROM pg_stat_activity WHERE pid = $1`, guest).Scan(&back)
			return err == nil && back
		}, time.Minute, 10*time.Millisecond)
		return syscall.ECONNRESET
	})
	require.ErrorIs(s.t, err, journal.ErrOutcomeUnknown)
}

func (s *shop) requireSuspendedGuestDelaysNoCommit() {
	host := s.openHost(patientLease)
	const waitingHosts = `SELECT count(*) FROM pg_locks WHERE locktype = 'advisory' AND NOT granted`
	err := s.openGuest(journal.Lease(20 * time.Second))(func(send func()) error {
		require.NoError(s.t, s.order(host, way{}, "orders", "a", journal.NoWait()))
		s.await(waitingHosts, 1)
		require.NoError(s.t, s.order(host, way{}, "orders", "a", journal.NoWait()))
		require.Equal(s.t, 1, s.count(waitingHosts), "the second order has not waited for the guest")
		s.requireAccounts(2) // PostgreSQL has ended the guest's transaction
		send()
		return nil
	})
	require.Error(s.t, err)
	require.NotErrorIs(s.t, err, journal.ErrOutcomeUnknown)
	s.requireAccounts(2)
}

// outrun lets the host send rows that a quiet guest knows nothing of, and then calls goBack with the earlier number.
func (s *shop) outrun(backUp string, goBack func(number int)) {
	host := s.openHost(patientLease)
	guest := s.open(way{}, journal.OneSender(), patientLease)
	s.exec(backUp)
	number := s.count(`SELECT last_value FROM ottla_journal_number`)
	for range 10 {
		require.NoError(s.t, s.order(host, way{}, "orders", "b"))
	}
	goBack(number)
	s.orderAgain(guest, way{})
	s.requireAccounts(11)
}

func (s *shop) requireRestoreEndsTheOffer() {
	s.outrun(`CREATE TABLE backup AS TABLE ottla_journal_position`, func(number int) {
		s.exec(fmt.Sprintf(`DELETE FROM ottla_journal_position; INSERT INTO ottla_journal_position TABLE backup;
			SELECT setval('ottla_journal_number', %d)`, number))
	})
}

func (s *shop) requireGuestRefusesASentNumber() {
	s.outrun(`SELECT 1`, func(number int) { s.exec(fmt.Sprintf(`SELECT setval('ottla_journal_number', %d)`, number)) })
}
