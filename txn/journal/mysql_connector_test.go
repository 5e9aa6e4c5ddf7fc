package journal

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// MySQLError has the name and the fields of the driver's type.
type MySQLError struct {
	Number   uint16
	SQLState [5]byte
	Message  string
}

func (e *MySQLError) Error() string { return fmt.Sprint("Error ", e.Number, ": ", e.Message) }

var (
	errDeadlock  = &MySQLError{Number: 1213, SQLState: [5]byte([]byte("40001"))}
	errDuplicate = &MySQLError{Number: 1062, SQLState: [5]byte([]byte("23000"))}
)

// scriptedMySQL is a connector with one connection. It logs each statement by a word.
type scriptedMySQL struct {
	mysqlConn
	log    []string
	inTx   bool
	before map[string]func(context.Context) error // by that word; each runs once
}

func (m *scriptedMySQL) Connect(context.Context) (driver.Conn, error) { return m, nil }
func (*scriptedMySQL) Driver() driver.Driver                          { return nil }
func (*scriptedMySQL) Close() error                                   { return nil }
func (*scriptedMySQL) IsValid() bool                                  { return true }
func (*scriptedMySQL) ResetSession(context.Context) error             { return nil }

func (m *scriptedMySQL) BeginTx(context.Context, driver.TxOptions) (driver.Tx, error) {
	m.inTx = true
	return nil, nil
}

func wordOf(statement string) string {
	for part, word := range map[string]string{"ottla_outbox (": "row", "ottla_outbox_seal (": "seal", "UUID_SHORT": "server", "IF(EXISTS": "any"} {
		if strings.Contains(statement, part) {
			return word
		}
	}
	return strings.Fields(statement)[0]
}

func (m *scriptedMySQL) ExecContext(ctx context.Context, statement string, _ []driver.NamedValue) (driver.Result, error) {
	word := wordOf(statement)
	m.log = append(m.log, word)
	if word == "RELEASE" && !m.inTx {
		return nil, &MySQLError{Number: 1305}
	}
	return insertResult{}, m.step(ctx, word)
}

func (m *scriptedMySQL) step(ctx context.Context, word string) (err error) {
	if f := m.before[word]; f != nil {
		delete(m.before, word)
		err = f(ctx)
	}
	m.inTx = m.inTx && err != errDeadlock
	return err
}

func (m *scriptedMySQL) QueryContext(ctx context.Context, query string, args []driver.NamedValue) (driver.Rows, error) {
	_, err := m.ExecContext(ctx, query, args)
	return &scriptedRows{m: m}, err
}

type insertResult struct{}

func (insertResult) LastInsertId() (int64, error) { return 17, nil }
func (insertResult) RowsAffected() (int64, error) { return 1, nil }

// scriptedRows has one row, with the text "no".
type scriptedRows struct {
	mysqlRows
	m      *scriptedMySQL
	isRead bool
}

func (*scriptedRows) Columns() []string      { return []string{"text"} }
func (*scriptedRows) Close() error           { return nil }
func (*scriptedRows) HasNextResultSet() bool { return false }

func (r *scriptedRows) Next(dest []driver.Value) error {
	if r.isRead {
		return io.EOF
	}
	r.isRead, dest[0] = true, []byte("no")
	return r.m.step(context.Background(), "next")
}

// sealing is a transaction of a wrapped scriptedMySQL.
type sealing struct {
	*scriptedMySQL
	t      *testing.T
	db     *sql.DB
	tx     *sql.Tx
	tables *mysqlTables
	ids    rowIDs
}

func beginSealing(ctx context.Context, t *testing.T) *sealing {
	s := &sealing{scriptedMySQL: &scriptedMySQL{before: map[string]func(context.Context) error{}}, t: t}
	connector := MySQLConnector(MySQLConnector(s.scriptedMySQL))
	s.db, s.tables = sql.OpenDB(connector), newMySQLTables(connector.(*sealConnector), "shop")
	t.Cleanup(func() { s.db.Close() })
	var err error
	s.tx, err = s.db.BeginTx(ctx, nil)
	require.NoError(t, err)
	return s
}

func (s *sealing) fail(word string, err error) {
	s.before[word] = func(context.Context) error { return err }
}

func (s *sealing) add(name string, into *trace) error {
	_, err := mysqlTransaction{newStdTx(s.tx), s.tables}.insert(s.t.Context(), row{name: name, id: s.ids.next()}, into)
	return err
}

