package machine

import (
	"fmt"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
)

// StageTask is one stage of one task. Operators are built for it, and act through it.
type StageTask struct {
	task      *Task
	inputs    inputs
	schedules []*Schedule // upstream ones first
	shuffles  []*Shuffle  // those that send marks
	markless  []*Shuffle  // the others, if the task reads their topics
	built     map[any]any // the operators; see Once
	ordered   bool        // an input waits for older records of the others

	highest int64 // the highest event time so far
	// hold is an event time that no clock may pass, because an operator has yet to send results from then on.
	hold int64

	onTimeAt int64 // when the last record entered the application that was not ahead of the clock; see isStray

	hasTaken bool      // a record, since the task was built. So the queues have had what was before it
	groups   []*group  // each input is in one
	load     firstLoad // holds inputs back for LoadFirst

	early         []item        // timers that fire as items of their own, because one may have a result that is refused
	postponed     *postponement // the timers that fire before the next record
	firing        postponement  // of the outermost FireBefore that may postpone the item; its key is not a copy
	outermost     int64         // counts the items that are not within another
	current       item
	decoding      Position // the record that a decoder has, which may be no item yet
	effectsBefore int64    // of the task, when the outermost item began
	failure       *Failure // of the current item; nil while it succeeds
}

// Once returns what build returns, and calls it only once for a key.
//
//go:noinline // or build is compiled twice
func Once[T any](st *StageTask, key any, build func() T) T {
	v, ok := st.built[key]
	if !ok {
		v = build()
		st.built[key] = v
	}
	return v.(T)
}

// Env returns the task's Env.
func (st *StageTask) Env() Env { return st.task.env }

// Attempts returns how often the current item has failed before.
func (st *StageTask) Attempts() int { return st.current.attempts }

// Now returns the wall clock at the start of the step.
func (st *StageTask) Now() int64 { return st.task.now }

// Table returns the task's partition of a store.
func (st *StageTask) Table(s *Store) *Table {
	for _, t := range st.task.state.Tables {
		if t.store == s {
			return t
		}
	}
	panic(fmt.Sprintf("stream: task %d has no partition of %s", st.task.Number, s.Topic))
}

// Clock returns a new clock for a node. Pass its fields to Keep.
func (st *StageTask) Clock(n *Node) *Clock {
	from := earlier{inputs: st.inputsOf(st.task.layout.Plan.feeds[n.ID])}
	return &Clock{Seen: -1, Now: -1, stageTask: st, earlier: from}
}

// Keep makes numbers part of each commit, and sets them to those of the last one. It reports whether that had any. An
// earlier release may have committed fewer.
func (st *StageTask) Keep(s *Store, numbers ...*int64) (found bool) {
	st.task.kept[s] = numbers
	saved := st.task.numbersOf(s)
	for i := range min(len(saved), len(numbers)) {
		*numbers[i] = saved[i]
	}
	return len(saved) > 0
}

// Schedule adds a schedule.
func (st *StageTask) Schedule(s Schedule) *Schedule {
	if s.Idle > 0 { // a record may come that long after its time
		s.Idle = max(s.Idle, st.task.layout.Plan.Grace)
	}
	s.dueAtStart = s.DueUpTo()
	st.schedules = append(st.schedules, &s)
	return &s
}

// Shuffle returns the writer of a node's repartition topic. It is nil if the node needs no topic.
func (st *StageTask) Shuffle(n *Node) *Shuffle {
	l := st.task.layout
	f := l.Plan.reads[n.ID]
	if f == nil {
		return nil
	}
	return Once(st, f, func() *Shuffle {
		return &Shuffle{stageTask: st, feed: f, partitions: l.Topics[f.Topic].Partitions,
			earlier: earlier{inputs: st.inputsOf(l.Plan.above(n))}, promise: -1, lowest: never}
	})
}

// inputsOf returns the stage task's partitions of some feeds.
func (st *StageTask) inputsOf(feeds []*Feed) (list inputs) {
	for _, f := range feeds {
		for _, in := range st.inputs {
			if in.feed == f {
				list = append(list, in)
			}
		}
	}
	return list
}

// Write adds a record to the transaction.
func (st *StageTask) Write(r producer.Record) {
	if !st.Failed() {
		st.task.written++
		st.Fail(st.task.env.Write(r))
	}
}

