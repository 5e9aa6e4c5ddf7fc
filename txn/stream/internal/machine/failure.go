package machine

import (
	"errors"
	"fmt"
	"maps"
	"runtime"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/seam"
)

// item is what a stage task is processing: the first record of an input, or a row that is due.
type item struct {
	input    *Input
	sent     bool // to the dead-letter topic
	counted  bool // as out of order
	attempts int  // that have failed

	schedule *Schedule
	key      []byte
	time     int64
}

// itemID finds an item again after an abort.
type itemID struct {
	client.TopicPartition
	offset int64 // of a record; the time of a row
	key    string
}

func (it item) id() itemID {
	if it.input != nil {
		return itemID{TopicPartition: it.input.TopicPartition, offset: it.input.head().Offset}
	}
	return itemID{it.schedule.Table.TopicPartition, it.time, string(it.key)}
}

// Poison has the items of a task that are retried or go to the dead-letter topic when they are delivered again. It
// outlasts an abort.
type Poison map[itemID]*Failure

// forgetUnsettled forgets the failures of rows that were not committed, when a record is to be left out. It may have
// made such a row, whose key would then go to the row of a good record. A row that is still bad fails again.
func (p Poison) forgetUnsettled() {
	maps.DeleteFunc(p, func(_ itemID, f *Failure) bool { return f.unsettled })
}

// Failure says why a step has ended.
type Failure struct {
	Err error
	// Clean means that the item has changed nothing. So it can be tried again without an abort.
	Clean bool
	// Postponed means that nothing is wrong with the item. It is delivered again after an abort; see
	// Schedule.FireBefore.
	Postponed bool
	// Record is the record that has failed. Its offset is -1 if that was a row, or no item.
	Record Position
	// IsRow means that a row has failed which was due, and not its dead letter.
	IsRow bool
	Fate

	cause      error // Err without the name of the item
	unwritable bool  // it can have no dead letter
	bare       bool  // its dead letter was refused, so the next one has only the headers about the failure
	unsettled  bool  // it is a row that was made or changed in the same transaction
	early      bool  // it is a timer that must not fire within another item; see Blame

	timers *postponement // what fires before the item is delivered again
}

// Fate is what follows a failure. The zero value ends the application.
type Fate struct {
	// Diverted means that the item goes to the dead-letter topic when it is delivered again.
	Diverted bool
	// Retried means that it is tried again after Delay.
	Retried bool
	// Down means that another system is unavailable. Delay is how long to wait for it, or zero.
	Down  bool
	Delay time.Duration
	// Attempts is how often the item has failed. When Env.Decide is called, it does not count this failure yet.
	Attempts int
}

// Error names the item, never its content.
func (f *Failure) Error() string {
	if !f.Diverted && !f.unwritable && consumer.IsPermanent(f.cause) {
		return f.Err.Error() + " (to go on after such a failure, set DeadLetter)"
	}
	return f.Err.Error()
}

// Unwrap returns Err.
func (f *Failure) Unwrap() error { return f.Err }

// Failed reports whether the current item has failed. Operators then do nothing more.
func (st *StageTask) Failed() bool { return st.failure != nil }

// Fail fails the current item, unless err is nil. The first error counts.
func (st *StageTask) Fail(err error) {
	if err == nil || st.failure != nil {
		return
	}
	f := &Failure{Err: err, Clean: st.task.effects() == st.effectsBefore, Record: st.Source(), cause: err}
	f.Attempts, st.task.succeeds = st.current.attempts, false
	st.failure = f
	switch {
	case st.current.input != nil && st.current.input.headErr != nil && errors.As(err, new(*consumer.DecodeError)):
		// It names the record.
	case st.current.input != nil:
		f.Err = fmt.Errorf("%s: %w", st.current.input.head(), err)
	case st.current.schedule != nil:
		f.Err = fmt.Errorf("%s, at its time %s: %w", st.current.schedule.Node.Label, timeText(st.current.time), err)
		f.cause = f.Err
		f.IsRow = !st.current.sent
	default:
		f.Clean, f.unwritable = false, true
		st.task.env.Decide(f)
		f.Diverted, f.Retried = false, false // there is no item that could be delivered again
		return
	}

	st.task.env.Decide(f)
	keepsCount := f.Down && f.Attempts > 0
	if f.Diverted || f.Retried || keepsCount {
		it := st.current
		f.unsettled = it.schedule != nil && !it.schedule.Table.isCommitted(it.key)
		if it.input != nil && f.Diverted {
			st.task.poison.forgetUnsettled()
		}
		st.task.poison[it.id()] = f
	}
}

// panicError returns the permanent error of a recovered panic. It names the place, which a dead letter has room for.
func panicError(v any) error {
	var stack [32]uintptr
	frames := runtime.CallersFrames(stack[:runtime.Callers(0, stack[:])])
	for unwinding, more := false, true; more; {
		var frame runtime.Frame
		frame, more = frames.Next()
		if unwinding && !strings.HasPrefix(strings.TrimPrefix(frame.Function, "internal/"), "runtime") {
			return consumer.Permanent(fmt.Errorf("panic at %s:%d: %v", frame.File, frame.Line, v))
		}
		unwinding = unwinding || frame.Function == "runtime.gopanic"
	}
	return consumer.Permanent(fmt.Errorf("panic: %v", v))
}

