//go:build unix

package journals

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
)

// These tests are about what the connection does at the end of a transaction.
func TestMySQLCommits(t *testing.T) {
	needsMySQL(t)
	t.Parallel()
	inEach(t, mysqlKinds, map[string]func(*shop){
		"order of commits":  (*shop).requireTheCommitDecides,
		"no new deadlocks":  (*shop).requireAddMayStandAnywhere,
		"ignored deadlock":  (*shop).requireADeadlockCommitsNothing,
		"ignored duplicate": (*shop).requireOtherErrorsLeaveTheTransaction,
		"failed Submit":     (*shop).requireAFailedInsertForbidsTheCommit,
		"lost responses":    (*shop).requireLostResponsesAreResolved,
		"canceled":          (*shop).requireACanceledCallIsRolledBack,
		"two journals":      (*shop).requireTwoJournalsShareATransaction,
		"lost seal":         (*shop).requireUnsealedRowsAreReported,
		"early end":         (*shop).requireNoStatementSplitsATransaction,
		"diagnostics":       (*shop).requireDiagnosticsAreUnchanged,
		"function":          (*shop).requireAFunctionMayCallAProcedure,
		"many rows":         (*shop).requireALongChangeIsSettled,
	})
}

// A transaction adds, and another one commits before it. The sender starts when all are done.
func (s *shop) requireTheCommitDecides() {
	resume := s.pause()
	j, orders := s.open(way{}, shortLease), 0
	for range 25 {
		for _, how := range s.doAndAdd() {
			require.NoError(s.t, s.transact(j, how, func(w work) {
				w.submit(fmt.Sprint(orders+2), fmt.Sprint(orders+3))
				s.orders(j, 1)
				w.exec(`UPDATE accounts SET version = version + 2`)
			}))
			orders += 3
		}
	}
	resume()
	s.requireAccounts(orders)
}

// Each transaction adds two keys in any order, before or after it locks their accounts in a fixed one.
func (s *shop) requireAddMayStandAnywhere() {
	const writers, each = 8, 25
	s.exec(`CREATE TABLE placed (id VARCHAR(20) PRIMARY KEY, version INT); INSERT INTO accounts VALUES ('0', 0), ('1', 0), ('2', 0), ('3', 0)`)
	j := s.open(way{})
	var calls sync.WaitGroup
	for writer := range writers {
		calls.Go(func() {
			for i := range each {
				keys := []int{(writer + i) % 4, (writer + i + 1) % 4}
				id := func(key int) string { return fmt.Sprint(writer, "-", i, "-", key) }
				assert.NoError(s.t, s.transact(j, s.doAndAdd()[writer%2], func(w work) {
					add := func(key int) { assert.NoError(s.t, w.put(update(fmt.Sprint(key), id(key)))) }
					add(keys[i%2])
					for _, key := range []int{min(keys[0], keys[1]), max(keys[0], keys[1])} {
						assert.NoError(s.t, w.run(s.raise(fmt.Sprint(key))+
							fmt.Sprintf(`; INSERT INTO placed SELECT '%s', version FROM accounts a WHERE a.key = '%d'`, id(key), key)))
					}
					add(keys[1-i%2])
				}))
			}
		})
	}
	calls.Wait()
	versions := map[string]int{}
	for _, r := range s.read("orders", 2*writers*each) {
		versions[string(r.Key)]++
		require.Equal(s.t, versions[string(r.Key)], s.count(fmt.Sprintf(`SELECT version FROM placed WHERE id = '%s'`, r.Value)))
	}
}

const twoAccounts = `INSERT INTO accounts VALUES ('x', 0), ('y', 0)`

// deadlock makes the transaction of run the victim of one, because the rival has changed more rows. It needs twoAccounts.
func (s *shop) deadlock(run func(statement string) error) {
	rival, err := s.db.Begin()
	require.NoError(s.t, err)
	defer rival.Rollback()
	for i := range 30 {
		_, err = rival.Exec(fmt.Sprintf(`INSERT INTO orders VALUES ('rival %d', '')`, i))
		require.NoError(s.t, err)
	}
	_, err = rival.Exec(s.raise("y"))
	require.NoError(s.t, errors.Join(err, run(s.raise("x"))))
	won := make(chan error, 1)
	go func() {
		_, err := rival.Exec(s.raise("x"))
		won <- err
	}()
	require.ErrorIs(s.t, run(s.raise("y")), errDeadlock)
	require.NoError(s.t, <-won)
}

