package stream

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/format"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// A row of Delay is one record:
//
//	key    due time (8) | sequence number (8)
//	value  the record's key, its value, and the key and value of each header
//
// Each field of the value has its length before it, as a varint. -1 is null.
const delaySuffix = 16

// Delay holds each record back until the time that until returns. It is sent like a timer of Process, and then has that
// time, or its own if that is later. Records with equal times keep their order.
func (s *Stream[K, V]) Delay(name string, until func(Record[K, V]) time.Time) *Stream[K, V] {
	s.app.check(until != nil, "Delay %s: the function is nil", name)
	out := newStream[K, V](s.app, after("Delay "+name, s.node))
	store := newStore[K, V](s.app, out.node, name, machine.Store{Kind: "delay", Suffix: delaySuffix, Due: dueAtSuffix})
	out.node.HasTimers = true
	out.node.Keyed = false // any task can hold a record
	s.out.subscribe(func(st *machine.StageTask) func(event[K, V]) {
		d := &delay[K, V]{rows: store.open(st), clock: st.Clock(out.node), next: out.out.open(st)}
		st.Keep(store.Store, &d.clock.Seen, &d.clock.Now, &d.sequence)
		st.Schedule(machine.Schedule{Node: out.node, Table: d.rows.table, Clock: d.clock, Timers: true, Fire: d.release,
			Letter: func(r *consumer.Record) { _ = format.ParseDelayed(r, r.Value) }})
		return func(e event[K, V]) { d.hold(&e, max(indexTime(until(e.record(st))), e.time)) }
	})
	return out
}

// delay is Delay in one task.
type delay[K comparable, V any] struct {
	rows     *rows[K, V] // not embedded; see rows.table
	clock    *machine.Clock
	next     func(event[K, V])
	sequence int64
	row      []byte
}

func (d *delay[K, V]) hold(e *event[K, V], due int64) {
	key, value := d.rows.encode(d.rows.stageTask, e)
	if d.rows.stageTask.Failed() {
		return
	}
	d.row = format.AppendField(format.AppendField(d.row[:0], key), value)
	d.row = format.AppendHeaders(d.row, e.headers)
	d.clock.Observe(e.time)
	d.rows.rowKey = d.rows.table.Unused(d.rows.withSuffix(nil, due), &d.sequence)
	d.rows.table.Put(d.rows.rowKey, d.row, e.time)
}

func (d *delay[K, V]) release(key []byte, due int64) {
	row, time := d.rows.table.Get(key)
	var r consumer.Record
	if err := format.ParseDelayed(&r, slices.Clone(row)); err != nil {
		err = fmt.Errorf("a row of %s is no delayed record: %w", d.rows.table.TopicPartition, err)
		d.rows.stageTask.Fail(consumer.Permanent(err))
		return
	}
	e := event[K, V]{stamp: stamp{due, r.Headers, r.Key == nil, r.Value == nil}}
	e.key, _ = d.rows.decodeKey(r.Key)
	e.value, _ = d.rows.decodeValue(r.Value)
	if !d.rows.stageTask.Failed() {
		d.next(e)
	}
	if !d.rows.stageTask.Failed() {
		d.rows.table.Delete(key, time)
	}
}
