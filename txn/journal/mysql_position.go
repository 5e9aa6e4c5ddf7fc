package journal

import (
	"context"
	"database/sql"
	"errors"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// owner inherits nothing: MySQL has never had positions without a group.
func (m *mysqlStore) owner(ctx context.Context, name, topic, group string) (owner string, inherited bool, err error) {
	table := m.t().positions
	_, err = m.exec(ctx, `INSERT IGNORE INTO `+table+` (name, topic, part, incarnation, next) VALUES (?, ?, -1, ?, 0)`, name, topic, group)
	if err != nil {
		return "", false, err
	}
	err = m.query(ctx, scanInto(&owner), `SELECT incarnation FROM `+table+` WHERE name = ? AND topic = ? AND part = -1`, name, topic)
	return owner, false, err
}

// position finds an open transaction by its change. A query with NOWAIT would take a lock, which a frozen process keeps.
func (m *mysqlStore) position(ctx context.Context, name, key string, partition int32) (position, error) {
	var found [2]position
	for i, level := range []sql.IsolationLevel{sql.LevelReadUncommitted, sql.LevelRepeatableRead} {
		err := m.view(ctx, level, func(ctx context.Context, q driver.Querier) (err error) {
			found[i], err = m.t().readPosition(ctx, q, name, key, partition, "")
			return err
		})
		if err != nil {
			return position{}, err
		}
	}
	if found[0] != found[1] {
		return position{}, errChanging
	}
	return found[1], nil
}

var errChanging = errors.New("the position has an uncommitted change")

// positionPair is the row p of a position, and the row e of its epoch. With "part IN", MySQL may scan a small table, and
// so lock the positions of other partitions. The arguments are those of pairOf.
func (t *mysqlTables) positionPair() string {
	return t.positions + ` p JOIN ` + t.positions + ` e
		ON p.name = ? AND p.topic = ? AND p.part = ? AND e.name = ? AND e.topic = ? AND e.part = ?`
}

func pairOf(name, key string, partition int32, more ...any) []any {
	return append([]any{name, key, partition, name, key, epochPart(partition)}, more...)
}

func (t *mysqlTables) readPosition(ctx context.Context, q driver.Querier, name, key string, partition int32, locking string) (position, error) {
	p := position{key: key, partition: partition, epoch: -1}
	var epochText string
	var epochNext int64
	err := q.Query(ctx, scanInto(&p.incarnation, &p.next, &epochText, &epochNext),
		`SELECT p.incarnation, p.next, e.incarnation, e.next FROM `+t.positionPair()+locking, pairOf(name, key, partition)...)
	return p.withEpochRow(epochText, epochNext), err
}

// lock makes both rows, because a lock on a missing one would keep other partitions from making theirs. Its query locks
// too: a plain one would begin the handler's snapshot.
func (t mysqlTransaction) lock(ctx context.Context, name, key string, partition int32) (position, error) {
	_, err := t.Exec(ctx, `INSERT INTO `+t.in.positions+` (name, topic, part, incarnation, next)
		VALUES (?, ?, ?, '', 0), (?, ?, ?, '', 0) ON DUPLICATE KEY UPDATE next = next`, pairOf(name, key, partition)...)
	if err != nil {
		return position{}, err
	}
	return t.in.readPosition(ctx, t, name, key, partition, ` FOR UPDATE`)
}

func (t mysqlTransaction) set(ctx context.Context, name string, to position) error {
	_, err := t.update(ctx, name, to, "")
	return err
}

// move also fails if only the epoch changes, because MySQL counts no row whose values stay. The caller then uses lock.
func (t mysqlTransaction) move(ctx context.Context, name string, from, to position) (bool, error) {
	n, err := t.update(ctx, name, to, ` WHERE p.next = ? AND p.incarnation = ? AND e.next = ? AND e.incarnation = ?`,
		from.next, from.incarnation, from.next, from.epochText())
	return n == 2, err
}

func (t mysqlTransaction) update(ctx context.Context, name string, to position, where string, args ...any) (int64, error) {
	return t.Exec(ctx, `UPDATE `+t.in.positionPair()+` SET p.next = ?, p.incarnation = ?, e.next = ?, e.incarnation = ?`+where,
		append(pairOf(name, to.key, to.partition, to.next, to.incarnation, to.next, to.epochText()), args...)...)
}