var errDeadlock = &mysql.MySQLError{Number: 1213}

func (s *shop) requireADeadlockCommitsNothing() {
	s.exec(twoAccounts)
	j := s.open(way{})
	for _, how := range s.doAndAdd() {
		for _, after := range []func(work){
			func(work) {},
			func(w work) { require.ErrorIs(s.t, w.put(update("a", "phantom")), errDeadlock) },
			func(w work) { require.ErrorIs(s.t, w.run(`INSERT INTO invoices VALUES ('alone')`), errDeadlock) },
		} {
			for _, before := range [][]string{nil, {"lost"}} {
				err := s.transact(j, how, func(w work) {
					w.submit(before...)
					s.deadlock(w.run)
					after(w)
				})
				require.ErrorIs(s.t, err, errDeadlock)
				require.NotErrorIs(s.t, err, journal.ErrOutcomeUnknown)
			}
		}
	}
	require.Zero(s.t, s.count(`SELECT count(*) FROM invoices`))
	s.orders(j, 1)
	s.requireAccounts(1)
}

func (s *shop) requireOtherErrorsLeaveTheTransaction() {
	j := s.open(way{})
	s.exec(`INSERT INTO invoices VALUES ('1')`)
	for _, how := range s.doAndAdd() {
		require.NoError(s.t, s.transact(j, how, func(w work) {
			fail := func() { require.ErrorContains(s.t, w.run(`INSERT INTO invoices VALUES ('1')`), "Duplicate") }
			w.submit("1")
			w.exec(`SAVEPOINT s`)
			fail()
			w.submit("lost")
			w.exec(`ROLLBACK TO s`)
			w.submit("2")
			fail()
		}))
	}
	s.requireOrders("1 2 1 2")
}

func (s *shop) requireAFailedInsertForbidsTheCommit() {
	s.exec(`CREATE TRIGGER full_disk BEFORE INSERT ON ottla_outbox FOR EACH ROW
		IF NEW.records LIKE '%refused%' THEN SIGNAL SQLSTATE '45000' SET MESSAGE_TEXT = 'no room'; END IF`)
	j := s.open(way{})
	var aboveThePacket []producer.Record
	for range s.count(`SELECT @@max_allowed_packet`)/1_000_000 + 1 {
		aboveThePacket = append(aboveThePacket, producer.Record{Topic: "orders", Value: make([]byte, 1_000_000)})
	}
	for _, how := range s.doAndAdd() {
		for _, records := range [][]producer.Record{{update("a", "refused")}, aboveThePacket} {
			err := s.transact(j, how, func(w work) {
				w.exec(s.raise("a"))
				require.Error(s.t, w.put(records...))
			})
			require.ErrorContains(s.t, err, "cannot commit without its records")
			require.NotErrorIs(s.t, err, journal.ErrOutcomeUnknown)
		}
	}
	require.ErrorContains(s.t, s.transact(j, way{}, func(w work) { // the insert waits for the end of the rows
		w.exec(s.raise("a"))
		s.loops()[0](w, "refused")
	}), "no room")
	s.orders(j, 1)
	s.requireAccounts(1)
}

// sealHook is a connection that lets a function send the next seal of a writer, or the COMMIT after it.
type sealHook struct {
	net.Conn
	next      *atomic.Pointer[sealTrap]
	afterSeal bool
}

type sealTrap struct {
	atCommit bool
	hook     func(send func()) error // an error ends the connection
}

func (c *sealHook) Write(b []byte) (n int, err error) {
	isSeal, isCommit := bytes.Contains(b, []byte("row_total, byte_total) VALUES")), c.afterSeal && bytes.HasSuffix(b, []byte("COMMIT"))
	c.afterSeal = isSeal
	trap := c.next.Load()
	isDue := trap != nil && map[bool]bool{false: isSeal, true: isCommit}[trap.atCommit]
	if !isDue || !c.next.CompareAndSwap(trap, nil) {
		return c.Conn.Write(b)
	}
	if failure := trap.hook(func() { n, err = c.Conn.Write(b) }); failure != nil {
		return 1, errors.Join(failure, c.Close())
	}
	return n, err
}

