package stream

import (
	"time"

	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// Expire makes t delete each row that has had no record for a while, and returns t. The next record of its key finds no
// row, so Count and Fold begin again. Changes has a null, with the time at which the row expired.
//
// The time is event time: a row is deleted when a record with a value takes the table's partition past it. While no
// record comes, that time runs on with the clock, once the inputs of the table and of its joins are caught up. So add
// the longest delay of a producer of those inputs. A Join with t itself never finds a row that has expired by the time of
// its record.
//
// The clock deletes no rows if a window, Process, Delay or another Expire sends results to t or to anything after it, or
// if t sends its changes to a window. Nor does it if a join follows a repartition under [ArrivalOrder].
//
// Expire is for the tables of Table, Count and Fold. Tables that are made from them lose their rows with them. You may
// add Expire to a table that has rows, change it, or remove it.
//
// After you add or remove Expire, a copy on disk is restored from the changelog. If an operator fails for the null of
// an expired row, the row becomes a dead letter, and stays for another period.
func (t *Table[K, V]) Expire(after time.Duration) *Table[K, V] {
	t.app.expire(t.node, t.store, after)
	return t
}

func (a *App) expire(n *machine.Node, s *machine.Store, after time.Duration) {
	a.check(after > 0 && after%time.Millisecond == 0,
		"Expire of %s: the time is %s, and must be one or more whole milliseconds, such as time.Hour", n.Label, after)
	a.check(s.MaxAge == 0, "Expire of %s was called twice, and each call changes that table", n.Label)
	a.check(len(s.From) == 0 && len(n.Stores) == 1,
		"Expire of %s: only the rows of Table, Count and Fold can expire. Tables that are made from those follow them",
		n.Label)
	s.MaxAge, n.Timed = after.Milliseconds(), true
}

// expire deletes a row that is too old, and passes the change on.
func (w *tableWriter[K, V]) expire(key []byte, at int64) {
	if k, ok := w.rows.decodeKey(key); ok {
		w.put(key, event[K, V]{key: k, stamp: stamp{time: at, null: true}})
	}
}
