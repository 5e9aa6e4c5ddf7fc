package stream

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// A program compiles all methods of a generic type for each K and V, used or not, and a closure again wherever its
// function is inlined. So most helpers of this package are functions, and have type parameters only for the path of a
// record. Those that every operator calls to build an App or a task are not inlined.

// Record is one record of a Stream. Do not change what its fields point to: other operators may get it, too.
type Record[K comparable, V any] struct {
	Key     K // the zero K for a null key
	Value   V
	Null    bool // the value is null, which deletes a row
	Time    time.Time
	Headers consumer.Headers

	stageTask *machine.StageTask
	source    machine.Position
}

// Context returns the context for calls to other systems. It ends with that of Run, and when the transaction can only
// be aborted. Call Context before the handler returns, from its goroutine.
func (r Record[K, V]) Context() context.Context {
	if r.stageTask == nil {
		return context.Background()
	}
	ctx := r.stageTask.Env().(interface{ Context() context.Context }).Context()
	if failed := r.stageTask.Attempts(); failed > 0 {
		return consumer.WithAttempt(ctx, failed+1)
	}
	return ctx
}

// event is a record on its way through the operators of a task.
type event[K comparable, V any] struct {
	key   K
	value V
	stamp
}

// stamp is what a result keeps of its record, besides the key.
type stamp struct {
	time        int64
	headers     consumer.Headers
	noKey, null bool
}

// isBlank reports whether a record has neither key nor value. State loses nothing by skipping it, and MapValues could
// not drop it.
func (s stamp) isBlank() bool { return s.noKey && s.null }

func recordOf[K comparable, V any](st *machine.StageTask, e *event[K, V]) Record[K, V] {
	return Record[K, V]{e.key, e.value, e.null, time.UnixMilli(e.time), e.headers, st, st.Source()}
}

// withValue returns the stamp of a result that is not null.
func withValue(s stamp) stamp {
	s.null = false
	return s
}

// outlet is the operators that follow a node. They are built anew for each task.
type outlet[E any] []func(*machine.StageTask) func(E)

//go:noinline // so that a program compiles it once for each type, and not at each call
func subscribe[E any](o *outlet[E], build func(*machine.StageTask) func(E)) {
	*o = append(*o, build)
}

// openOutlet returns the function that passes an event to all of them.
//
//go:noinline // so that a program compiles it once for each type, and not at each call
func openOutlet[E any](st *machine.StageTask, o *outlet[E]) func(E) {
	return machine.Once(st, o, func() func(E) {
		var next []func(E)
		for _, build := range *o {
			next = append(next, build(st))
		}
		if len(next) == 1 {
			return next[0]
		}
		return func(e E) {
			for i := 0; i < len(next) && !st.Failed(); i++ {
				next[i](e)
			}
		}
	})
}

// Stream is a sequence of records, partitioned by key. Any number of operators may read one stream.
type Stream[K comparable, V any] struct {
	app  *App
	node *machine.Node
	out  outlet[event[K, V]]
}

//go:noinline // so that a program compiles it once for each type, and not at each call
func newStream[K comparable, V any](a *App, label string, parents ...*machine.Node) *Stream[K, V] {
	return &Stream[K, V]{app: a, node: a.add(label, parents...)}
}

// emitter gives results the key, time and headers of a record.
type emitter[K comparable, R any] struct {
	stageTask *machine.StageTask
	next      func(event[K, R])
	key       K
	stamp     stamp
	active    bool
}

const emittedLate = "stream: emit was called after its handler had returned"

func (m *emitter[K, R]) emit(v R) {
	if !m.active {
		panic(emittedLate)
	}
	if !m.stageTask.Failed() {
		m.next(event[K, R]{m.key, v, m.stamp})
	}
}

// Map calls f for each record, which emits any number of values. They keep the record's key, time and headers. Call emit
// only before f returns, from its goroutine.
//
// f also gets null values, with a zero Value, and what it emits is not null. So the log warns once if it emits for one.
// Use MapValues where a delete must stay a delete.
func Map[K comparable, V, R any](s *Stream[K, V], f func(r Record[K, V], emit func(R)) error) *Stream[K, R] {
	s.app.check(f != nil, "Map: the function is nil")
	out := newStream[K, R](s.app, "Map", s.node)
	subscribe(&s.out, func(st *machine.StageTask) func(event[K, V]) {
		m := &emitter[K, R]{stageTask: st, next: openOutlet(st, &out.out)}
		null := false
		emit := func(v R) {
			m.emit(v)
			if null {
				st.Revived()
			}
		}
		return func(e event[K, V]) {
			null = e.null
			m.key = e.key
			m.stamp = withValue(e.stamp)
			m.active = true
			st.Fail(f(recordOf(st, &e), emit))
			m.active = false
		}
	})
	return out
}

// MapValues gives each record the value that f returns, or drops it if f returns false. It keeps null values without
// calling f, so that they still delete rows.
func MapValues[K comparable, V, R any](s *Stream[K, V], f func(K, V) (R, bool)) *Stream[K, R] {
	s.app.check(f != nil, "MapValues: the function is nil")
	return mapValues(s, "MapValues", func(k K, v V) (R, bool, bool) {
		result, keep := f(k, v)
		return result, keep, false
	})
}

// Filter keeps the records whose value f accepts. It also keeps null values, so that they still delete rows.
func (s *Stream[K, V]) Filter(f func(V) bool) *Stream[K, V] {
	s.app.check(f != nil, "Filter: the function is nil")
	return mapValues(s, "Filter", func(_ K, v V) (V, bool, bool) { return v, f(v), false })
}

// DeleteIf makes a value null if f returns true for it, so that it deletes the row of its key. Unlike Transform, it
// needs no repartition.
func (s *Stream[K, V]) DeleteIf(f func(V) bool) *Stream[K, V] {
	s.app.check(f != nil, "DeleteIf: the function is nil")
	return mapValues(s, "DeleteIf", func(_ K, v V) (V, bool, bool) { return v, true, f(v) })
}

func mapValues[K comparable, V, R any](s *Stream[K, V], label string,
	f func(K, V) (result R, keep, null bool)) *Stream[K, R] {
	out := newStream[K, R](s.app, label, s.node)
	out.node.Nulls = machine.PassesNulls
	subscribe(&s.out, func(st *machine.StageTask) func(event[K, V]) {
		next := openOutlet(st, &out.out)
		return func(e event[K, V]) {
			result, keep := event[K, R]{key: e.key, stamp: e.stamp}, true
			if !e.null {
				result.value, keep, result.null = f(e.key, e.value)
			}
			if result.null {
				result.value = *new(R)
			}
			if keep {
				next(result)
			}
		}
	})
	return out
}

// Merge has the records of both streams. If state follows, they must be co-partitioned, as for Join.
func (s *Stream[K, V]) Merge(other *Stream[K, V]) *Stream[K, V] {
	out := newStream[K, V](s.app, "Merge", s.node, other.node)
	out.node.Nulls = machine.PassesNulls
	pass := func(st *machine.StageTask) func(event[K, V]) { return openOutlet(st, &out.out) }
	subscribe(&s.out, pass)
	subscribe(&other.out, pass)
	return out
}
