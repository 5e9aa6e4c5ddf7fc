package stream

import (
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// Windows says how time is cut. All durations are whole milliseconds.
type Windows struct {
	// Size is the length of a window. For Sessions it is the gap, and for JoinWithin the distance.
	Size time.Duration
	// Step is the time between the starts of hopping windows. Zero is Size, which gives tumbling windows. Only Window
	// takes it.
	Step time.Duration
	// Grace is how long a window waits for records after its end, in event time. Later records are dropped. Zero is the
	// default: 15 s, which covers the election of a new leader, plus the Size, Grace and Idle of a window or JoinWithin
	// whose results this one gets. NoGrace does not wait.
	Grace time.Duration
	// Idle closes windows while no records come. When all inputs are caught up, time is at most this far behind the
	// clock, or the option Grace if that is longer. Records that come with an older time are then late. Zero never uses
	// the clock.
	Idle time.Duration
	// Updates sends a result for each record, in place of one when the window closes. JoinWithin does not take it.
	Updates bool
}

// NoGrace is the Windows.Grace of a window that closes at its end, as with ofSizeWithNoGrace of Kafka Streams. It drops
// the records of a producer that is even slightly behind another.
const NoGrace time.Duration = -1

// Windowed is the result of one window. A window of Window excludes its End. A session and a sliding window
// include it.
type Windowed[A any] struct {
	Start time.Time `json:"start"`
	End   time.Time `json:"end"`
	Value A         `json:"value"`
}

func windowed[A any](start, end int64, v A) Windowed[A] {
	return Windowed[A]{time.UnixMilli(start).UTC(), time.UnixMilli(end).UTC(), v}
}

// span is Windows in milliseconds.
type span struct {
	size, step, grace, idle int64
	updates                 bool
}

// maxOverlap is the most windows that one record may be in.
const maxOverlap = 10_000

// span checks w, and resolves its defaults for an operator that reads parents.
func (w Windows) span(a *App, label string, parents ...*machine.Node) span {
	switch w.Grace {
	case 0:
		w.Grace = time.Duration(machine.DefaultGrace(a.options, parents)) * time.Millisecond
	case NoGrace:
		w.Grace = 0
	}

	a.check(w.Size > 0, "%s: Size is %s, and must be positive", label, w.Size)
	for _, d := range [...]struct {
		name  string
		value time.Duration
	}{{"Size", max(w.Size, 0)}, {"Step", w.Step}, {"Grace", w.Grace}, {"Idle", w.Idle}} {
		a.check(d.value >= 0 && d.value%time.Millisecond == 0,
			"%s: %s is %s, and must be zero or more whole milliseconds, such as time.Minute", label, d.name, d.value)
	}
	s := span{w.Size.Milliseconds(), w.Step.Milliseconds(), w.Grace.Milliseconds(), w.Idle.Milliseconds(), w.Updates}
	if s.step <= 0 {
		s.step = max(s.size, 1)
	}
	return s
}

// describe returns the span for the plan.
func (s span) describe(kind machine.WindowKind) *machine.Window {
	return &machine.Window{Kind: kind, Size: s.size, Step: s.step, Grace: s.grace, Idle: s.idle, Updates: s.updates}
}

// windowRows is what Window, Sliding and Sessions have in common, in one task.
type windowRows[K comparable, A any] struct {
	*rows[K, A]
	span
	node  *machine.Node
	clock *machine.Clock
	next  func(event[K, Windowed[A]])
	// sent is the time up to which Kafka Streams has sent windows, before a takeover. It leaves them in the changelog.
	sent     int64
	closed   int64 // see machine.Schedule.Closed
	schedule *machine.Schedule
}

// openWindows schedules the closing of windows, delay after the time of their rows. The close time of Kafka Streams is
// javaLag behind the clock. bounds reads the suffix of a row's key.
func openWindows[K comparable, A any](st *machine.StageTask, out *Stream[K, Windowed[A]], s *machine.Store,
	f *formats[K, A], w span, delay, javaLag int64, bounds func(suffix []byte) (start, end int64)) *windowRows[K, A] {
	r := &windowRows[K, A]{rows: openRows(st, s, f), span: w, node: out.node, clock: st.Clock(out.node),
		next: openOutlet(st, &out.out)}
	r.sent, r.closed = -1, -1
	found := st.Keep(s, &r.clock.Seen, &r.clock.Now, &r.sent, &r.closed)
	switch {
	case found:
	case !st.TakesOver(): // the numbers were dropped with the offsets, or by a version without this store. No row was sent
		r.clock.Seen = r.table.Newest()
	default:
		r.clock.Seen = r.table.Newest()
		r.clock.Now = r.table.Newest()
		r.sent = r.table.Newest()
		if closeTime, ok := st.SentByJava(s); ok {
			r.sent = closeTime + javaLag
		}
	}
	r.schedule = st.Schedule(machine.Schedule{Node: out.node, Table: r.table, Clock: r.clock, Delay: delay,
		Closed: &r.closed, Idle: w.idle, Silent: w.updates,
		Fire: func(key []byte, due int64) {
			data, time := r.table.Get(key)
			if !w.updates && due+delay > r.sent {
				cut := len(key) - s.Suffix
				k, _ := r.decodeKey(key[:cut])
				if v, ok := r.decodeValue(data); ok {
					start, end := bounds(key[cut:])
					// The row of a session has the time of its last record, which may be before its end.
					r.next(event[K, Windowed[A]]{k, windowed(start, end, v), stamp{time: max(time, due)}})
				}
			}
			if !st.Failed() {
				r.table.Delete(key, time)
			}
		}})
	return r
}

// windowSuffix follows the key in the changelog of Window: the start (8), and four zero bytes, as in Kafka Streams.
const windowSuffix = 12

// dueAtSuffix orders rows by the number with which their suffix begins.
func dueAtSuffix(suffix, _ []byte) (section int, time int64, ok bool) { return 0, number(suffix), true }

// Window is Fold for each window of time. Windows start at multiples of Step since 1970. A window closes when the
// operator's time reaches its end plus Grace, and then sends its result, with the time of its newest record. A window
// without records sends none.
//
// A record whose windows are all closed is late; see DeadLetter. If only some are, Status.OutOfOrder counts it.
//
// Windows, sessions and JoinWithin send results after their times. The default Grace of a window that follows one of
// them covers that delay. A Grace that you set must cover it too: the Size, Grace and Idle of the first, added up.
func Window[K comparable, V, A any](s *Stream[K, V], name string, w Windows, add func(A, V) A) *Stream[K, Windowed[A]] {
	a, label := s.app, "Window "+name
	span := w.span(a, label, s.node)
	a.check(add != nil, "%s: the function is nil", label)
	a.check(w.Step <= w.Size || w.Size <= 0, "%s: Step (%s) is longer than Size (%s), so some records would be in no window", label, w.Step, w.Size)
	a.check(span.size/span.step <= maxOverlap, "%s: each record would be in %d windows, and the limit is %d: raise Step",
		label, span.size/span.step, maxOverlap)
	out := newStream[K, Windowed[A]](a, label, s.node)
	out.node.Nulls = machine.SkipsNulls
	out.node.Window = span.describe(machine.Fixed)
	store, formats := newStore[K, A](a, out.node, name, machine.Store{Suffix: windowSuffix, Due: dueAtSuffix,
		Kind: fmt.Sprintf("window/%d/%d", span.size, span.step), Accumulates: true})
	subscribe(&s.out, func(st *machine.StageTask) func(event[K, V]) {
		delay := span.size + span.grace
		r := openWindows(st, out, store, formats, span, delay, span.grace, span.bounds)
		return func(e event[K, V]) {
			if !e.null {
				r.addToWindows(e.key, e.stamp, func(sum A) A { return add(sum, e.value) })
			}
		}
	})
	return out
}

func (r *windowRows[K, A]) addToWindows(k K, s stamp, add func(A) A) {
	key := r.keyOf(k, s.noKey)
	if key == nil {
		return
	}
	r.clock.Observe(s.time)
	late, missed := true, false
	for start := max(s.time-r.size+r.step, 0) / r.step * r.step; start <= s.time; start += r.step {
		if start <= r.schedule.DueUpTo() {
			missed = true
			continue
		}
		late = false
		r.rowKey = append(withSuffix(&r.rowKey, key, start), 0, 0, 0, 0)
		old, time := r.table.Get(r.rowKey)
		sum, ok := r.decodeValue(old)
		if !ok {
			return
		}
		sum, time = add(sum), max(time, s.time)
		value := r.encodeValue(sum)
		if r.stageTask.Failed() {
			return
		}
		r.table.Put(r.rowKey, value, time)
		if r.updates {
			r.next(event[K, Windowed[A]]{k, windowed(start, start+r.size, sum), stamp{time: time, headers: s.headers, null: value == nil}})
		}
	}
	if late {
		r.stageTask.Late(r.node, s.time, r.clock.Now)
	} else if missed {
		r.stageTask.OutOfOrder(machine.MissedWindow)
	}
}
