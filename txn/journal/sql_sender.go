package journal

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
)

func (s sqlStore) lease(ctx context.Context, name string) (l lease, err error) {
	err = s.query(ctx, scanInto(&l.holder, &l.yields, &l.trouble),
		`SELECT holder, yields, trouble FROM ottla_outbox_sender WHERE name = $1 AND expires >= `+s.now, name)
	return l, err
}

func (s sqlStore) setLease(ctx context.Context, name string, l lease, valid time.Duration, takes bool) (bool, error) {
	n, err := s.exec(ctx, `INSERT INTO ottla_outbox_sender AS s (name, holder, yields, trouble, expires) VALUES ($1, $2, $3, $4, `+s.now+` + $5)
		ON CONFLICT (name) DO UPDATE
		SET holder = excluded.holder, yields = excluded.yields, trouble = excluded.trouble, expires = excluded.expires
		WHERE s.holder = excluded.holder OR s.expires < `+s.now+` OR s.yields AND $6`,
		name, l.holder, l.yields, l.trouble, valid.Milliseconds(), takes)
	return n == 1 && err == nil, err
}

func (s sqlStore) claim(ctx context.Context, name string, stamp int64) (b bookmark, err error) {
	if err := s.numberStrays(ctx, s.db, name); err != nil {
		return b, err
	}
	err = s.atomically(ctx, s.db, func(ctx context.Context, q driver.Querier) error {
		// The lock on the lease keeps two processes from each making a bookmark.
		if _, err := q.Exec(ctx, `UPDATE ottla_outbox_sender SET holder = holder WHERE name = $1`, name); err != nil {
			return err
		}
		b = bookmark{}
		err := q.Query(ctx, scanInto(&b.stamp, &b.next, &b.receipt, &b.mayRepeat),
			`UPDATE ottla_outbox_position SET stamp = $1 WHERE name = $2 RETURNING stamp, next, receipt, may_repeat`, stamp, name)
		if err != nil || b.stamp == stamp {
			return err
		}
		b.stamp = stamp
		_, err = q.Exec(ctx, `INSERT INTO ottla_outbox_position (name, stamp, next, receipt, may_repeat) VALUES ($1, $2, 0, 0, 0)`, name, stamp)
		return err
	})
	return b, err
}

// errEnough ends a query whose other rows are not needed.
var errEnough = errors.New("journal: enough rows")

func (s sqlStore) read(ctx context.Context, name string, stamp int64, r sending.Read) (sending.Page, error) {
	var p pageReader
	query, args := s.readRows(name, stamp, r)
	err := s.run(ctx, s.db, func(ctx context.Context, q driver.Querier) error {
		p = pageReader{room: r}
		if err := q.Query(ctx, p.scan, query, args...); !errors.Is(err, errEnough) {
			return err
		}
		return nil
	})
	if err == nil && !p.hasStamp {
		err = errMoved
	}
	return p.Page, err
}

// pageReader gathers the rows of readRows.
type pageReader struct {
	sending.Page
	room     sending.Read // what is left of the limits
	hasStamp bool

	n                 int64 // the columns of the current row
	id, keys, records []byte
	held              sql.NullString
}

func (p *pageReader) scan(found driver.Row) error {
	if err := found.Scan(&p.n, &p.id, &p.held, &p.keys, &p.records); err != nil {
		return err
	}
	p.hasStamp = true
	if p.id == nil {
		p.Drawn = p.n
		return nil
	}
	if isFull := p.room.Rows <= 0 || p.room.Bytes <= 0; isFull && p.n != p.Units[len(p.Units)-1].N {
		p.More = true
		return errEnough
	}
	p.Units = addRow(p.Units, p.n, idOf(p.id), p.held.String, p.keys, p.records)
	p.room.Rows--
	p.room.Bytes -= len(p.records)
	return nil
}

// heldKeys needs no order and no pages, so each plan of the query is one pass. The first column marks the bookmark's row.
func (s sqlStore) heldKeys(ctx context.Context, name string, stamp int64, each func([]uint64)) error {
	var hasStamp, isBookmark bool
	var column []byte
	var keys []uint64
	add := func(found driver.Row) error {
		if err := found.Scan(&isBookmark, &column); err != nil {
			return err
		}
		hasStamp, keys = hasStamp || isBookmark, decodeKeys(keys[:0], column)
		each(keys)
		return nil
	}
	err := s.scan(ctx, s.db, func(ctx context.Context, q driver.Querier) error {
		hasStamp = false
		return q.Query(ctx, add, `SELECT FALSE, keys FROM ottla_outbox WHERE name = $1 AND n IS NOT NULL AND held IS NOT NULL
			UNION ALL SELECT TRUE, NULL FROM ottla_outbox_position WHERE name = $1 AND stamp = $2`, name, stamp)
	})
	if err == nil && !hasStamp {
		return errMoved
	}
	return err
}

func (s sqlStore) settle(ctx context.Context, name string, stamp int64, c change) error {
	ok, err := s.change(ctx, s.db, name, stamp, c)
	if err == nil && !ok {
		return errMoved
	}
	return err
}

func (s sqlStore) numbering(ctx context.Context) ([]string, error) { return s.openNumbers(ctx, s.db) }

// tidy has nothing to do: settle leaves nothing behind.
func (sqlStore) tidy(context.Context, string) error { return nil }

func (s sqlStore) ids(ctx context.Context, name string, most int) (map[sending.ID]bool, error) {
	all := idSet{}
	err := s.scan(ctx, s.db, queryOf(all.scan, `SELECT id FROM ottla_outbox WHERE name = $1 LIMIT $2`, name, most+1))
	return all.upTo(most), err
}

type idSet map[sending.ID]bool

func (s idSet) scan(found driver.Row) error {
	var id []byte
	err := found.Scan(&id)
	s[idOf(id)] = true
	return err
}

// upTo returns nil if the set is larger.
func (s idSet) upTo(most int) idSet {
	if len(s) > most {
		return nil
	}
	return s
}

func (s sqlStore) backlog(ctx context.Context, name string) (h Health, err error) {
	err = s.scan(ctx, s.db, backlogOf(&h, name,
		fmt.Sprintf(`SELECT held, count(*), %s - min(created) FROM ottla_outbox WHERE name = $1 GROUP BY held ORDER BY min(n)`, s.now),
		`SELECT may_repeat FROM ottla_outbox_position WHERE name = $1`))
	return h, err
}

// backlogOf fills in h. The query groups has a reason, a number of rows, and their age in milliseconds.
func backlogOf(h *Health, name, groups, mayRepeat string) statement {
	add := func(found driver.Row) error {
		var held sql.NullString
		var rows int
		var millis int64
		err := found.Scan(&held, &rows, &millis)
		h.Rows, h.Oldest = h.Rows+rows, max(h.Oldest, time.Duration(millis)*time.Millisecond)
		if held.Valid {
			h.Held = append(h.Held, Held{held.String, rows})
		}
		return err
	}
	return func(ctx context.Context, q driver.Querier) error {
		*h = Health{}
		if err := q.Query(ctx, add, groups, name); err != nil {
			return err
		}
		return q.Query(ctx, scanInto(&h.MayRepeat), mayRepeat, name)
	}
}