// Step processes records and fires what is due, until the Env wants to yield or nothing is left. more means that there
// may be work for another Step at once.
func (st *StageTask) Step(now int64) (more bool, failure *Failure) {
	if st.task.now == 0 {
		st.task.recallTimes(now)
	}
	st.task.now = now
	for {
		more = st.guarded(now)
		if err := st.task.state.err; err != nil {
			return false, &Failure{Err: err}
		}
		failure, st.failure = st.failure, nil
		if failure != nil && failure.Postponed && failure.Clean { // its timers fire after the commit
			return true, nil
		}
		if failure != nil && failure.Clean {
			st.task.forgetLast()
		}
		// A clean item that is diverted needs no abort: the next round writes its dead letter.
		if failure == nil || !failure.Diverted || !failure.Clean {
			return more, failure
		}
	}
}

// guarded is work. With RecoverPanics, a panic fails the current item.
func (st *StageTask) guarded(now int64) (more bool) {
	if st.task.layout.Plan.RecoverPanics {
		defer func() {
			if v := recover(); v != nil {
				st.Fail(panicError(v))
				st.current = item{} // its stack has unwound
				more = true
			}
		}()
	}
	return st.work(now)
}

// work takes items until one fails, the Env wants to commit, or all wait. Rows that are due go before the next record.
// Marks are written last, when no row is due, so that they promise nothing that a timer would break.
func (st *StageTask) work(now int64) (more bool) {
	for st.firePostponed() && st.fireDue() {
		more = st.task.yield()
		if !more && st.fireEarly() {
			continue
		}
		if more || !st.take(now) {
			for _, s := range st.shuffles {
				s.mark(now)
			}
			for _, s := range st.markless {
				s.respond(now)
			}
			return more
		}
	}
	return true
}

// fireDue fires the due rows of all operators, upstream ones first. It returns false if it has stopped early.
func (st *StageTask) fireDue() bool {
	st.hold = never
	for _, s := range st.schedules {
		if st.Failed() || !s.fireDue(st.task.yield) {
			return false
		}
	}
	return !st.Failed()
}

// decode gives a record to the readers of its input, and sets headTime and headErr.
func (st *StageTask) decode(in *Input, r *consumer.Record) {
	if st.task.layout.Plan.RecoverPanics {
		defer func() {
			if v := recover(); v != nil {
				in.headErr = panicError(v)
				st.decoding = Position{}
			}
		}()
	}

	in.headTime = -1
	st.decoding = Position{&in.TopicPartition, r.Offset}
	for _, reader := range in.readers {
		var time int64
		time, in.headErr = reader.Decode(r)
		if in.headErr != nil {
			break
		}
		in.headTime = max(in.headTime, time)
	}
	st.decoding = Position{}
}

// process passes the head of an input to the operators, and removes it unless it fails.
func (st *StageTask) process(in *Input, g *group) {
	st.current = item{input: in}
	st.effectsBefore = st.task.effects()

	if r := &in.head().Record; in.feed.Writer != nil && IsMark(r) { // readMark has left it
		_, err := decodeMark(r.Value, st.task.layout.Tasks)
		st.Fail(err)
	} else {
		st.deliver(in, g)
	}

	if !st.Failed() {
		in.pop()
	}
	st.current = item{}
}

// deliver decodes the head of an input and passes it to the operators, unless it goes to the dead-letter topic.
func (st *StageTask) deliver(in *Input, g *group) {
	st.begin()
	if st.divert() {
		return
	}
	r := &in.head().Record
	st.decode(in, r)
	st.Fail(in.headErr)
	if st.Failed() || in.drops(r) {
		return
	}

	if st.current.movesTime() {
		_, reach := st.judge(in.headTime, st.inputs)
		st.highest = max(st.highest, reach)
	}
	for _, reader := range in.readers {
		reader.Deliver()
		if st.Failed() {
			return
		}
	}

	st.noteTime(in)
	st.noteOrder(in, g)
	if !st.task.succeeds {
		st.task.succeeds = true
		st.task.env.Succeeded()
	}
}

// String names the stage task by its inputs.
func (st *StageTask) String() string {
	var names []string
	for _, in := range st.inputs {
		names = append(names, in.TopicPartition.String())
	}
	return fmt.Sprint(names)
}
