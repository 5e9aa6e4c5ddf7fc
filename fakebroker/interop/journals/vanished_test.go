//go:build unix

package journals

import (
	"fmt"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/wire/wiretest"
)

// halfWriter is a connection that sends only half of a large message, and stays open until meanwhile returns.
type halfWriter struct {
	net.Conn
	meanwhile func()
}

const largeMessage = 50_000

func (c halfWriter) Write(b []byte) (int, error) {
	if len(b) < largeMessage {
		return c.Conn.Write(b)
	}
	defer c.Close()
	n, _ := c.Conn.Write(b[:len(b)/2])
	c.meanwhile()
	return n, syscall.ECONNRESET
}

// The login entry has no right of its own, not even on the schema.
const (
	podRoles  = `CREATE ROLE pod LOGIN; CREATE ROLE other LOGIN IN ROLE pod; CREATE ROLE entry LOGIN NOINHERIT IN ROLE pod`
	podRights = `GRANT USAGE ON SCHEMA public TO pod;
		GRANT ALL ON ALL TABLES IN SCHEMA public TO pod; GRANT ALL ON ALL SEQUENCES IN SCHEMA public TO pod`

	endedSession = "has ended the database session"
)

// With OTTLA_EFFORT=full, it has the default Lease, and both kinds of pool for each setting.
func TestVanishedGuestBlocksNoRecord(t *testing.T) {
	db := emptyServer(t)
	db.exec(podRoles)
	lease := wiretest.Effort(t, 2*time.Second, 10*time.Second)
	for name, settings := range map[string]string{
		"defaults":           "user=pod",
		"short lock_timeout": fmt.Sprint("user=pod lock_timeout=", lease.Milliseconds()/100),
		"lock_timeout":       fmt.Sprint("user=pod lock_timeout=", lease.Milliseconds()/5),
		"long lock_timeout":  fmt.Sprint("user=pod lock_timeout=", lease.Milliseconds()*45/100),
		"statement_timeout":  fmt.Sprint("user=pod statement_timeout=", max(900, lease.Milliseconds()*3/10)),
		"pool of one":        "user=pod pool_max_conns=1",
		"SET ROLE":           "user=entry role=pod",
		"SET ROLE, inherits": "user=other role=pod",
	} {
		for pool, w := range pools {
			if wiretest.Effort(t, w.pgx != (name == "lock_timeout"), false) {
				continue
			}
			t.Run(name+"/"+pool, func(t *testing.T) {
				waited := newShop(t, db, nil).requireRescue(w, settings, lease)
				t.Logf("the records waited for %s", waited.Round(100*time.Millisecond))
				require.GreaterOrEqual(t, waited, lease/2, "a slow guest gets half of Lease")
				if wiretest.Effort(t, false, true) {
					require.Less(t, waited, 7*time.Second, "half of Lease, the sender's poll, and Kafka's transaction")
				}
			})
		}
	}
}

// requireRescue returns how long 30 records have waited for a vanished guest.
func (s *shop) requireRescue(w way, settings string, lease time.Duration) (waited time.Duration) {
	s.exec(podRights)
	var log wiretest.Log
	pods := s.with(settings)
	pods.db.SetMaxOpenConns(int(pods.pool.Config().MaxConns))
	pods.logging(&log).open(w, journal.OneSender(), journal.Lease(lease))
	s.await(confirmedOffers, 1)
	other := s.open(w, journal.OneSender(), patientLease)

	pods.vanish(w, func(pid int) {
		began := time.Now()
		for range 30 {
			require.NoError(s.t, s.order(other, w, "orders", "a", journal.NoWait()))
		}
		sent := func() bool { return s.count(`SELECT count(*) FROM ottla_journal`) == 0 }
		assert.Eventually(s.t, sent, 25*time.Second, 10*time.Millisecond, "%s", &log)
		waited = time.Since(began)
		assert.Eventually(s.t, func() bool { return len(log.Lines(endedSession)) > 0 }, 10*time.Second, 10*time.Millisecond)
		assert.Len(s.t, log.Lines(endedSession), 1, "%s", &log)
		assert.Len(s.t, log.Lines(endedSession, fmt.Sprint("pid=", pid), "login="), 1, "%s", &log)
	})
	s.requireAccounts(30)
	return waited
}

