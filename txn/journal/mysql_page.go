package journal

import (
	"bytes"
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
)

// read passes seals without rows, and marks them, so that they take no room in the next page.
func (m *mysqlStore) read(ctx context.Context, name string, stamp int64, r sending.Read) (sending.Page, error) {
	for {
		var p sealPage
		err := m.viewAt(ctx, name, stamp, func(ctx context.Context, q driver.Querier, floor int64) error {
			p = sealPage{Page: sending.Page{Drawn: floor}, room: r}
			return p.read(ctx, q, m.t(), name)
		})
		if err != nil {
			return sending.Page{}, err
		}
		err = m.execListed(ctx, `UPDATE `+mysqlList+` STRAIGHT_JOIN `+m.t().seals+` s FORCE INDEX (PRIMARY) ON s.unit = UNHEX(l.id)
			SET s.state = 'empty' WHERE s.state IN ('waiting', 'held')`, p.empty())
		if err != nil || len(p.Units) > 0 || !p.More {
			return p.Page, err
		}
	}
}

// sealPage chooses its seals first, because the driver reads all rows of a query, even after Close.
type sealPage struct {
	sending.Page
	room  sending.Read // what is left of the limits
	seals []pageSeal
}

type pageSeal struct {
	n    int64
	unit sending.ID
}

func (p *sealPage) read(ctx context.Context, q driver.Querier, t *mysqlTables, name string) error {
	state := "waiting"
	if p.room.Held {
		state = "held"
	}
	err := q.Query(ctx, p.scanSeal, fmt.Sprintf(`SELECT n, unit, row_total, byte_total FROM %s FORCE INDEX (by_state)
		WHERE name = %s AND state = '%s' AND n > %d ORDER BY n LIMIT %d`, t.seals, mysqlBytes(name), state, max(p.room.After, 0), p.room.Rows+1))
	if err != nil || len(p.seals) == 0 {
		return err
	}

	type stored struct {
		n                 int64
		id, keys, records []byte
		held              sql.NullString
	}
	var rows []stored
	err = q.Query(ctx, func(found driver.Row) error {
		var r stored
		err := found.Scan(&r.n, &r.id, &r.held, &r.keys, &r.records)
		rows = append(rows, r)
		return err
	}, `SELECT s.n, o.id, o.held, o.key_hashes, o.records FROM `+t.sealsWithRows()+`
		WHERE s.name = ? AND s.state = '`+state+`' AND s.n BETWEEN ? AND ?`, name, p.seals[0].n, p.seals[len(p.seals)-1].n)
	// With ORDER BY, the server would sort the records too, in a buffer that a large row exceeds.
	slices.SortFunc(rows, func(a, b stored) int { return cmp.Or(cmp.Compare(a.n, b.n), bytes.Compare(a.id, b.id)) })
	for _, r := range rows {
		p.Units = addRow(p.Units, r.n, idOf(r.id), r.held.String, r.keys, r.records)
	}
	return err
}

func (p *sealPage) scanSeal(found driver.Row) error {
	if p.room.Rows <= 0 || p.room.Bytes <= 0 {
		p.More = true
		return nil
	}
	var n int64
	var unit []byte
	var rows, size int
	err := found.Scan(&n, &unit, &rows, &size)
	p.seals = append(p.seals, pageSeal{n, idOf(unit)})
	p.room.Rows, p.room.Bytes = p.room.Rows-max(rows, 1), p.room.Bytes-size
	return err
}

// empty returns the units that have no rows.
func (p *sealPage) empty() (ids []sending.ID) {
	units := p.Units
	for _, s := range p.seals {
		if len(units) > 0 && units[0].N == s.n {
			units = units[1:]
		} else {
			ids = append(ids, s.unit)
		}
	}
	return ids
}