// sealsAsText lets sealHook know the statement, of which a prepared one would send only the number.
const sealsAsText = "interpolateParams=true"

func (s *shop) withSealHook(next *atomic.Pointer[sealTrap]) *shop {
	return s.through(func(c net.Conn) net.Conn { return &sealHook{Conn: c, next: next} }).with(sealsAsText)
}

// trapped opens a journal, and returns a call that commits an order of the account "hooked" with a trap.
func (s *shop) trapped(w way) (order func(sealTrap, ...journal.DoOption) error) {
	var next atomic.Pointer[sealTrap]
	s = s.withSealHook(&next)
	j := s.open(w, patientLease)
	return func(trap sealTrap, opts ...journal.DoOption) error {
		next.Store(&trap)
		return s.order(j, w, "orders", "hooked", opts...)
	}
}

// After a COMMIT that has arrived, the sender has deleted the row before the call can look for it.
func (s *shop) requireLostResponsesAreResolved() {
	s.open(way{}, patientLease)
	orders := 0
	unsent := func(func()) error { return syscall.ECONNRESET }
	unanswered := func(send func()) error { send(); return syscall.ECONNRESET }
	for _, w := range ways[:2] {
		order := s.trapped(w)
		for _, opts := range [][]journal.DoOption{nil, {journal.NoWait()}} {
			orders++
			require.NoError(s.t, order(sealTrap{true, func(send func()) error {
				send()
				s.await(`SELECT COALESCE(sum(version), 0) FROM accounts`, orders)
				s.await(allRows, 0)
				return syscall.ECONNRESET
			}}, opts...))
			for _, trap := range []sealTrap{{true, unsent}, {false, unsent}, {false, unanswered}} {
				err := order(trap, opts...)
				require.ErrorIs(s.t, err, syscall.ECONNRESET)
				require.NotErrorIs(s.t, err, journal.ErrOutcomeUnknown)
			}
		}
	}
	s.requireAccounts(orders)
}

func (s *shop) requireACanceledCallIsRolledBack() {
	j := s.open(way{})
	for range 20 { // database/sql has two errors for it
		ctx, cancel := context.WithCancel(s.t.Context())
		err := j.Do(ctx, func(_ context.Context, tx *journal.Tx) error {
			defer cancel()
			return tx.Submit(update("a", "lost"))
		})
		require.Error(s.t, err)
		require.NotErrorIs(s.t, err, journal.ErrOutcomeUnknown)
	}
	s.orders(j, 1)
	s.requireAccounts(1)
}

func (s *shop) requireTwoJournalsShareATransaction() {
	orders, payments, soldOut := s.open(way{}), s.openAs("payments", way{}), errors.New("sold out")
	for i, result := range []error{nil, soldOut, nil} {
		require.Equal(s.t, result, orders.Do(s.t.Context(), func(ctx context.Context, tx *journal.Tx) error {
			payment := producer.Record{Topic: "invoices", Value: fmt.Append(nil, i)}
			require.NoError(s.t, errors.Join(payments.Add(ctx, tx, payment), orders.Add(ctx, tx.Tx, update("a", "library")),
				tx.Submit(update("a", fmt.Sprint(i))), payments.Add(ctx, tx.Tx, payment)))
			return result
		}))
	}
	s.requireOrders("library 0 library 2")
	require.Equal(s.t, []string{"0", "0", "2", "2"}, valuesOf(s.read("invoices", 4)))
	require.EqualValues(s.t, 2, s.health(payments).Sent)
}

// sealStrays is the statement in the documentation of journal.MySQL.
const sealStrays = `INSERT INTO ottla_outbox_seal (unit, name) SELECT DISTINCT unit, name FROM ottla_outbox
	WHERE unit NOT IN (SELECT unit FROM ottla_outbox_seal);`

func (s *shop) requireUnsealedRowsAreReported() {
	require.Contains(s.t, strings.ReplaceAll(readFile(s.t, "../../../txn/journal/mysql.go"), "//", ""), sealStrays)
	resume := s.pause()
	j := s.open(way{}, shortLease)
	require.NoError(s.t, j.Do(s.t.Context(), func(_ context.Context, tx *journal.Tx) error {
		return tx.Submit(update("a", "stray"))
	}, journal.NoWait()))
	s.exec(`DELETE FROM ottla_outbox_seal`)
	resume()
	h := s.health(j)
	require.Len(s.t, h.Held, 1)
	require.ErrorContains(s.t, h.Trouble, "the row has no number")
	s.exec(sealStrays)
	s.requireOrders("stray")
}

