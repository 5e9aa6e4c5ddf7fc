package stream

import (
	"bytes"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// State is what Process keeps for one key. The zero State takes no room.
type State[S any] struct {
	Value S
	// Wake is the key's timer: when to call the function again, without a record. Zero is never. It has a precision of
	// milliseconds.
	Wake time.Time
	// Woke means that this is that call. Wake is zero again, and the Record has only the Key and the timer's Time.
	Woke bool
}

// Process is Map with a state and a timer for each key. f changes s as it needs, and must not keep the pointer.
//
// A timer fires when event time reaches it, before the record that moves the time. It also fires by the clock, once all
// inputs are caught up. So a replay sees a payment before its reminder is due. Results of a timer have its time. If a
// timer sets Wake to its own time or an earlier one, that counts as a millisecond later.
//
// The records of a key keep their order, also with Grace. So if a slow producer shares keys with others, a later record
// may fire the timer before its own arrives: set the timer later by its delay. A large state costs as much as with Fold.
//
// Timers are stored in the topic APP-NAME-timers-changelog, and fire exactly once.
func Process[K comparable, V, S, R any](s *Stream[K, V], name string, f func(r Record[K, V], s *State[S], emit func(R)) error) *Stream[K, R] {
	a := s.app
	a.check(f != nil, "Process %s: the function is nil", name)
	out := newStream[K, R](a, "Process "+name, s.node)
	values, formats := newStore[K, S](a, out.node, name, machine.Store{Kind: "process", Accumulates: true})
	timers := a.addStore(out.node, name+"-timers",
		machine.Store{Kind: "timers", Formats: formats.key.Format.Name + ", int64", Keys: values.Keys, Due: dueAtValue})
	timers.Outlines.Key = values.Outlines.Key
	out.node.HasTimers = true
	subscribe(&s.out, func(st *machine.StageTask) func(event[K, V]) {
		o := &process[K, V, S, R]{rows: openRows(st, values, formats), timers: st.Table(timers),
			clock: st.Clock(out.node), f: f}
		o.emitter, o.empty = emitter[K, R]{stageTask: st, next: openOutlet(st, &out.out)}, o.value.Format.Empty()
		o.emit = o.emitter.emit
		st.Keep(timers, &o.clock.Seen, &o.clock.Now)
		o.schedule = st.Schedule(machine.Schedule{Node: out.node, Table: o.timers, Clock: o.clock, Timers: true,
			Fire:   o.wake,
			Letter: func(r *consumer.Record) { r.Value, _ = o.table.Get(r.Key) }})
		return o.receive
	})
	return out
}

// dueAtValue orders rows by their value, which is a time.
func dueAtValue(_, value []byte) (section int, time int64, ok bool) {
	if len(value) != 8 {
		return 0, 0, false
	}
	return 0, number(value), true
}

// process is Process in one task.
type process[K comparable, V, S, R any] struct {
	*rows[K, S]
	timers   *machine.Table
	clock    *machine.Clock
	schedule *machine.Schedule
	f        func(Record[K, V], *State[S], func(R)) error
	emitter  emitter[K, R]
	emit     func(R)
	empty    [][]byte // values that need no row

	state State[S]
	timer []byte
}

// timerOf returns the timer of a key, or -1.
func (o *process[K, V, S, R]) timerOf(key []byte) int64 {
	if value, _ := o.timers.Get(key); value != nil {
		return number(value)
	}
	return -1
}

func (o *process[K, V, S, R]) receive(e event[K, V]) {
	if e.isBlank() {
		return
	}
	key := o.keyOf(e.key, e.noKey)
	if key == nil {
		return
	}
	o.schedule.FireBefore(key, o.clock.Observe(e.time))
	if !o.stageTask.Failed() {
		o.call(key, &e, o.timerOf(key), false)
	}
}

func (o *process[K, V, S, R]) wake(key []byte, timer int64) {
	if k, ok := o.decodeKey(key); ok {
		o.call(key, &event[K, V]{key: k, stamp: stamp{time: timer}}, timer, true)
	}
}

// call calls the handler, and stores what it has changed.
func (o *process[K, V, S, R]) call(key []byte, e *event[K, V], timer int64, woke bool) {
	old, _ := o.table.Get(key)
	v, ok := o.decodeValue(old)
	if !ok {
		return
	}
	o.state = (State[S]{Value: v, Woke: woke})
	if timer >= 0 && !woke {
		o.state.Wake = time.UnixMilli(timer)
	}
	o.emitter.key = e.key
	o.emitter.stamp = withValue(e.stamp)
	o.emitter.active = true
	o.stageTask.Fail(o.f(recordOf(o.stageTask, e), &o.state, o.emit))
	o.emitter.active = false
	if o.stageTask.Failed() {
		return
	}
	value := o.encodeValue(o.state.Value)
	if o.stageTask.Failed() {
		return
	}
	if slices.ContainsFunc(o.empty, func(empty []byte) bool { return bytes.Equal(empty, value) }) {
		value = nil
	}
	if (value == nil) != (old == nil) || !bytes.Equal(value, old) {
		o.table.Put(key, value, e.time)
	}
	switch next := indexTime(o.state.Wake); {
	case o.state.Wake.IsZero():
		o.timers.Delete(key, e.time)
	case woke:
		o.setTimer(key, max(next, timer+1), e.time)
	case next != timer:
		o.setTimer(key, next, e.time)
	}
}

func (o *process[K, V, S, R]) setTimer(key []byte, timer, time int64) {
	o.timer = machine.AppendNumbers(o.timer[:0], timer)
	o.timers.Put(key, o.timer, time)
}

// indexTime returns a time in the range of an index.
func indexTime(t time.Time) int64 {
	if t.Unix() >= machine.MaxTime/1000 {
		return machine.MaxTime - 1
	}
	return max(t.UnixMilli(), 0)
}
