package journal

import (
	"context"
	"crypto/rand"
	"database/sql"
	"maps"
	"slices"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
	"github.com/ottla-kafka/ottla/txn/journal/internal/sending"
)

// While an old snapshot is open, as during a backup, InnoDB keeps deleted index entries, and each read would pass them all.
// So reads begin at a floor, below which no seal can commit any more. MySQL does not show who has drawn a number, and the
// sender finds the floor this way:
//
//  1. It inserts a seal of its own, the probe, and then notes the time in it.
//  2. After probeAge, each seal with a lower number is in the table, committed or not, or it never commits; see maxDraw.
//  3. If none of them is waiting, the probe becomes the floor.
//  4. It deletes the finished seals below the former floor, and then that one. So a proof lasts for about probeAge.
//
// The floor is a row of the table that has the counter. So the counter stays above it in each copy of the database.

const probeAge = 2 * maxDraw

// maxTidied bounds the time for which new rows wait for step 4.
const maxTidied = 2 * sending.MaxRows

// floor is an expression for the floor's number, or 0.
func (t *mysqlTables) floor(name string) string {
	return `COALESCE((SELECT MAX(n) FROM ` + t.seals + ` FORCE INDEX (by_state) WHERE name = ` + mysqlBytes(name) + ` AND state = 'floor'), 0)`
}

// numbering lists nothing, because a Page has the floor as its last number.
func (*mysqlStore) numbering(context.Context) ([]string, error) { return nil, nil }

// floorMarks are the sender's own seals.
type floorMarks struct {
	floors []pageSeal // in their order
	probe  pageSeal   // the latest one that has its time; zero if there is none
	isRipe bool
}

func (f *floorMarks) scan(found driver.Row) error {
	var n, millis int64
	var unit []byte
	var isFloor bool
	err := found.Scan(&n, &unit, &isFloor, &millis)
	if isFloor {
		f.floors = append(f.floors, pageSeal{n, idOf(unit)})
	} else {
		f.probe, f.isRipe = pageSeal{n, idOf(unit)}, millis >= probeAge.Milliseconds()
	}
	return err
}

func (f *floorMarks) floor() int64 {
	if len(f.floors) == 0 {
		return 0
	}
	return f.floors[len(f.floors)-1].n
}

// tidy takes the next step. The table has all of its state, so processes that send only briefly make progress too.
func (m *mysqlStore) tidy(ctx context.Context, name string) error {
	var f floorMarks
	err := m.view(ctx, sql.LevelRepeatableRead, func(ctx context.Context, q driver.Querier) error {
		f = floorMarks{}
		return q.Query(ctx, f.scan, `SELECT n, unit, state = 'floor', `+mysqlNow+` - drawn FROM `+m.t().seals+` FORCE INDEX (by_state)
			WHERE name = ? AND state IN ('probe', 'floor') AND drawn IS NOT NULL ORDER BY n`, name)
	})
	switch {
	case err != nil:
		return err
	case len(f.floors) > 1:
		return m.deleteBelow(ctx, name, f.floors[0])
	case f.probe.n <= f.floor():
		return m.insertProbe(ctx, name)
	case f.isRipe:
		return m.raiseFloor(ctx, name, f.floor(), f.probe)
	}
	return nil
}

// insertProbe notes the time afterwards, because that of a statement is from its start, and it may wait before it draws.
func (m *mysqlStore) insertProbe(ctx context.Context, name string) error {
	var unit sending.ID
	rand.Read(unit[:])
	table := m.t().seals
	if _, err := m.exec(ctx, `INSERT IGNORE INTO `+table+` (unit, name, state) VALUES (?, ?, 'probe')`, unit[:], name); err != nil {
		return err
	}
	_, err := m.exec(ctx, `UPDATE `+table+` SET drawn = `+mysqlNow+` WHERE unit = ?`, unit[:])
	return err
}

func (m *mysqlStore) raiseFloor(ctx context.Context, name string, floor int64, probe pageSeal) error {
	t := m.t()
	var waits bool
	err := m.peek(ctx, scanInto(&waits), `SELECT EXISTS (SELECT 1 FROM `+t.seals+` FORCE INDEX (by_state)
		WHERE name = ? AND state = 'waiting' AND n BETWEEN ? AND ?)`, name, floor, probe.n)
	if err != nil || waits {
		return err
	}
	_, err = m.exec(ctx, `UPDATE `+t.seals+` SET state = 'floor' WHERE unit = ?`, probe.unit[:])
	return err
}

// deleteBelow also deletes the rows that settle has left.
func (m *mysqlStore) deleteBelow(ctx context.Context, name string, former pageSeal) error {
	t := m.t()
	units, rows := idSet{}, idSet{}
	scan := func(found driver.Row) error {
		var unit, id []byte
		err := found.Scan(&unit, &id)
		units[idOf(unit)] = true
		if id != nil {
			rows[idOf(id)] = true
		}
		return err
	}
	for _, state := range []string{"sent", "empty", "probe"} {
		err := m.query(ctx, scan, `SELECT s.unit, o.id FROM (SELECT unit, state FROM `+t.seals+` FORCE INDEX (by_state)
			WHERE name = ? AND state = '`+state+`' AND n < ? ORDER BY n LIMIT ?) s
			LEFT JOIN `+t.rows+` o FORCE INDEX (by_unit) ON o.unit = s.unit AND s.state = 'sent'`, name, former.n, maxTidied)
		if err != nil {
			return err
		}
	}
	if err := m.deleteByKey(ctx, t.rows, "id", slices.Collect(maps.Keys(rows))); err != nil {
		return err
	}
	finished := slices.Collect(maps.Keys(units))
	if len(finished) < maxTidied {
		finished = append(finished, former.unit)
	}
	return m.deleteByKey(ctx, t.seals, "unit", finished)
}
