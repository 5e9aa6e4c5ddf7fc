package stream

import (
	"context"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/history"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// Table has a row for each key: its newest value, or an aggregate. Each task has the rows of its partition.
type Table[K comparable, V any] struct {
	app      *App
	node     *machine.Node
	store    store[K, V]
	out      outlet[change[K, V]]
	wantsOld bool
	history  func(*machine.StageTask) *history.History // nil unless it is Versioned
}

// change is a new value of a row. It is null if the row was deleted.
type change[K comparable, V any] struct {
	event[K, V]
	old *V // nil if there was no row, or no operator wants it
}

func newTable[K comparable, V any](a *App, n *machine.Node, name string) *Table[K, V] {
	return &Table[K, V]{app: a, node: a.add(n), store: newStore[K, V](a, n, name, machine.Store{Kind: "table"})}
}

// tableWriter changes the rows of a table in one task.
type tableWriter[K comparable, V any] struct {
	rows     *rows[K, V] // not embedded; see rows.table
	wantsOld bool
	next     func(change[K, V])
	expiry   *machine.Expiry
}

func (t *Table[K, V]) writer(st *machine.StageTask) *tableWriter[K, V] {
	w := &tableWriter[K, V]{rows: t.store.open(st), wantsOld: t.wantsOld, next: t.out.open(st)}
	w.expiry = st.Expiry(t.node, t.store.Store, w.expire)
	return w
}

// put replaces the row of key, and passes the change on.
func (w *tableWriter[K, V]) put(key []byte, e event[K, V]) {
	old, _ := w.rows.table.Get(key)
	w.set(key, old, e)
}

// set is put for a caller that has the old value.
func (w *tableWriter[K, V]) set(key, old []byte, e event[K, V]) {
	var value []byte
	if !e.null {
		value = w.rows.encodeValue(e.value)
	}
	c := change[K, V]{event: e}
	c.null = value == nil
	if c.null && old == nil {
		return
	}
	if w.wantsOld && old != nil {
		v, _ := w.rows.decodeValue(old)
		c.old = &v
	}
	time := e.time
	if w.expiry != nil { // a record that comes out of order must not shorten the life of its row
		_, since := w.rows.table.Get(key)
		time = max(time, since)
	}
	if !w.rows.stageTask.Failed() {
		w.rows.table.Put(key, value, time)
		w.next(c)
	}
}

// update replaces a row by what f makes of it. The row's time never goes back.
func (w *tableWriter[K, V]) update(k K, s stamp, f func(V) V) {
	key := w.rows.keyOf(k, s.noKey)
	if key == nil {
		return
	}
	w.expiry.Before(key, s.time)
	old, time := w.rows.table.Get(key)
	if v, ok := w.rows.decodeValue(old); ok {
		w.set(key, old, event[K, V]{k, f(v), stamp{time: max(s.time, time), headers: s.headers}})
	}
}

// Table keeps the newest value of each key: that of the last record, whatever its time. A null value deletes the row.
func (s *Stream[K, V]) Table(name string) *Table[K, V] {
	t := newTable[K, V](s.app, after("Table "+name, s.node), name)
	s.out.subscribe(func(st *machine.StageTask) func(event[K, V]) {
		w := t.writer(st)
		return func(e event[K, V]) {
			if key := w.rows.keyOf(e.key, e.noKey); key != nil {
				if !e.null { // with EventTime, the time of a tombstone may be of another clock
					w.expiry.Before(key, e.time)
				}
				w.put(key, e)
			}
		}
	})
	return t
}

// Fold adds the values of each key up, beginning with the zero A. If add returns null, such as a nil pointer, the row is
// deleted.
func Fold[K comparable, V, A any](s *Stream[K, V], name string, add func(A, V) A) *Table[K, A] {
	s.app.check(add != nil, "Fold %s: the function is nil", name)
	return fold(s, "Fold", name, add)
}

// Count counts the records of each key.
func (s *Stream[K, V]) Count(name string) *Table[K, int64] {
	return fold(s, "Count", name, func(n int64, _ V) int64 { return n + 1 }).AnyOrder()
}

// AnyOrder says that the rows of t do not depend on the order of its records, as with a sum, and returns t. Its records
// then wait for no other task or input, unless later state needs the order. The values on the way may differ between
// runs.
func (t *Table[K, V]) AnyOrder() *Table[K, V] {
	t.node.AnyOrder = true
	return t
}

func fold[K comparable, V, A any](s *Stream[K, V], operator, name string, add func(A, V) A) *Table[K, A] {
	t := newTable[K, A](s.app, after(operator+" "+name, s.node), name)
	t.node.Nulls = machine.SkipsNulls
	s.out.subscribe(func(st *machine.StageTask) func(event[K, V]) {
		w := t.writer(st)
		return func(e event[K, V]) {
			if !e.null {
				w.update(e.key, e.stamp, func(a A) A { return add(a, e.value) })
			}
		}
	})
	return t
}

// Changes has a record for each change of a row. It is null when the row is deleted.
func (t *Table[K, V]) Changes() *Stream[K, V] {
	s := newStream[K, V](t.app, after("Changes", t.node))
	t.out.subscribe(func(st *machine.StageTask) func(change[K, V]) {
		next := s.out.open(st)
		return func(c change[K, V]) { next(c.event) }
	})
	return s
}

// View reads the committed rows of all tasks into memory, and follows them until you close it. It works in any process,
// also without Run, so each instance can serve queries for any key. It lags by one transaction.
//
// If the changelog does not exist yet, View creates the internal topics, as Run does.
func (t *Table[K, V]) View(ctx context.Context, cl *client.Client) (*consumer.Table[K, V], error) {
	if err := t.app.prepareView(ctx, cl, t.store.Store); err != nil {
		return nil, err
	}
	f := t.store.formats
	return consumer.NewTable(ctx, cl, t.store.Topic, f.key.Decoder(), f.value.Decoder())
}
