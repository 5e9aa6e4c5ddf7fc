package machine

import (
	"errors"
	"fmt"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/consumer/seam"
)

// item is what a part is processing: the first record of an input, or a row that is due.
type item struct {
	input *Input
	sent  bool // to the dead-letter topic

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

// Poison has the items of a task that go to the dead-letter topic when they come again. It outlasts an abort.
type Poison map[itemID]*Failure

// Failure says why a step has ended.
type Failure struct {
	Err error
	// Clean means that the item has changed nothing. So it can be tried again without an abort.
	Clean bool
	// Diverted means that the item goes to the dead-letter topic when it comes again.
	Diverted bool
	// Down means that another system is unavailable. Delay is how long to wait for it, or zero.
	Down  bool
	Delay time.Duration

	cause     error // Err without the name of the item
	permanent bool
}

// Error names the item, never its content.
func (f *Failure) Error() string {
	if f.permanent && !f.Diverted {
		return f.Err.Error() + " (to go on after such a failure, set DeadLetter)"
	}
	return f.Err.Error()
}

// Unwrap returns Err.
func (f *Failure) Unwrap() error { return f.Err }

// Failed reports whether the current item has failed. Operators then do nothing more.
func (p *Part) Failed() bool { return p.failure != nil }

// Fail fails the current item, unless err is nil. The first error counts.
func (p *Part) Fail(err error) {
	if err == nil || p.failure != nil {
		return
	}
	class, _, _ := seam.Classify(err, 0)
	f := &Failure{Err: err, Clean: p.task.effects() == p.effectsBefore, Down: class.Down, Delay: class.Delay, cause: err}
	p.failure = f
	switch {
	case p.current.input != nil && p.current.input.headErr != nil && errors.As(err, new(*consumer.DecodeError)):
		// It names the record.
	case p.current.input != nil:
		r := p.current.input.head()
		f.Err = fmt.Errorf("the record at offset %d of %s: %w", r.Offset, r.TopicPartition(), err)
	case p.current.schedule != nil:
		f.Err = fmt.Errorf("%s, at its time %s: %w", p.current.schedule.Node.Label, timeText(p.current.time), err)
		f.cause = f.Err
	default:
		f.Clean = false
		return
	}
	f.permanent = class.Permanent
	if f.permanent && p.task.layout.Plan.DeadLetter != "" {
		f.Diverted, p.task.poison[p.current.id()] = true, f
	}
}

func timeText(ms int64) string { return time.UnixMilli(ms).UTC().Format("2006-01-02T15:04:05.000Z") }

// divert writes the dead letter of the current item, if that has failed before. A row is deleted.
func (p *Part) divert() bool {
	if len(p.task.poison) == 0 {
		return false
	}
	id := p.current.id()
	f := p.task.poison[id]
	if f == nil || p.task.diverted[id] {
		return false
	}
	p.task.diverted[id] = true
	// Each abort repeats all that is not committed. A commit now keeps many failures from taking quadratic time.
	p.task.Urgent = p.task.Urgent || !f.Clean
	p.task.Counts.Failed++
	p.task.Counts.LastFailure = f.Err
	if s := p.current.schedule; s != nil {
		key := p.current.key
		value, _ := s.Table.Get(key)
		// It names no topic, so that Redrive does not write it to a changelog.
		r := consumer.Record{Partition: p.task.Number, Offset: -1, Key: key[:len(key)-s.Table.store.Suffix], Value: value,
			Timestamp: time.UnixMilli(p.current.time)}
		if s.Letter != nil {
			s.Letter(&r)
		}
		p.deadLetter(r, f.cause)
		s.Table.Put(key, nil, p.current.time)
	} else {
		p.deadLetter(*p.current.input.head(), f.cause)
	}
	return true
}

func (p *Part) deadLetter(r consumer.Record, cause error) {
	plan := p.task.layout.Plan
	p.current.sent = true
	p.task.Counts.DeadLetters++
	p.task.written++
	if err := p.task.env.Write(seam.DeadLetter(r, plan.DeadLetter, plan.App, 1, cause)); err != nil {
		p.Fail(fmt.Errorf("writing its dead letter: %w", err))
		if p.failure.Diverted { // that would fail again
			delete(p.task.poison, p.current.id())
			p.failure.Diverted, p.failure.permanent = false, false
		}
	}
}

// errLate begins the message of a late record's dead letter.
var errLate = errors.New("the record came late")

// Late drops a record whose windows are closed. The input record that it stems from goes to the dead-letter topic.
func (p *Part) Late(n *Node, time, now int64) {
	err := fmt.Errorf("%w for %s: its time is %s, and that of the task %s", errLate, n.Label, timeText(time), timeText(now))
	p.task.Counts.Late++
	p.task.Counts.LastLate = err
	if it := p.current; it.input != nil && !it.sent && p.task.layout.Plan.DeadLetter != "" {
		p.deadLetter(*it.input.head(), err)
	}
}

// NoKey counts a record that state has skipped because its key is null.
func (p *Part) NoKey() { p.task.Counts.NoKey++ }

// Counts are the records of a transaction that had no result.
type Counts struct {
	Late, NoKey, Failed, DeadLetters int64
	LastLate, LastFailure            error
}
