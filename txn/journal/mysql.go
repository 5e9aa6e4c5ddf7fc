package journal

import (
	"context"
	"database/sql"
	"fmt"
	"sync/atomic"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// MySQL is a database of MySQL 8.0 or MariaDB 10.6, or newer. It needs the tables of MySQLSchema, and a pool that was
// opened with [MySQLConnector]. Your own tables need InnoDB, or another engine that can roll back.
//
// Your transactions keep their isolation level. Repeat a call of Do that fails with a deadlock (error 1213), as you would
// any transaction.
//
// Open refuses autocommit=0, completion_type, sql_select_limit, READ UNCOMMITTED as the default level, and a binary
// log of statements. It refuses a character_set_connection that is binary or differs from character_set_client, as
// collation_connection can make it. It also refuses Galera, a group with several primaries, TiDB and Vitess. It cannot
// notice two primaries that replicate each other: write to only one of them. On MariaDB, Open fails with sql_safe_updates.
//
// DDL, such as TRUNCATE, causes an implicit commit, and a stored procedure can commit or roll back. So Do and Pipe refuse
// those statements, and so does any transaction after Add. Stored functions, triggers and TEMPORARY tables work everywhere.
// A stored function may call a procedure, which then cannot commit. You can also begin the transaction yourself, and call
// the procedure before Add or Commit. They fail if it has ended the transaction.
//
// If rows of ottla_outbox lack their row in ottla_outbox_seal, as after a restore of only one table, Health reports them
// as held. This statement sends them, after any later records with the same key:
//
//	INSERT INTO ottla_outbox_seal (unit, name) SELECT DISTINCT unit, name FROM ottla_outbox
//	WHERE unit NOT IN (SELECT unit FROM ottla_outbox_seal);
func MySQL(db *sql.DB) Database {
	m := &mysqlStore{db: newStdPool(db)}
	return Database{store: backend{m, m, m, noPredecessor{}}, dialect: m}
}

// mysqlStore implements backend for MySQL. It shares no statement with sqlStore, and follows three rules:
//
//   - Each write is one statement that commits itself. MySQL has no timeout for an idle transaction, so a frozen process
//     would keep its locks for hours.
//   - A write finds each row by its whole primary key. A scan locks what it passes, and so waits for open writers.
//   - Each read is in a transaction. That sets its isolation level, and keeps a proxy from sending it to a replica.
type mysqlStore struct {
	patience
	db     stdPool
	tables atomic.Pointer[mysqlTables] // the first check sets it
}

func (m *mysqlStore) t() *mysqlTables { return m.tables.Load() }

// mysqlNow is the time in milliseconds since 1970, in any time zone of the session.
const mysqlNow = `(TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(3)) DIV 1000)`

// mysqlBytes returns a literal. Frequent statements have those, because one with arguments takes a second round trip.
func mysqlBytes[T string | []byte](value T) string { return fmt.Sprintf("x'%x'", value) }

// exec runs a statement, and returns how many rows it has changed. It may repeat one that had no response.
func (m *mysqlStore) exec(ctx context.Context, statement string, args ...any) (n int64, err error) {
	late, err := within(ctx, m.limit(), func(ctx context.Context) (err error) {
		n, err = m.db.Exec(ctx, statement, args...)
		return err
	})
	if !late {
		return n, err
	}
	err = persist(ctx, m.db, m.limit(), func(ctx context.Context, tx driver.Tx) (err error) {
		if _, err := tx.Exec(ctx, `COMMIT`); err != nil { // the transaction has only found a connection that responds
			return err
		}
		n, err = tx.Exec(ctx, statement, args...)
		return err
	})
	return n, err
}

// view runs queries, which lock nothing. At REPEATABLE READ, they share a snapshot. It may repeat f.
func (m *mysqlStore) view(ctx context.Context, level sql.IsolationLevel, f statement) error {
	return m.transact(ctx, leveledPool{m.db, level}, func(ctx context.Context, tx driver.Tx) error { return f(ctx, tx) })
}

// query is view for a query with at most one row, or one whose scan may see a row twice.
func (m *mysqlStore) query(ctx context.Context, scan func(driver.Row) error, query string, args ...any) error {
	return m.view(ctx, sql.LevelRepeatableRead, queryOf(scan, query, args...))
}

// peek is query with the changes of open transactions. Nothing else shows them without the right PROCESS.
func (m *mysqlStore) peek(ctx context.Context, scan func(driver.Row) error, query string, args ...any) error {
	return m.view(ctx, sql.LevelReadUncommitted, queryOf(scan, query, args...))
}

// leveledPool begins its transactions at one isolation level.
type leveledPool struct {
	stdPool
	level sql.IsolationLevel
}

func (p leveledPool) Begin(ctx context.Context) (driver.Tx, error) {
	tx, err := p.db.BeginTx(ctx, &sql.TxOptions{Isolation: p.level})
	return newStdTx(tx), err
}

func (m *mysqlStore) register(ctx context.Context, name string, r registration) (registration, error) {
	table := m.t().names
	return registry{m,
		`SELECT cluster, mark FROM ` + table + ` WHERE name = ?`,
		`INSERT IGNORE INTO ` + table + ` (name, cluster, mark) VALUES (?, ?, ?)`,
		`UPDATE ` + table + ` SET cluster = ? WHERE name = ? AND cluster = ''`,
	}.register(ctx, name, r)
}

// noPredecessor is for a database that no release up to v0.7.0 has supported.
type noPredecessor struct{}

func (noPredecessor) running(context.Context, string) ([]string, error)  { return nil, nil }
func (noPredecessor) awaitEnd(context.Context, string) ([]string, error) { return nil, nil }
func (noPredecessor) abandoned(context.Context, string) (bool, error)    { return false, nil }
func (noPredecessor) takeOver(context.Context, *Journal) error           { return nil }
