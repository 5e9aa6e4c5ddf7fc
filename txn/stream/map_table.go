package stream

import "github.com/ottla-kafka/ottla/txn/stream/internal/machine"

// MapTable has a row for each row of t for which f returns true. So it both changes and filters a table. A row is
// deleted with that of t, and when f returns false or null for it. f is not called for a delete.
func MapTable[K comparable, V, R any](t *Table[K, V], name string, f func(K, V) (R, bool)) *Table[K, R] {
	t.app.check(f != nil, "MapTable %s: the function is nil", name)
	out := newTable[K, R](t.app, name, "MapTable "+name, t.node)
	out.store.From = []*machine.Store{t.store}
	subscribe(&t.out, func(st *machine.StageTask) func(change[K, V]) {
		w := openWriter(st, out)
		return func(c change[K, V]) {
			e := event[K, R]{key: c.key, stamp: c.stamp}
			if !c.null {
				result, ok := f(c.key, c.value)
				e.null = !ok
				if ok {
					e.value = result
				}
			}
			if key := w.rows.keyOf(c.key, false); key != nil {
				w.put(key, e)
			}
		}
	})
	return out
}