func (s *sealing) run(statement string) error {
	_, err := s.tx.Exec(statement)
	return err
}

func (s *sealing) requireLog(words string) {
	s.t.Helper()
	require.Equal(s.t, words, strings.Join(s.log, " "))
}

func TestEachJournalOfATransactionGetsOneSealBeforeTheCommit(t *testing.T) {
	s := beginSealing(t.Context(), t)
	require.NoError(t, errors.Join(s.add("orders", nil), s.add("payments", nil), s.add("orders", nil), s.run("UPDATE"), s.tx.Commit()))
	s.requireLog("row row row UPDATE seal seal COMMIT")

	s = beginSealing(t.Context(), t)
	require.NoError(t, errors.Join(s.run("UPDATE"), s.tx.Commit()))
	s.requireLog("UPDATE COMMIT")
}

func TestAnEndedTransactionRunsNothingMore(t *testing.T) {
	for where, deadlock := range map[string]func(*sealing){
		"UPDATE": func(s *sealing) { _ = s.run("UPDATE") },
		"SELECT": func(s *sealing) { _ = s.tx.QueryRow("SELECT").Scan(new(string)) },
		"next":   func(s *sealing) { _ = s.tx.QueryRow("SELECT").Scan(new(string)) },
	} {
		for _, next := range []func(*sealing) error{
			func(s *sealing) error { return s.run("INSERT") },
			func(s *sealing) error { return s.tx.QueryRow("SELECT").Err() },
			func(s *sealing) error { return s.add("orders", nil) },
			nil,
		} {
			s := beginSealing(t.Context(), t)
			s.fail(where, errDeadlock)
			deadlock(s)
			s.log = nil
			if next != nil {
				require.ErrorIs(t, next(s), errDeadlock)
			}
			err := s.tx.Commit()
			require.True(t, isConflict(err) && provesRollback(err), "%v", err)
			s.requireLog("SAVEPOINT RELEASE ROLLBACK")
		}
	}
}

func TestAFailedStatementCostsOneProbe(t *testing.T) {
	s := beginSealing(t.Context(), t)
	s.fail("INSERT", errDuplicate)
	require.Error(t, s.run("INSERT"))
	require.NoError(t, errors.Join(s.run("UPDATE"), s.add("orders", nil), s.tx.Commit()))
	s.requireLog("INSERT SAVEPOINT RELEASE UPDATE row seal COMMIT")
}

func TestAMarkIsCheckedOnlyBeforeARowOrASavepoint(t *testing.T) {
	s := beginSealing(t.Context(), t)
	require.NoError(t, errors.Join(s.run("CALL p()"), s.run("SELECT"), s.run("CALL q()"), s.add("orders", nil), s.tx.Commit()))
	s.requireLog("SAVEPOINT CALL SELECT CALL RELEASE row seal COMMIT")

	s = beginSealing(t.Context(), t)
	require.NoError(t, errors.Join(s.run("CALL p()"), s.run("ROLLBACK TO s"), s.run("CALL q()"), s.tx.Commit()))
	s.requireLog("SAVEPOINT CALL RELEASE ROLLBACK SAVEPOINT CALL COMMIT")
}

func TestOnlyATransactionWithoutRecordsMayEndEarly(t *testing.T) {
	endedBy := func(word string, err error) *sealing {
		s := beginSealing(t.Context(), t)
		s.before[word] = func(context.Context) error { s.inTx = false; return err }
		return s
	}
	s := endedBy("ALTER", &MySQLError{Number: 1060})
	require.Error(t, s.run("ALTER TABLE t"))
	require.NoError(t, errors.Join(s.run("UPDATE"), s.tx.Commit()))

	s = endedBy("TRUNCATE", nil)
	require.NoError(t, s.run("TRUNCATE t"))
	require.ErrorIs(t, s.add("orders", nil), errEndedEarly)

	s = endedBy("CALL", nil)
	rows, err := s.tx.Query("CALL p()")
	require.NoError(t, errors.Join(err, s.add("orders", nil), rows.Close()))
	require.ErrorIs(t, s.tx.Commit(), errEndedEarly)
	s.requireLog("SAVEPOINT CALL RELEASE ROLLBACK")

	s = beginSealing(t.Context(), t)
	require.NoError(t, s.add("orders", nil))
	require.ErrorIs(t, s.run("CALL p()"), errMayEnd)
	require.NoError(t, s.tx.Commit())
	s.requireLog("row seal COMMIT")
}

