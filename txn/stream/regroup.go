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
	a, label := t.app, "Regroup "+name
	a.check(key != nil && add != nil && remove != nil, "%s: a function is nil", label)
	topic := a.repartitionTopic(name)
	f := formatsOf[N, V](a, topic)
	node := a.add(f.describe(after(label, t.node), machine.Repartition, topic))
	node.Reframed.Key, node.Reframed.Value = true, true
	out := newTable[N, A](a, after(label, node), name)
	out.store.From = []*machine.Store{t.store.Store}
	node.Read = func(st *machine.StageTask) machine.Reader {
		return &moveReader[N, V, A]{formats: f, out: out.writer(st), add: add, remove: remove}
	}
	t.wantsOld = true
	t.out.subscribe(func(st *machine.StageTask) func(change[K, V]) {
		w := &moveWriter[N, V]{from: f, to: f, stageTask: st, shuffle: st.Shuffle(node), key: key}
		return func(c change[K, V]) {
			if c.null {
				w.write(c.old, nil, c.stamp)
			} else {
				w.write(c.old, new(c.value), c.stamp)
			}
		}
	})
	return out
}

// moveWriter sends a row's old value to its old group, and the new value to the new one.
type moveWriter[N comparable, V any] struct {
	from, to  formats[N, V]
	stageTask *machine.StageTask
	shuffle   *machine.Shuffle
	key       func(V) N
	buf       []byte
}

func (w *moveWriter[N, V]) encode(f *formats[N, V], v *V) (key, value []byte) {
	if v == nil {
		return nil, nil
	}
	return f.encode(w.stageTask, &event[N, V]{key: w.key(*v), value: *v})
}

func (w *moveWriter[N, V]) write(old, next *V, s stamp) {
	oldKey, oldValue := w.encode(&w.from, old)
	newKey, newValue := w.encode(&w.to, next)
	send := func(key, prefix, value []byte, kind byte) {
		if key != nil {
			w.buf = append(append(prefix, value...), kind)
			w.shuffle.Write(key, w.buf, s.headers, s.time)
		}
	}
	if oldKey != nil && newKey != nil && bytes.Equal(oldKey, newKey) { // one record, so that no result lacks the row
		send(newKey, append(binary.AppendVarint(w.buf[:0], int64(len(newValue))), newValue...), oldValue,
			format.NewAndOld)
		return
	}
	send(oldKey, w.buf[:0], oldValue, format.OnlyOld)
	send(newKey, w.buf[:0], newValue, format.OnlyNew)
}

// moveReader is the machine.Reader of what a moveWriter has sent.
type moveReader[N comparable, V, A any] struct {
	formats[N, V]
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
	r.out.update(r.group, r.stamp, func(a A) A {
		for _, v := range r.removed {
			a = r.remove(a, v)
		}
		for _, v := range r.added {
			a = r.add(a, v)
		}
		return a
	})
}