func timeText(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z") }

// divert writes the dead letter of the current item, if that has failed before. A row is deleted.
func (st *StageTask) divert() bool {
	if len(st.task.poison) == 0 {
		return false
	}
	id := st.current.id()
	f := st.task.poison[id]
	if f == nil || st.task.diverted[id] {
		return false
	}

	if f.Postponed && st.isFiring() { // it was an item of its own, and must become one again
		st.postponeAfterAbort()
		return true
	}
	if f.Postponed {
		delete(st.task.poison, id)
		st.postpone(f.timers)
		return true
	}

	if !f.Diverted {
		st.current.attempts = f.Attempts
		delete(st.task.poison, id) // Fail adds it again
		return false
	}
	st.task.diverted[id] = true
	// Each abort repeats all that is not committed. A commit now keeps many failures from taking quadratic time.
	st.task.Urgent = st.task.Urgent || !f.Clean
	st.task.Counts.Failed++
	st.task.Counts.LastFailure = f.Err
	r := st.current.record()
	if f.bare { // without a timestamp, Redrive does not take it for a tombstone
		r = consumer.Record{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset}
	}

	st.deadLetter(r, f.Attempts, f.cause)
	if s := st.current.schedule; s != nil && s.Skip != nil {
		s.Skip(st.current.key, st.current.time)
	} else if s != nil {
		s.Table.Delete(st.current.key, st.current.time)
	}
	return true
}

// record returns the record that stands for an item in a dead letter.
func (it item) record() consumer.Record {
	s := it.schedule
	if s == nil {
		return it.input.head().Record
	}
	value, _ := s.Table.Get(it.key)
	// It names no topic, so that Redrive does not write it to a changelog.
	r := consumer.Record{Partition: s.Table.Partition, Offset: -1, Key: it.key[:len(it.key)-s.Table.store.Suffix],
		Value: value, Timestamp: time.UnixMilli(it.time)}
	if s.Letter != nil {
		s.Letter(&r)
	}
	return r
}

// deadLetter writes the dead letter of the current item.
func (st *StageTask) deadLetter(r consumer.Record, attempts int, cause error) {
	plan := st.task.layout.Plan
	st.current.sent = true
	st.task.Counts.DeadLetters++
	st.task.written++
	if err := st.task.env.Write(seam.DeadLetter(r, plan.DeadLetter, plan.App, attempts, cause)); err != nil {
		st.Fail(fmt.Errorf("writing its dead letter: %w", err))
	}
}

// errLate begins the message of a late record's dead letter.
var errLate = errors.New("the record came late")

// Late drops a record whose windows are closed. The item that it stems from goes to the dead-letter topic.
func (st *StageTask) Late(n *Node, time, now int64) {
	err := fmt.Errorf("%w for %s: its time is %s, and that of the task %s", errLate, n.Label, timeText(time), timeText(now))
	st.task.Counts.Late++
	st.task.Counts.LastLate = err
	if !st.current.sent && st.task.layout.Plan.DeadLetter != "" {
		st.dropLetter(err)
	}
}

// dropLetter writes the dead letter of a record that the other branches still get. Only the error names its topic, so
// that Redrive does not give it to them again.
func (st *StageTask) dropLetter(err error) {
	r := st.current.record()
	if r.Topic != "" {
		err = fmt.Errorf("%w (it is from the topic %q)", err, r.Topic)
		r.Topic = ""
	}
	st.deadLetter(r, 1, err)
}

// NoKey handles a record that a table cannot take, because its key is null. With a dead letter it still reaches the
// other branches, as a late record does.
func (st *StageTask) NoKey(t *Table) {
	err := fmt.Errorf("it has no key, and the store %q needs one. Give such records a key with stream.KeyBy, or drop "+
		"them with stream.MapValues, whose function gets the zero key. Put either right before the operator, after any "+
		"Repartition, because this record has already passed that", t.store.Name)
	switch {
	case st.task.layout.Plan.DeadLetter == "":
		st.Fail(consumer.Permanent(err))
	case !st.current.sent:
		st.task.Counts.Failed++
		st.task.Counts.LastFailure = err
		st.dropLetter(err)
	}
}

// Revived notes that Map has made a value of a null.
func (st *StageTask) Revived() { st.task.Counts.Revived = st }

// Counts are the records of a transaction that had no result, or a doubtful one.
type Counts struct {
	Late, Failed, DeadLetters int64
	LastLate, LastFailure     error
	Ahead                     error // about the first record whose time was well ahead of the clock
	Revived                   *StageTask

	Disorder  [Causes]Disorder
	Compacted int64  // see Joined
	Swapped   string // the first record of noteSwap
}
