package stream

import (
	"fmt"
	"slices"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/machine"
)

// Source returns the place of the record that the task has read. After a repartition, that is in the repartition topic.
// The offset is -1 for what a timer, a closing window or an expiry has sent, and outside a function of the App.
func (r Record[K, V]) Source() (at client.TopicPartition, offset int64) { return r.source.Place() }

// Transform is Map for whole records. f emits any number of them, each with its own key, value, null, time and headers.
// If state follows, they pass through the topic APP-NAME-repartition, as with KeyBy. Call emit only before f returns,
// from its goroutine.
//
// A zero Time is that of the record. A null key stays null if you pass it on as it is. Headers are only those you set.
// So for a record without a key, a zero Key of the same type is null, also if you have computed it: use KeyBy for that.
//
// If state follows, a Time before that of the record ends Run: time may have passed it in some tasks and not in others.
// Use EventTime for that. A later Time moves the time of that state, and does not hold the record back as Delay does.
func Transform[K, N comparable, V, R any](s *Stream[K, V], name string,
	f func(r Record[K, V], emit func(Record[N, R])) error) *Stream[N, R] {
	s.app.check(f != nil, "Transform %s: the function is nil", name)
	out, writer := shuffled[N, R](s.app, "Transform "+name, s.node, machine.Rekey, name)
	out.node.SetsTimes = true
	subscribe(&s.out, func(st *machine.StageTask) func(event[K, V]) {
		write := writer(st)
		t := &transformer{stageTask: st, node: out.node, stateFollows: st.StateFollows(out.node)}
		var key K
		emit := func(r Record[N, R]) {
			if r.Null { // as after a repartition
				r.Value = *new(R)
			}
			if at, ok := t.timeOf(r.Time); ok {
				noKey := t.from.noKey && any(r.Key) == any(key)
				write(event[N, R]{r.Key, r.Value, stamp{time: at, headers: r.Headers, noKey: noKey, null: r.Null}})
			}
		}
		return func(e event[K, V]) {
			key, t.from = e.key, e.stamp
			t.active = true
			st.Fail(f(recordOf(st, &e), emit))
			t.active = false
		}
	})
	return out
}

// transformer is Transform in one task.
type transformer struct {
	stageTask    *machine.StageTask
	node         *machine.Node
	stateFollows bool

	from   stamp // of the record that the handler has
	active bool
}

// timeOf returns the time of a result. ok is false if the record has failed.
func (t *transformer) timeOf(set time.Time) (at int64, ok bool) {
	if !t.active {
		panic(emittedLate)
	}
	at = t.from.time
	if !set.IsZero() {
		at = indexTime(set)
	}
	switch {
	case set.IsZero():
	case set.Unix() < 0 || set.Year() > 9999:
		t.stageTask.Fail(consumer.Permanent(fmt.Errorf("%s has set the time %s, which must be from 1970 to 9999",
			t.node.Label, set.UTC().Format(time.RFC3339))))
	case at < t.from.time && t.stateFollows:
		t.stageTask.Fail(fmt.Errorf("%s has set a time %s before that of the record, and state follows it. Leave "+
			"Time zero, and set EventTime for the input", t.node.Label, time.UnixMilli(t.from.time).Sub(set)))
	}
	return at, !t.stageTask.Failed()
}

// ToEach is To with a topic for each record. choose returns one of topics, which must exist. Any other result fails the
// record, as consumer.Permanent does. Each topic may have its own Codec.
func (s *Stream[K, V]) ToEach(choose func(Record[K, V]) string, topics ...string) {
	s.app.check(choose != nil, "ToEach: the function is nil")
	s.app.check(len(topics) > 0, "ToEach: name the topics that the function may choose")
	topics = slices.Compact(slices.Sorted(slices.Values(topics)))
	branches := make([]*Stream[K, V], len(topics))
	for i, topic := range topics {
		branches[i] = newStream[K, V](s.app, "ToEach", s.node)
		branches[i].To(topic)
	}
	subscribe(&s.out, func(st *machine.StageTask) func(event[K, V]) {
		var sinks []func(event[K, V])
		for _, branch := range branches {
			sinks = append(sinks, openOutlet(st, &branch.out))
		}
		return func(e event[K, V]) {
			if i, ok := findTopic(st, topics, choose(recordOf(st, &e))); ok {
				sinks[i](e)
			}
		}
	})
}

// findTopic returns the index of a topic among sorted ones, or fails the record.
func findTopic(st *machine.StageTask, topics []string, chosen string) (i int, ok bool) {
	i, ok = slices.BinarySearch(topics, chosen)
	if !ok {
		st.Fail(consumer.Permanent(fmt.Errorf("ToEach has chosen the topic %.249q, and may only choose among %q",
			chosen, topics)))
	}
	return i, ok
}
