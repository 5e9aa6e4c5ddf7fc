package journal

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
)

func (m *mysqlStore) begin(ctx context.Context) (transaction, error) {
	tx, err := m.start(ctx, m.db)
	if err != nil {
		return nil, err
	}
	_, err = tx.Exec(ctx, connCallStatement, connCall(func(_ context.Context, c *sealConn) error {
		c.tx.isJournals = true
		return nil
	}))
	if err != nil {
		_ = tx.Rollback()
		return nil, err
	}
	return m.joinCommit(tx), nil
}

func (m *mysqlStore) joinAdd(exec driver.Exec) inserter   { return mysqlInserter{exec, m.t()} }
func (m *mysqlStore) joinCommit(tx driver.Tx) transaction { return mysqlTransaction{tx, m.t()} }

// occupies is false because sealTx postpones the insert itself.
func (*mysqlStore) occupies() bool { return false }

type mysqlInserter struct {
	exec driver.Exec
	in   *mysqlTables
}

var errNoTx = errors.New("journal: the connection is in no transaction that BeginTx has begun, so nothing would number the records; " +
	"call BeginTx in place of the statement BEGIN")

func (t mysqlInserter) insert(ctx context.Context, r row, into *trace) (ok bool, err error) {
	_, err = t.exec(ctx, connCallStatement, connCall(func(ctx context.Context, c *sealConn) (err error) {
		if c.tx == nil {
			return errNoTx
		}
		ok, err = c.tx.add(ctx, t.in, r, into)
		return err
	}))
	if errors.Is(err, errUnwrapped) {
		err = fmt.Errorf("journal %q: %w", r.name, errUnwrapped)
	}
	return ok && err == nil, err
}

type mysqlTransaction struct {
	driver.Tx
	in *mysqlTables
}

func (t mysqlTransaction) sqlTx() *sql.Tx {
	std, _ := t.Tx.(stdTx)
	return std.tx
}

func (t mysqlTransaction) insert(ctx context.Context, r row, into *trace) (bool, error) {
	return mysqlInserter{t.Exec, t.in}.insert(ctx, r, into)
}

// fate looks for the seal. Its absence proves a rollback only on the server that ran the transaction, and only above the
// floor, because seals below it are deleted.
func (m *mysqlStore) fate(ctx context.Context, name string, t trace, _ error) (fate, error) {
	if t.xid == 0 && !t.isEmpty { // no COMMIT is sent without a seal
		return fateRolledBack, nil
	}
	has := `EXISTS (SELECT 1 FROM ` + m.t().seals + ` WHERE unit = ?)`
	var isWritten, isCommitted bool
	var writtenOn, floorOn string
	var floor int64
	if err := m.peek(ctx, scanInto(&isWritten, &writtenOn), `SELECT `+has+`, `+mysqlServer, t.seal[:]); err != nil {
		return fateUnknown, err
	}
	err := m.query(ctx, scanInto(&isCommitted, &floor, &floorOn), `SELECT `+has+`, `+m.t().floor(name)+`, `+mysqlServer, t.seal[:])
	switch {
	case err != nil:
		return fateUnknown, err
	case isCommitted:
		return fateCommitted, nil
	case isWritten:
		return fateOpen, nil
	case writtenOn == t.era && floorOn == t.era && floor < t.xid:
		return fateRolledBack, nil
	}
	return fateUnknown, nil
}

func (m *mysqlStore) left(ctx context.Context, _ string, ids []sending.ID) (held map[sending.ID]string, era string, err error) {
	t := m.t()
	scan := func(found driver.Row) error {
		var id []byte
		var reason sql.NullString
		var isSent bool
		err := found.Scan(&id, &reason, &isSent)
		held[idOf(id)] = reason.String
		if isSent {
			held[idOf(id)] = sentProof
		}
		return err
	}
	err = m.view(ctx, sql.LevelRepeatableRead, func(ctx context.Context, q driver.Querier) error {
		held = map[sending.ID]string{}
		for part := range slices.Chunk(ids, maxListed) {
			err := q.Query(ctx, scan, `SELECT UNHEX(l.id), o.held, s.state <=> 'sent' FROM `+mysqlList+`
				LEFT JOIN `+t.rows+` o FORCE INDEX (PRIMARY) ON o.id = UNHEX(l.id)
				LEFT JOIN `+t.seals+` s FORCE INDEX (PRIMARY) ON s.unit = UNHEX(l.id)
				WHERE o.id IS NOT NULL OR s.state = 'sent'`, listOf(entriesOf(nil, part, "")))
			if err != nil {
				return err
			}
		}
		return nil
	})
	return held, noEra, err
}

func (m *mysqlStore) hasRows(ctx context.Context, first, last sending.ID) (has bool, err error) {
	err = m.query(ctx, scanInto(&has), `SELECT EXISTS (SELECT 1 FROM `+m.t().rows+` WHERE id BETWEEN ? AND ?)`, first[:], last[:])
	return has, err
}

// writers finds the transactions of the inbox by the positions that they have moved. It finds those that wait for a lock
// or commit by their statements, which a user sees of its own connections.
func (m *mysqlStore) writers(ctx context.Context) ([]string, error) {
	open := map[string]bool{}
	mark := func(isOpen bool) func(driver.Row) error {
		return func(found driver.Row) error {
			var id string
			err := found.Scan(&id)
			open[id] = isOpen
			return err
		}
	}
	positions := `SELECT CONCAT_WS(' ', name, topic, part, incarnation, next) FROM ` + m.t().positions
	if err := m.peek(ctx, mark(true), positions); err != nil {
		return nil, err
	}
	if err := m.query(ctx, mark(false), positions); err != nil {
		return nil, err
	}
	err := m.query(ctx, mark(true), `SELECT id FROM information_schema.processlist
		WHERE id <> CONNECTION_ID() AND (info = 'COMMIT' OR info LIKE '%ottla%')`)
	maps.DeleteFunc(open, func(_ string, isOpen bool) bool { return !isOpen })
	return slices.AppendSeq([]string{}, maps.Keys(open)), err
}
