//go:build unix

package journals

import (
	"database/sql"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/txn/journal"
)

func TestMySQLSender(t *testing.T) {
	needsMySQL(t)
	t.Parallel()
	inEach(t, mysqlKinds, map[string]func(*shop){
		"blocked writes":  (*shop).requireBlockedWritesLeaveThePoolToReads,
		"open writers":    (*shop).requireTheSenderWaitsForNoWriter,
		"floor":           (*shop).requireTheFloorWaitsForAnOpenSeal,
		"lost delete":     (*shop).requireSentRowsAreNotSentAgain,
		"reset counter":   (*shop).requireATruncateLosesNoLaterRow,
		"sender moves on": (*shop).requireOtherSentRowsProveNothing,
	})
}

const (
	allSeals  = `SELECT count(*) FROM ottla_outbox_seal`
	sentSeals = allSeals + ` WHERE state = 'sent'`
	floorSeal = `SELECT COALESCE(max(n), 0) FROM ottla_outbox_seal WHERE state = 'floor'`
)

// ripen ages the sender's probe, so that the test need not wait for that.
func (s *shop) ripen() {
	var unit []byte
	if s.db.QueryRow(`SELECT unit FROM ottla_outbox_seal WHERE state = 'probe' AND drawn > 0 ORDER BY n DESC`).Scan(&unit) == nil {
		s.exec(fmt.Sprintf(`UPDATE ottla_outbox_seal SET drawn = 0 WHERE unit = x'%x'`, unit))
	}
}

func (s *shop) ripenUntil(done func() bool) {
	s.t.Helper()
	for began := time.Now(); !done(); time.Sleep(50 * time.Millisecond) {
		require.Less(s.t, time.Since(began), time.Minute)
		s.ripen()
	}
}

// One writer has added rows, and one has its seal too. They stay open while the sender starts, sends, holds, deletes what
// a restore has brought back, and tidies. A wait for their locks would outlast the test.
func (s *shop) requireTheSenderWaitsForNoWriter() {
	s = s.with("innodb_lock_wait_timeout=3600")
	sent := 0
	s.orders(s.cutOff().open(way{}), 1) // the sender then has to register the cluster
	early := s.cutOff().open(way{})
	require.NoError(s.t, s.transact(early, ways[2], func(w work) {
		require.NoError(s.t, w.put(update("open", "1")))
		w.exec(s.raise("open"))
		j := s.open(way{}, shortLease)
		work := func() {
			require.NoError(s.t, s.order(j, way{}, heldTopic, "b", journal.NoWait()))
			s.await(heldRows, 1)
			s.orders(j, 10)
			s.await(allRows, 1)
			var id []byte
			require.NoError(s.t, s.db.QueryRow(`SELECT id FROM ottla_outbox`).Scan(&id))
			s.exec(fmt.Sprintf("DELETE FROM ottla_outbox WHERE id = x'%x'; DELETE FROM accounts WHERE `key` = 'b'", id))
			sent += 10

			require.NoError(s.t, j.Close())
			s.exec(`UPDATE ottla_outbox_position SET next = 0`) // the next sender deletes rows that are gone
			j = s.open(way{}, shortLease)
			require.NoError(s.t, s.order(j, way{}, "orders", "a"))
			sent++
		}
		work()
		s.ripenUntil(func() bool { return s.count(sentSeals) == 0 })
		require.NoError(s.t, s.trapped(way{})(sealTrap{true, func(send func()) error {
			work()
			send()
			return nil
		}}, journal.NoWait()))
	}))
	s.requireAccounts(sent + 3)
}

func (s *shop) requireTheFloorWaitsForAnOpenSeal() {
	j := s.open(way{}, patientLease)
	s.orders(j, 5)
	s.requireAccounts(5)
	s.ripenUntil(func() bool { return s.count(floorSeal) > 0 })
	require.NoError(s.t, s.trapped(way{})(sealTrap{true, func(send func()) error {
		dirty, err := s.db.BeginTx(s.t.Context(), &sql.TxOptions{Isolation: sql.LevelReadUncommitted})
		require.NoError(s.t, err)
		defer dirty.Rollback()
		var open int
		require.NoError(s.t, dirty.QueryRow(`SELECT n FROM ottla_outbox_seal WHERE state = 'waiting'`).Scan(&open))
		s.orders(j, 5)
		s.ripenUntil(func() bool {
			return s.count(fmt.Sprint(allSeals, ` WHERE state = 'probe' AND drawn = 0 AND n > `, open)) == 1
		})
		time.Sleep(2500 * time.Millisecond) // the sender tries twice
		require.Less(s.t, s.count(floorSeal), open)
		send()
		return nil
	}}))
	s.requireAccounts(11)
	s.ripenUntil(func() bool { return s.count(allSeals) <= 2 && s.count(sentSeals) == 0 })
}

// The table is as after a failover between the sender's update and its delete.
func (s *shop) requireSentRowsAreNotSentAgain() {
	resume := s.pause()
	j := s.open(way{}, shortLease)
	s.orders(j, 3)
	s.backUp("ottla_outbox")
	resume()
	s.requireAccounts(3)
	s.exec(`INSERT INTO ottla_outbox SELECT * FROM old_ottla_outbox`)
	s.ripenUntil(func() bool { return s.count(allRows) == 0 })
	s.requireAccounts(3)
}

// The numbers begin again below the floor, and the sender keeps its stamp.
func (s *shop) requireATruncateLosesNoLaterRow() {
	j := s.open(way{}, patientLease)
	s.orders(j, 10)
	s.ripenUntil(func() bool { return s.count(floorSeal) > 10 })
	require.NoError(s.t, s.order(j, way{}, "orders", "a"))
	s.await(allRows, 0)
	s.exec(`TRUNCATE ottla_outbox_seal`)
	s.orders(j, 20)
	s.requireAccounts(31)
}

// The server, its tables and the stamp stay the same, and the sender continues with other rows.
func (s *shop) requireOtherSentRowsProveNothing() {
	require.NoError(s.t, s.open(way{}).Close())
	resume := s.pause()
	j := s.open(way{}, shortLease)
	result := s.startOrder(j, "invoices")
	s.exec(`DELETE FROM ottla_outbox; DELETE FROM accounts`) // its seal stays
	resume()
	s.orders(j, 3)
	require.ErrorIs(s.t, <-result, journal.ErrOutcomeUnknown)
	s.requireAccounts(3)
	s.await(allSeals+` WHERE state = 'waiting'`, 0)
}

// The sender keeps one connection for its lease, and may have one in a write of its own.
func (s *shop) requireBlockedWritesLeaveThePoolToReads() {
	j := s.open(way{}, shortLease)
	s.orders(j, 1)
	s.requireAccounts(1)
	backup, err := s.db.Conn(s.t.Context())
	require.NoError(s.t, err)
	defer backup.Close()
	_, err = backup.ExecContext(s.t.Context(), `LOCK TABLES ottla_outbox_sender READ`)
	require.NoError(s.t, err)

	time.Sleep(4 * time.Second) // twelve renewals are due
	require.Eventually(s.t, func() bool { return s.db.Stats().InUse <= 3 }, time.Minute, 10*time.Millisecond)
	_, err = backup.ExecContext(s.t.Context(), `UNLOCK TABLES`)
	require.NoError(s.t, err)
	s.orders(j, 1)
	s.requireAccounts(2)
}
