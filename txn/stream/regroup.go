package stream

import (
	"bytes"
	"encoding/binary"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/format"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// Regroup adds the rows of a table up by another key, such as orders by their state. When a row changes, remove takes
// its old value back, and add adds the new one. The changes pass through the topic APP-NAME-repartition.
//
// A group without rows stays, with what remove has left. A row whose new key is null, such as a nil pointer, is in no group.
func Regroup[K, N comparable, V, A any](t *Table[K, V], name string, key func(V) N, add, remove func(A, V) A) *Table[N, A] {
	t.app.check(key != nil, "Regroup %s: a function is nil", name)
	return RegroupWithKey(t, name, func(_ K, v V) (N, V) { return key(v), v }, add, remove)
}

// RegroupWithKey is Regroup for groups that depend on the keys of the rows. group returns the new key of a row, and the
// value that add and remove get for it. It must depend only on the row.
func RegroupWithKey[K, N comparable, R, V, A any](t *Table[K, R], name string, group func(K, R) (N, V),
	add, remove func(A, V) A) *Table[N, A] {
	a, label := t.app, "Regroup "+name
	a.check(group != nil && add != nil && remove != nil, "%s: a function is nil", label)
	f := formatsOf[N, V](a, a.repartitionTopic(name))
	node := a.add(label, t.node)
	f.topic.describe(node, machine.Repartition)
	node.Reframed.Key, node.Reframed.Value = true, true
	out := newTable[N, A](a, name, label, node)
	out.store.From = []*machine.Store{t.store}
	out.store.Accumulates = true
	node.Read = func(st *machine.StageTask) machine.Reader {
		return &moveReader[N, V, A]{formats: f, out: openWriter(st, out), add: add, remove: remove}
	}
	t.wantsOld = true
	subscribe(&t.out, func(st *machine.StageTask) func(change[K, R]) {
		w := &moveWriter{shuffle: st.Shuffle(node)}
		from, to := *f, *f // each has buffers of its own
		encode := func(f *formats[N, V], k K, row R) (m member) {
			var e event[N, V]
			e.key, e.value = group(k, row)
			m.key, m.value = encodeEvent(st, f, &e)
			return m
		}
		return func(c change[K, R]) {
			var old, next member
			if c.old != nil {
				old = encode(&from, c.key, *c.old)
			}
			if !c.null {
				next = encode(&to, c.key, c.value)
			}
			w.write(old, next, c.stamp)
		}
	})
	return out
}

// moveWriter sends a row's old value to its old group, and the new value to the new one.
type moveWriter struct {
	shuffle *machine.Shuffle
	buf     []byte
}

// member is the bytes of a row's group and value. key is nil if it is in no group.
type member struct{ key, value []byte }

func (w *moveWriter) write(old, next member, s stamp) {
	send := func(m member, prefix []byte, kind byte) {
		if m.key != nil {
			w.buf = append(append(prefix, m.value...), kind)
			w.shuffle.Write(m.key, w.buf, s.headers, s.time)
		}
	}
	// One record has both, so that no result lacks the row.
	if old.key != nil && next.key != nil && bytes.Equal(old.key, next.key) {
		send(old, append(binary.AppendVarint(w.buf[:0], int64(len(next.value))), next.value...), format.NewAndOld)
		return
	}
	send(old, w.buf[:0], format.OnlyOld)
	send(next, w.buf[:0], format.OnlyNew)
}

// moveReader is the machine.Reader of what a moveWriter has sent.
type moveReader[N comparable, V, A any] struct {
	*formats[N, V]
	out         *tableWriter[N, A]
	add, remove func(A, V) A

	group          N
	stamp          stamp
	removed, added []V // at most one each
}

func (r *moveReader[N, V, A]) Decode(in *consumer.Record) (int64, error) {
	r.stamp = stamp{time: max(in.Timestamp.UnixMilli(), 0), headers: in.Headers, noKey: in.Key == nil}
	old, next, err := format.SplitMove(in.Value)
	decode := func(list []V, data []byte) []V {
		if data == nil || err != nil {
			return list[:0]
		}
		var v V
		v, err = r.value.Decode(in.Headers, data)
		return append(list[:0], v)
	}
	r.removed, r.added = decode(r.removed, old), decode(r.added, next)
	if err != nil {
		return 0, consumer.Permanent(&consumer.DecodeError{Record: *in, Part: "value", Err: err})
	}
	if in.Key != nil {
		r.group, err = r.key.Decode(in.Headers, in.Key)
		if err != nil {
			return 0, consumer.Permanent(&consumer.DecodeError{Record: *in, Part: "key", Err: err})
		}
	}
	return r.stamp.time, nil
}

func (r *moveReader[N, V, A]) Deliver() {
	update(r.out, r.group, r.stamp, func(a A) A {
		for _, v := range r.removed {
			a = r.remove(a, v)
		}
		for _, v := range r.added {
			a = r.add(a, v)
		}
		return a
	})
}
