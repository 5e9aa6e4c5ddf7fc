package stream

import "github.com/ottla-kafka/ottla/txn/stream/internal/machine"

// Join gives f each value with the row of its key, or nil. If f returns false, there is no result. So one function makes
// an inner or a left join. It skips null values. A change of the table sends no result.
//
// Both sides must be co-partitioned: they need the same number of partitions, and the same partitioner. Run checks that.
// Their records are taken in the order of their times, so a record sees the row as it was then, or one with the same
// time. Grace waits for rows that come late. For a table that all tasks need, see Global.
func Join[K comparable, V, T, R any](s *Stream[K, V], t *Table[K, T], f func(V, *T) (R, bool)) *Stream[K, R] {
	s.app.check(f != nil, "Join with %s: the function is nil", t.store.Name)
	out := newStream[K, R](s.app, "Join with "+t.store.Name, s.node, t.node)
	out.node.Nulls = machine.SkipsNulls
	out.node.Keyed = true
	out.node.Lookup = t.node
	t.node.IsJoined = true
	subscribe(&s.out, func(st *machine.StageTask) func(event[K, V]) {
		find, next := finder(st, t, out.node), openOutlet(st, &out.out)
		return func(e event[K, V]) {
			if e.null {
				return
			}
			if row, ok := find(e.key, e.stamp); ok {
				if result, ok := f(e.value, row); ok {
					next(event[K, R]{e.key, result, e.stamp})
				}
			}
		}
	})
	return out
}

// JoinTables has a row for each key of either table for which f returns true. A missing side is nil. So one function
// makes an inner, a left or an outer join. The tables must be co-partitioned, as for Join.
func JoinTables[K comparable, A, B, R any](a *Table[K, A], b *Table[K, B], name string, f func(*A, *B) (R, bool)) *Table[K, R] {
	a.app.check(f != nil, "JoinTables %s: the function is nil", name)
	out := newTable[K, R](a.app, name, "JoinTables "+name, a.node, b.node)
	out.store.From = []*machine.Store{a.store, b.store}
	joinSide(a, b, out, f)
	joinSide(b, a, out, func(b *B, a *A) (R, bool) { return f(a, b) })
	return out
}

// joinSide updates out when this changes.
func joinSide[K comparable, A, B, R any](this *Table[K, A], other *Table[K, B], out *Table[K, R], f func(*A, *B) (R, bool)) {
	subscribe(&this.out, func(st *machine.StageTask) func(change[K, A]) {
		others, w := openRows(st, other.store, other.formats), openWriter(st, out)
		return func(c change[K, A]) {
			var mine *A
			if !c.null {
				mine = new(c.value)
			}
			theirs, time := lookUp(others, c.key, false)
			key := w.rows.keyOf(c.key, false)
			if key == nil || st.Failed() {
				return
			}
			e := event[K, R]{key: c.key, stamp: stamp{time: max(c.time, time), headers: c.headers, null: true}}
			if mine != nil || theirs != nil {
				if result, ok := f(mine, theirs); ok {
					e.value, e.null = result, false
				}
			}
			w.put(key, e)
		}
	})
}
