package journal

import (
	"cmp"
	"context"
	"database/sql"
	"math/rand/v2"
	"time"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
)

func (m *mysqlStore) lease(ctx context.Context, name string) (l lease, err error) {
	err = m.query(ctx, scanInto(&l.holder, &l.yields, &l.trouble),
		`SELECT holder, yields, trouble FROM `+m.t().leases+` WHERE name = `+mysqlBytes(name)+` AND expires >= `+mysqlNow)
	return l, err
}

// setLease always changes expires, because MySQL counts no row whose values stay.
func (m *mysqlStore) setLease(ctx context.Context, name string, l lease, valid time.Duration, takes bool) (bool, error) {
	const expires = mysqlNow + ` + ?`
	table, millis := m.t().leases, valid.Milliseconds()
	n, err := m.exec(ctx, `UPDATE `+table+` SET holder = ?, yields = ?, trouble = ?, expires = `+expires+` + (expires = `+expires+`)
		WHERE name = ? AND (holder = ? OR expires < `+mysqlNow+` OR yields AND ?)`,
		l.holder, l.yields, l.trouble, millis, millis, name, l.holder, takes)
	if n == 0 && err == nil {
		n, err = m.exec(ctx, `INSERT IGNORE INTO `+table+` (name, holder, yields, trouble, expires) VALUES (?, ?, ?, ?, `+expires+`)`,
			name, l.holder, l.yields, l.trouble, millis)
	}
	return n == 1 && err == nil, err
}

func (m *mysqlStore) claim(ctx context.Context, name string, stamp int64) (b bookmark, err error) {
	table := m.t().bookmarks
	_, err = m.exec(ctx, `INSERT INTO `+table+` (name, stamp, next, receipt, may_repeat) VALUES (?, ?, 0, 0, 0)
		ON DUPLICATE KEY UPDATE stamp = ?`, name, stamp, stamp)
	if err != nil {
		return b, err
	}
	err = m.query(ctx, scanInto(&b.stamp, &b.next, &b.receipt, &b.mayRepeat), `SELECT stamp, next, receipt, may_repeat FROM `+table+` WHERE name = ?`, name)
	if err == nil && b.stamp != stamp {
		err = errMoved
	}
	return b, err
}

// viewAt runs f in a snapshot that has the stamp, and gives it the number of the floor.
func (m *mysqlStore) viewAt(ctx context.Context, name string, stamp int64, f func(ctx context.Context, q driver.Querier, floor int64) error) error {
	t := m.t()
	return m.view(ctx, sql.LevelRepeatableRead, func(ctx context.Context, q driver.Querier) error {
		var found, floor int64
		err := q.Query(ctx, scanInto(&found, &floor), `SELECT stamp, `+t.floor(name)+` FROM `+t.bookmarks+` WHERE name = `+mysqlBytes(name))
		if err != nil {
			return err
		}
		if found != stamp {
			return errMoved
		}
		return f(ctx, q, floor)
	})
}

func (m *mysqlStore) heldKeys(ctx context.Context, name string, stamp int64, each func([]uint64)) error {
	var column []byte
	var keys []uint64
	return m.viewAt(ctx, name, stamp, func(ctx context.Context, q driver.Querier, _ int64) error {
		return q.Query(ctx, func(found driver.Row) error {
			err := found.Scan(&column)
			keys = decodeKeys(keys[:0], column)
			each(keys)
			return err
		}, `SELECT o.key_hashes FROM `+m.t().sealsWithRows()+` WHERE s.name = ? AND s.state = 'held'`, name)
	})
}

// settle cannot update and delete in one statement. So the update marks the seals as sent, and no read returns their rows
// afterwards. If the delete is lost, tidy makes up for it.
//
// A long change takes several updates. Each one leaves a stamp for the next, and only the last moves the bookmark.
func (m *mysqlStore) settle(ctx context.Context, name string, stamp int64, c change) error {
	t := m.t()
	entries := entriesOf(nil, c.sent, "")
	for _, mark := range c.hold {
		entries = entriesOf(entries, mark.IDs, mark.Reason)
	}
	marks := `s.state = 'sent'` // the usual case, which spares the server a copy of each row
	if len(c.hold) > 0 {
		marks = `s.state = IF(l.reason IS NULL, 'sent', 'held'), o.held = l.reason`
	}
	entries = append(entries, listEntry{}) // matches no row, but the join is never empty
	for len(entries) > 0 {
		part := entries[:min(len(entries), maxListed)]
		entries = entries[len(part):]
		next, moves := c.to.stamp, len(entries) == 0
		if !moves {
			next = -1 - rand.Int64()
		}
		n, err := m.exec(ctx, `UPDATE `+t.bookmarks+` p STRAIGHT_JOIN `+mysqlList+`
			LEFT JOIN `+t.rows+` o FORCE INDEX (PRIMARY) ON o.id = UNHEX(l.id)
			LEFT JOIN `+t.seals+` s FORCE INDEX (PRIMARY) ON s.unit = o.unit
			SET p.stamp = ?, p.next = IF(?, ?, p.next), p.receipt = IF(?, ?, p.receipt), p.may_repeat = IF(?, ?, p.may_repeat),
				`+marks+` WHERE p.name = ? AND p.stamp = ?`,
			listOf(part), next, moves, c.to.next, moves, c.to.receipt, moves, c.to.mayRepeat, name, stamp)
		if err != nil || n == 0 {
			return cmp.Or(err, errMoved)
		}
		stamp = next
	}
	return m.deleteByKey(ctx, t.rows, "id", c.sent)
}

func (m *mysqlStore) ids(ctx context.Context, name string, most int) (map[sending.ID]bool, error) {
	all := idSet{}
	err := m.query(ctx, all.scan, `SELECT id FROM `+m.t().rows+` WHERE name = ? LIMIT ?`, name, most+1)
	return all.upTo(most), err
}

// unsealed is the reason that Health gives for rows without a seal.
const unsealed = "the row has no number in ottla_outbox_seal; the documentation of journal.MySQL says how to send it"

func (m *mysqlStore) backlog(ctx context.Context, name string) (h Health, err error) {
	t := m.t()
	err = m.view(ctx, sql.LevelRepeatableRead, backlogOf(&h, name,
		`SELECT IF(s.n IS NULL, '`+unsealed+`', o.held) AS reason, COUNT(*), `+mysqlNow+` - MIN(o.created)
		FROM `+t.rows+` o LEFT JOIN `+t.seals+` s ON s.unit = o.unit WHERE o.name = ? GROUP BY reason ORDER BY MIN(s.n)`,
		`SELECT may_repeat FROM `+t.bookmarks+` WHERE name = ?`))
	return h, err
}
