package journal

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// MySQLSchema makes the tables in MySQL or MariaDB, or adds those that are missing. Run it once, in a migration or with
// db.Exec. It has several statements, so a pool without [MySQLConnector] needs multiStatements=true.
const MySQLSchema = `
CREATE TABLE IF NOT EXISTS ottla_journal_name (
	name VARBINARY(200) PRIMARY KEY, cluster BLOB NOT NULL, mark BLOB NOT NULL) ENGINE = InnoDB;
CREATE TABLE IF NOT EXISTS ottla_journal_position (
	name VARBINARY(200), topic VARBINARY(249), part INT, incarnation MEDIUMBLOB NOT NULL, next BIGINT NOT NULL,
	PRIMARY KEY (name, topic, part)) ENGINE = InnoDB;
CREATE TABLE IF NOT EXISTS ottla_outbox (
	id BINARY(16) PRIMARY KEY, name VARBINARY(200) NOT NULL, unit BINARY(16) NOT NULL,
	held TEXT CHARACTER SET utf8mb4 COLLATE utf8mb4_bin, created BIGINT NOT NULL, key_hashes LONGBLOB, records LONGBLOB NOT NULL,
	KEY by_unit (unit)) ENGINE = InnoDB COMMENT = '` + mysqlFormat + mysqlVersion + `';
CREATE TABLE IF NOT EXISTS ottla_outbox_position (
	name VARBINARY(200) PRIMARY KEY, stamp BIGINT NOT NULL, next BIGINT NOT NULL, receipt BIGINT NOT NULL,
	may_repeat BIGINT NOT NULL) ENGINE = InnoDB;
CREATE TABLE IF NOT EXISTS ottla_outbox_seal (
	unit BINARY(16) PRIMARY KEY, name VARBINARY(200) NOT NULL, n BIGINT NOT NULL AUTO_INCREMENT,
	state ENUM('waiting', 'held', 'sent', 'empty', 'probe', 'floor') CHARACTER SET ascii NOT NULL DEFAULT 'waiting',
	row_total BIGINT NOT NULL DEFAULT 1, byte_total BIGINT NOT NULL DEFAULT 0, drawn BIGINT,
	KEY by_number (n), KEY by_state (name, state, n)) ENGINE = InnoDB;
CREATE TABLE IF NOT EXISTS ottla_outbox_sender (
	name VARBINARY(200) PRIMARY KEY, holder BLOB NOT NULL, expires BIGINT NOT NULL, yields BOOLEAN NOT NULL,
	trouble MEDIUMBLOB NOT NULL) ENGINE = InnoDB;
`

// All that is compared is binary, so no collation can make two names one.
//
// The rows of one transaction and one journal share a unit, which is the id of the first. The unit's seal has their
// number, and one of these states:
//
//	waiting   from the commit on
//	held      its rows have the reason
//	sent      Kafka has its records, and its rows are deleted next; it stays as a proof for calls that wait
//	empty     savepoints or an operator have removed its rows
//
// The states probe and floor, and the column drawn, are for rows of the sender; see mysql_floor.go.
//
// mysqldump restores one table after the other, by their names. The seals come after the bookmark, so a running sender
// finds no old seal under a new stamp.

// The comment of ottla_outbox has the version of the tables. A migration tool may drop it.
const (
	mysqlFormat  = "ottla journal tables, version "
	mysqlVersion = "1"
)

// mysqlTables has the names of the tables with that of their database, which USE therefore does not change.
type mysqlTables struct {
	connector *sealConnector // of the pool

	names, positions, rows, bookmarks, seals, leases string
}

func newMySQLTables(connector *sealConnector, database string) *mysqlTables {
	in := "`" + strings.ReplaceAll(database, "`", "``") + "`."
	return &mysqlTables{connector: connector, names: in + "ottla_journal_name", positions: in + "ottla_journal_position",
		rows: in + "ottla_outbox", bookmarks: in + "ottla_outbox_position", seals: in + "ottla_outbox_seal", leases: in + "ottla_outbox_sender"}
}