func (s *shop) requireNoStatementSplitsATransaction() {
	s.exec(`CREATE PROCEDURE harmless() UPDATE accounts SET version = version`)
	s.exec(`CREATE PROCEDURE gives_up() ROLLBACK`)
	s.exec(`CREATE PROCEDURE begins_again() BEGIN START TRANSACTION; COMMIT; START TRANSACTION; END`)
	ctx, j := s.t.Context(), s.open(way{})
	for _, statement := range []string{`TRUNCATE orders`, `ANALYZE TABLE orders`, "--\nCREATE TABLE copied AS\nSELECT 1 AS n",
		`CALL gives_up()`, `CALL begins_again()`, `CALL harmless()`} {
		require.ErrorContains(s.t, j.Do(ctx, func(ctx context.Context, tx *journal.Tx) error {
			_, first := tx.ExecContext(ctx, `INSERT INTO invoices VALUES ('half')`)
			_, second := tx.ExecContext(ctx, statement)
			return errors.Join(first, second)
		}), "run it outside the transaction")

		tx, err := s.db.BeginTx(ctx, nil)
		require.NoError(s.t, err)
		_, err = tx.ExecContext(ctx, statement)
		require.NoError(s.t, err)
		if err := j.Commit(ctx, tx, []producer.Record{update("a", statement)}); statement != `CALL harmless()` {
			require.ErrorContains(s.t, err, "has ended the transaction")
		}
	}
	require.Zero(s.t, s.count(`SELECT count(*) FROM invoices`))
	require.Equal(s.t, []string{`CALL harmless()`}, valuesOf(s.read("orders", 1)))
}

func (s *shop) requireAFunctionMayCallAProcedure() {
	s.exec(`CREATE PROCEDURE adds(id TEXT) INSERT INTO invoices VALUES (id)`)
	s.exec(`CREATE PROCEDURE commits() COMMIT`)
	s.exec(`CREATE FUNCTION calls(id TEXT) RETURNS INT DETERMINISTIC
		BEGIN CALL adds(id); IF id = 'commits' THEN CALL commits(); END IF; RETURN 0; END`)
	j := s.open(way{})
	call := func(id string) error {
		return j.Do(s.t.Context(), func(ctx context.Context, tx *journal.Tx) error {
			_, err := tx.ExecContext(ctx, "--\n-- Add an invoice\n--\n/*MakeInvoice*/ SELECT calls(?)", id)
			return errors.Join(err, tx.Submit(update("a", id)))
		})
	}
	require.ErrorContains(s.t, call("commits"), "Error 1422")
	require.NoError(s.t, call("harmless"))
	require.Equal(s.t, 1, s.count(`SELECT count(*) FROM invoices`))
	s.requireOrders("harmless")
}

func (s *shop) requireDiagnosticsAreUnchanged() {
	s.exec(`CREATE PROCEDURE adds_two() INSERT INTO invoices VALUES ('a'), ('b')`)
	tx, err := s.db.BeginTx(s.t.Context(), nil)
	require.NoError(s.t, err)
	defer tx.Rollback()
	for _, statement := range []string{`CALL adds_two()`, `UPDATE invoices SET id = CONCAT(id, ';')`} {
		_, err = tx.Exec(statement)
		require.NoError(s.t, err)
		var changed int
		require.NoError(s.t, tx.QueryRow(`SELECT ROW_COUNT()`).Scan(&changed))
		require.Equal(s.t, 2, changed, statement)
	}
}

// The sender's list has more rows than one statement takes, when it holds them and when it deletes them.
func (s *shop) requireALongChangeIsSettled() {
	const rows = 11_500
	j := s.open(way{}, patientLease)
	require.NoError(s.t, s.transact(j, way{}, func(w work) {
		for range rows {
			require.NoError(s.t, w.put(refund))
		}
	}))
	s.await(heldRows, rows)
	s.createTopic(heldTopic, nil)
	s.read(heldTopic, rows)
	require.EqualValues(s.t, 1, s.health(j).Sent)
}