// vanish calls meanwhile when PostgreSQL has parsed a guest's insert, and waits for its parameters. No timeout of the
// server applies to that.
func (s *shop) vanish(w way, meanwhile func(pid int)) {
	const silent = ` FROM pg_stat_activity WHERE state = 'active' AND wait_event = 'ClientRead'
		AND state_change < clock_timestamp() - INTERVAL '100 ms'`
	owner := s.with("user=ottla role=none pool_max_conns=4")
	guest := s.with("default_query_exec_mode=exec pool_max_conns=4").through(func(c net.Conn) net.Conn {
		return halfWriter{c, func() {
			owner.await(`SELECT count(*)`+silent, 1)
			meanwhile(owner.count(`SELECT pid` + silent))
		}}
	}).open(w, journal.OneSender(), patientLease)

	err := commit(s.t.Context(), guest, w, `SELECT 1`, producer.Record{Topic: "orders", Value: make([]byte, largeMessage)})
	require.ErrorIs(s.t, err, syscall.ECONNRESET)
}

// The sender cannot end the guest's session, and says that all records wait, also under a lock_timeout.
func TestVanishedGuestOfAnotherLoginIsReported(t *testing.T) {
	db := emptyServer(t)
	db.exec(podRoles)
	for name, c := range map[string]struct{ setup, guest, logged string }{
		"another login": {`SELECT 1`, "user=other", ""},
		"no right":      {`REVOKE EXECUTE ON FUNCTION pg_terminate_backend FROM PUBLIC`, "user=pod", "pg_terminate_backend"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShop(t, db, nil)
			s.exec(podRights + ";" + c.setup)
			var log wiretest.Log
			host := s.with("user=pod lock_timeout=100").logging(&log).openHost(shortLease)
			s.with(c.guest).vanish(way{}, func(int) {
				require.NoError(t, s.order(host, way{}, "orders", "a", journal.NoWait()))
				assert.EventuallyWithT(t, func(c *assert.CollectT) {
					h, _ := host.Health(t.Context())
					assert.ErrorContains(c, h.Trouble, "whose session this login may not end")
				}, 25*time.Second, 50*time.Millisecond)
			})
			s.requireAccounts(1)
			require.Empty(t, log.Lines(endedSession))
			require.Contains(t, log.String(), c.logged)
		})
	}
}

// The inserts of some guests wait for a lock, for 20 s with OTTLA_EFFORT=full. The sender has a short lock_timeout.
func TestGuestsThatWaitForALockAreSpared(t *testing.T) {
	s := newShop(t, emptyServer(t), nil)
	s.exec(`CREATE TABLE gate (); CREATE FUNCTION pass() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM FROM gate; RETURN NULL; END';
		CREATE TRIGGER pass AFTER INSERT ON ottla_journal FOR EACH ROW WHEN (NEW.key <> 0) EXECUTE FUNCTION pass()`)
	var log wiretest.Log
	lease := journal.Lease(wiretest.Effort(t, 2*time.Second, 10*time.Second))
	host := s.with("lock_timeout=500").logging(&log).openHost(lease)
	migration, err := s.db.Begin()
	require.NoError(t, err)
	defer migration.Rollback()
	_, err = migration.Exec(`LOCK gate`)
	require.NoError(t, err)

	results := make(chan error)
	for _, w := range ways {
		s := s.with("default_query_exec_mode=exec statement_timeout=50s")
		j := s.open(w, journal.OneSender(), lease)
		go func() { results <- s.order(j, w, "orders", fmt.Sprint(w)) }()
	}
	s.await(`SELECT count(*) FROM pg_locks WHERE relation = 'gate'::REGCLASS AND NOT granted`, len(ways))
	require.NoError(t, commit(t.Context(), host, way{}, `SELECT 1`, producer.Record{Topic: "invoices"}, journal.NoWait()))
	time.Sleep(wiretest.Effort(t, 3*time.Second, 20*time.Second))
	require.NoError(t, migration.Rollback())
	for range ways {
		assert.NoError(t, <-results)
	}
	s.requireAccounts(len(ways))
	require.Empty(t, log.Lines(endedSession))
}