func TestThePoolDropsAConnectionToAReadOnlyServer(t *testing.T) {
	for word, idle := range map[string]int{"UPDATE": 0, "row": 0, "nothing": 1} {
		s := beginSealing(t.Context(), t)
		s.fail(word, &MySQLError{Number: 1290, Message: "running with the --read-only option"})
		_, _, _ = s.run("UPDATE"), s.add("orders", nil), s.tx.Rollback()
		require.Equal(t, idle, s.db.Stats().Idle, word)
	}
}

func TestAFailedRowOrSealRollsBack(t *testing.T) {
	for word, want := range map[string]string{"row": "row ROLLBACK", "seal": "row seal ROLLBACK"} {
		s := beginSealing(t.Context(), t)
		s.fail(word, io.ErrUnexpectedEOF)
		_ = s.add("orders", nil)
		err := s.tx.Commit()
		require.ErrorIs(t, err, io.ErrUnexpectedEOF)
		require.True(t, provesRollback(err))
		require.False(t, refusesCommit(err), "the inbox would blame the record")
		s.requireLog(want)
	}
}

func TestARowWaitsForTheRowsOfAQueryAndPrecedesTheNextStatement(t *testing.T) {
	s := beginSealing(t.Context(), t)
	rows, err := s.tx.Query("SELECT")
	require.NoError(t, errors.Join(err, s.add("orders", nil), s.add("orders", nil)))
	s.requireLog("SELECT")
	require.NoError(t, errors.Join(rows.Close(), s.run("SAVEPOINT s"), s.tx.Commit()))
	s.requireLog("SELECT row row SAVEPOINT seal COMMIT")
}

func TestAWaitingCallLearnsThatASavepointHasTakenAllItsRows(t *testing.T) {
	s, last := beginSealing(t.Context(), t), trace{awaited: true}
	require.NoError(t, errors.Join(s.add("orders", &last), s.tx.Commit()))
	s.requireLog("row server seal COMMIT")
	require.Equal(t, trace{era: "no", xid: 17, seal: last.seal, awaited: true}, last)

	s, undone := beginSealing(t.Context(), t), trace{awaited: true}
	require.NoError(t, errors.Join(s.add("orders", &undone), s.run("ROLLBACK TO s"), s.tx.Commit()))
	s.requireLog("row ROLLBACK any COMMIT")
	require.True(t, undone.isEmpty)
}

func TestASlowSealDrawsAnotherNumber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := beginSealing(t.Context(), t)
		s.before["seal"] = func(context.Context) error { time.Sleep(maxDraw); return nil }
		require.NoError(t, errors.Join(s.add("orders", nil), s.tx.Commit()))
		s.requireLog("row seal DELETE seal COMMIT")
	})
}

func TestACommitOutlastsItsContextOnlyBriefly(t *testing.T) {
	for _, takes := range []time.Duration{endGrace / 2, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			s, began := beginSealing(ctx, t), time.Now()
			s.before["COMMIT"] = func(ctx context.Context) error {
				cancel()
				rest(ctx, takes, nil)
				return ctx.Err()
			}
			err := s.tx.Commit()
			require.Equal(t, min(takes, endGrace), time.Since(began))
			if takes < endGrace {
				require.NoError(t, err)
				return
			}
			require.ErrorContains(t, err, "may have taken effect")
			require.False(t, provesRollback(err) || errors.Is(err, context.Canceled))
		})
	}
}

type bareConn struct{ driver.Conn }

func (bareConn) Close() error { return nil }

type bareConnector struct{ driver.Connector }

func (bareConnector) Connect(context.Context) (driver.Conn, error) { return bareConn{}, nil }

func TestMySQLConnectorExplainsAWrongConnector(t *testing.T) {
	_, err := MySQLConnector(bareConnector{}).Connect(t.Context())
	require.ErrorContains(t, err, "cannot wrap a journal.bareConn")
	_, err = MySQLConnector(nil).Connect(t.Context())
	require.ErrorContains(t, err, "is nil")
}

type silentConnector struct{ driver.Connector }

func (silentConnector) Connect(ctx context.Context) (driver.Conn, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestASilentHandshakeEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		_, err := MySQLConnector(silentConnector{}).Connect(t.Context())
		require.ErrorIs(t, err, context.DeadlineExceeded)
		require.Equal(t, maxConnect, time.Since(began))
	})
}
