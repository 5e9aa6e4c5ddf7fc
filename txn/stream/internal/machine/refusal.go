package machine

import (
	"fmt"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

// begun is what a task remembers of an item, in case the brokers refuse its transaction.
type begun struct {
	id    itemID // without its key
	key   []byte
	label string // of the operator whose row it is; empty for a record
	count *int   // of its input or schedule
	fired itemID // the first committed row that has fired within it, if any
}

// Origin is an input or a schedule. After an abort its items are delivered again in the same order, unlike those of a
// task.
type Origin struct {
	client.TopicPartition
	section int
}

// CountItems adds the Items to counts.
func (t *Task) CountItems(counts map[Origin]int) {
	t.eachCount(func(o Origin, n *int) {
		if *n > 0 {
			counts[o] += *n
		}
	})
}

// eachCount yields the counter of items of each input and schedule.
func (t *Task) eachCount(f func(Origin, *int)) {
	for _, st := range t.StageTasks {
		for _, in := range st.inputs {
			f(Origin{TopicPartition: in.TopicPartition}, &in.items)
		}
		for _, s := range st.schedules {
			f(Origin{s.Table.TopicPartition, s.Section}, &s.items)
		}
	}
}

// begin counts the current item, and remembers it for Blame.
func (st *StageTask) begin() {
	t, it := st.task, st.current
	t.Items++
	st.outermost++
	st.firing = postponement{}
	t.last, t.beforeLast = t.beforeLast, t.last
	t.last.key, t.last.label = append(t.last.key[:0], it.key...), ""
	t.last.fired = itemID{}
	if it.input != nil {
		t.last.id, t.last.count = it.id(), &it.input.items
	} else {
		t.last.id = itemID{TopicPartition: it.schedule.Table.TopicPartition, offset: it.time}
		t.last.label, t.last.count = it.schedule.Node.Label, &it.schedule.items
	}
	*t.last.count++
}

// beginNested notes that the current item is a row that fires within another item.
func (st *StageTask) beginNested() {
	it, last := st.current, &st.task.last
	if last.fired.Topic == "" && it.schedule.Table.isCommitted(it.key) {
		last.fired = it.id()
	}
}

// findEarly finds the rows that Blame has taken out of another item.
func (st *StageTask) findEarly() {
	for id, f := range st.task.poison {
		for _, s := range st.schedules {
			if f.early && s.Table.TopicPartition == id.TopicPartition {
				st.early = append(st.early, item{schedule: s, key: []byte(id.key), time: id.offset})
			}
		}
	}
}

// fireEarly does for such a row what the other item would do first. It reports whether there is any.
func (st *StageTask) fireEarly() bool {
	if len(st.early) == 0 {
		return false
	}
	it := st.early[0]
	s := it.schedule
	if s.Clock.Seen < it.time+s.Delay { // earlier rows go first
		s.Clock.Seen = it.time + s.Delay
		return true
	}
	st.early = st.early[1:]
	if s.dueOf(it.key) == it.time {
		s.FireRow(it.key, it.time)
	}
	return true
}

// Blame fails the only item of a transaction that was refused for what it has written. If the result is Diverted, the
// item goes to the dead-letter topic after the abort. If it has just done so, it does next time without its content.
//
// If a timer has fired within the item, either may be the cause. The result is then Retried, and after the abort the
// timer is an item of its own.
func (t *Task) Blame(refusal error) *Failure {
	if timer := t.last.fired; timer.Topic != "" {
		if t.poison[timer] == nil {
			t.poison[timer] = &Failure{}
		}
		t.poison[timer].early = true
		return &Failure{Err: refusal, Fate: Fate{Retried: true}}
	}

	id := t.last.id
	id.key = string(t.last.key)
	f := &Failure{cause: consumer.Permanent(refusal)}
	f.Err = fmt.Errorf("the record at offset %d of %s: %w", id.offset, id.TopicPartition, f.cause)
	if t.last.label != "" {
		f.Err = fmt.Errorf("%s, at its time %s: %w", t.last.label, timeText(id.offset), f.cause)
		f.cause = f.Err
	} else {
		f.Record = Position{&id.TopicPartition, id.offset}
	}

	switch earlier := t.poison[id]; {
	case !t.diverted[id]:
		t.env.Decide(f)
	case earlier != nil && !earlier.bare:
		earlier.bare = true
		return earlier
	default:
		f.Err, f.unwritable = fmt.Errorf("writing the dead letter of %w", f.Err), true
	}

	if f.Diverted {
		t.poison.forgetUnsettled()
		t.poison[id] = f
	}
	return f
}

// forgetLast takes back the count of an item that has failed without any effect.
func (t *Task) forgetLast() {
	if t.Items == 0 {
		return
	}
	t.Items--
	*t.last.count--
	t.last, t.beforeLast = t.beforeLast, t.last
}