func (m *mysqlStore) check(ctx context.Context, idle time.Duration) error {
	m.idle.Store(int64(idle))
	var connector *sealConnector
	_, err := m.exec(ctx, connCallStatement, connCall(func(_ context.Context, c *sealConn) error {
		connector = c.connector
		return nil
	}))
	if errors.Is(err, errUnwrapped) {
		return errUnwrapped
	} else if err != nil {
		return err
	}
	if err := m.checkSettings(ctx); err != nil {
		return err
	}

	var database sql.NullString
	var account string
	if err := m.query(ctx, scanInto(&database, &account), `SELECT DATABASE(), CURRENT_USER()`); err != nil {
		return err
	}
	if !database.Valid {
		return errors.New("the pool has no default database: name it in the DSN, as in user@tcp(host)/shop")
	}
	m.tables.CompareAndSwap(nil, newMySQLTables(connector, database.String))
	if err := m.checkRights(ctx, account); err != nil {
		return err
	}
	return m.checkFormat(ctx, database.String)
}

// checkRights tries each right with a statement that changes nothing. The server's own lists leave out roles.
func (m *mysqlStore) checkRights(ctx context.Context, account string) error {
	t := m.t()
	at := max(strings.LastIndex(account, "@"), 0)
	account = literal(account[:at]) + "@" + literal(strings.TrimPrefix(account[at:], "@"))
	var grants []string
	for _, table := range []string{t.names, t.positions, t.rows, t.bookmarks, t.seals, t.leases} {
		rights := "SELECT, INSERT, UPDATE"
		trials := []string{`INSERT INTO ` + table + ` SELECT * FROM ` + table + ` WHERE FALSE`, `UPDATE ` + table + ` SET name = name WHERE FALSE LIMIT 1`}
		if table == t.rows || table == t.seals {
			rights, trials = rights+", DELETE", append(trials, `DELETE FROM `+table+` WHERE FALSE LIMIT 1`)
		}
		for _, trial := range trials {
			_, err := m.exec(ctx, trial)
			if isMySQLError(err, 1142, 1143) {
				grants = append(grants, fmt.Sprintf("GRANT %s ON %s TO %s;", rights, table, account))
				break
			}
			if err != nil && isMissingTable(err) {
				return errNoSchema("MySQLSchema")
			} else if err != nil {
				return err
			}
		}
	}
	if len(grants) > 0 {
		return fmt.Errorf("the database user lacks rights on the tables of journal.MySQLSchema; as an administrator, run: %s", strings.Join(grants, " "))
	}
	return nil
}

// checkFormat finds what a later release or a migration tool has changed.
func (m *mysqlStore) checkFormat(ctx context.Context, database string) error {
	err := m.query(ctx, func(found driver.Row) error {
		var table, engine, comment string
		if err := found.Scan(&table, &engine, &comment); err != nil {
			return err
		}
		if version, has := strings.CutPrefix(comment, mysqlFormat); has && version != mysqlVersion {
			return fmt.Errorf("the tables have version %s, and this release knows version %s: run the release that has made them", version, mysqlVersion)
		}
		if engine != "InnoDB" {
			return fmt.Errorf("the table %s has the engine %s, and the journal needs the transactions of InnoDB; "+
				"run: ALTER TABLE %[1]s ENGINE = InnoDB;", table, engine)
		}
		return nil
	}, `SELECT table_name, COALESCE(engine, 'none'), table_comment FROM information_schema.tables WHERE table_schema = ? AND table_name IN (
		'ottla_journal_name', 'ottla_journal_position', 'ottla_outbox', 'ottla_outbox_position', 'ottla_outbox_seal', 'ottla_outbox_sender')`, database)
	if err != nil {
		return err
	}
	err = m.query(ctx, scanInto(), `SELECT s.drawn, o.key_hashes FROM `+m.t().sealsWithRows()+` WHERE FALSE`)
	if isMySQLError(err, 1176, 1054) {
		return fmt.Errorf("the tables differ from journal.MySQLSchema; restore the index or column, with its name: %w", err)
	}
	return err
}

// sealsWithRows joins the seals s, in the order of their state and number, to their rows o.
func (t *mysqlTables) sealsWithRows() string {
	return t.seals + ` s FORCE INDEX (by_state) STRAIGHT_JOIN ` + t.rows + ` o FORCE INDEX (by_unit) ON o.unit = s.unit`
}
