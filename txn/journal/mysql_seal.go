package journal

import (
	"context"
	"database/sql/driver"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
)

// seal is the row that numbers the rows of one journal in a transaction. It is written after all statements of the
// program, and so after all its locks. The order therefore holds for the reason that doc.go gives.
type seal struct {
	in   *mysqlTables
	name string
	unit sending.ID

	rows, bytes int    // at most, since a savepoint may have taken some back
	hasRows     bool   // that is certain
	trace       *trace // of Do or Commit; nil for Add
}

type sealedRow struct {
	row
	seal *seal
}

// insert reads no table in the journal's own pool. At REPEATABLE READ, the check of the name takes a shared lock.
func (r sealedRow) insert(ctx context.Context, c *sealConn) (ok bool, err error) {
	const values = `?, ?, ?, ?, ?, ` + mysqlNow
	s := r.seal
	source, args := `VALUES (`+values+`)`, []driver.Value{r.id[:], r.name, s.unit[:], r.keys, r.records}
	if c.connector != s.in.connector {
		source, args = `SELECT `+values+` FROM `+s.in.names+` WHERE name = ?`, append(args, r.name)
	}
	n, err := changed(c.run(ctx, `INSERT INTO `+s.in.rows+` (id, name, unit, key_hashes, records, created) `+source, args...))
	if n != 1 || err != nil {
		return false, err
	}
	s.rows, s.bytes = s.rows+1, s.bytes+len(r.records)
	s.hasRows = true
	return true, nil
}

// mysqlServer differs for a replica, and after a restart: the high bits of UUID_SHORT are the server's start time.
const mysqlServer = `CONCAT(@@server_id, ' ', UUID_SHORT() >> 24)`

func (s *seal) write(ctx context.Context, c *sealConn) (err error) {
	if s.rows == 0 {
		return nil
	}
	t := s.trace
	if t == nil {
		_, err := s.draw(ctx, c)
		return err
	}

	if t.awaited && !s.hasRows { // afterwards, nothing tells such a seal from one whose rows are lost
		found, err := c.text(ctx, `SELECT IF(EXISTS (SELECT 1 FROM `+s.in.rows+` FORCE INDEX (by_unit)
			WHERE unit = `+mysqlBytes(s.unit[:])+`), 'yes', 'no')`)
		t.isEmpty = found == "no"
		if t.isEmpty || err != nil {
			return err
		}
	}
	if c.server == "" {
		server, err := c.text(ctx, `SELECT `+mysqlServer)
		if err != nil {
			return err
		}
		c.server = server
	}
	t.era = c.server
	t.xid, err = s.draw(ctx, c)
	return err
}

const (
	// maxDraw is how long a seal that commits may take from its number to its insert. mysql_floor.go relies on that.
	maxDraw = 5 * time.Second
	// maxDraws lets a commit outlast a lock on the table, as a backup takes it, and ends it on a server that stays this slow.
	maxDraws = 5
)

// draw inserts the seal, and returns its number.
func (s *seal) draw(ctx context.Context, c *sealConn) (n int64, _ error) {
	for range maxDraws {
		began := time.Now()
		result, err := c.run(ctx, `INSERT INTO `+s.in.seals+` (unit, name, row_total, byte_total) VALUES (?, ?, ?, ?)`,
			s.unit[:], s.name, int64(s.rows), int64(s.bytes))
		if err != nil {
			return 0, err
		}
		if time.Since(began) < maxDraw {
			return result.LastInsertId()
		}
		if _, err := c.run(ctx, `DELETE FROM `+s.in.seals+` WHERE unit = `+mysqlBytes(s.unit[:])); err != nil {
			return 0, err
		}
	}
	return 0, fmt.Errorf("%d inserts into ottla_outbox_seal have each taken over %s: reduce the server's load", maxDraws, maxDraw)
}
