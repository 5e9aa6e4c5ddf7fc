package machine

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"slices"
	"strings"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/order"
)

// A fetched record takes one of three ways:
//
//	sorted   it waits in the queue of its writer, beside others
//	alone    it cannot be sorted, but must wait for the other inputs. It is the only record in the queues
//	bypass   it waits for nothing, or cannot be decoded. It is processed from fetched
//
// Before one of the last two, the queues are Draining.

// record is a fetched record without its turn.
type record struct {
	consumer.Record
	undated bool // it is a tombstone without an event time, and moves no time
	// These are from its turn, and zero without one.
	writer int32
	origin uint64
}

// front is the first record of Input.fetched.
type front struct {
	record
	entry   order.Entry // its place among the others
	hasTurn bool
}

const (
	// defaultBudget is the default of Options.HeldBudget. A task looks half as far ahead for an earlier record. With
	// the records that it keeps for a rollback, a sorted partition holds up to three times the budget.
	defaultBudget = 8 << 20
	// entryOverhead is about the size of a record and its entry.
	entryOverhead = 300
	// jumpFrom is how many offsets beyond fetched an input rather reads than skips.
	jumpFrom = 1000
	// leastGrace is the wait after a repartition without Grace. It covers the usual delays of producers and commits.
	leastGrace = 200
)

var keySeed = maphash.MakeSeed()

// openQueues gives the input empty queues at an offset.
func (in *Input) openQueues(offset int64, metadata string) error {
	plan := in.task.layout.Plan
	var ok bool
	in.queues, ok = order.NewPartition(int(in.writers()), cmp.Or(plan.HeldBudget, defaultBudget), offset, metadata)
	in.queues.HasRows = in.feed.table && in.feed.Writer != nil
	if in.feed.holdsClocks && plan.Grace > 0 {
		in.queues.Times = new(order.Times)
	}
	if !ok {
		return fmt.Errorf("the metadata %q does not say what was processed of %d writers: "+
			"reset the application with %s", metadata, in.writers(), plan.ResetCommand())
	}
	return nil
}

// read moves one record from fetched to the queues, and reports whether it has. For one that bypasses them it sets
// in.next. merged means that other inputs take turns with this one.
func (st *StageTask) read(in *Input, merged bool) bool {
	// A record that cannot be sorted is at the front or in the queues. Another one might overtake it, or be overtaken.
	if in.queues.IsDraining() {
		return false
	}
	in.queues.Draining = false
	if !in.findFront() { // fetched had only marks and processed records, or nothing
		return false
	}

	f := &in.front
	sorted := merged || st.task.layout.sortsAlone(in.feed)
	// A program that does not sort writes no turn, and maybe no marks. Waiting for those would last for ever.
	if in.feed.Writer != nil {
		sorted = f.hasTurn && st.task.layout.sorts(in.feed)
	}
	bypasses := !sorted && !merged
	// With EventTime, the place of a record is in its value. One that cannot be decoded has none, and fails at once.
	if !bypasses && in.feed.dated {
		st.decode(in, &f.Record)
		f.entry.Time = in.headTime
		bypasses = in.headErr != nil
	}

	// Only the offset can say that such a record is processed, so all records before it must be processed first.
	in.queues.Draining = bypasses || !sorted
	if in.queues.Draining && !in.queues.IsEmpty() {
		return false
	}
	if bypasses { // it stays in fetched until it is processed, which saves a copy
		in.next = &f.entry
		return false
	}
	st.enqueue(in)
	in.dequeue()
	return true
}

// findFront removes the marks from the start of fetched, and the records that are not to be read now. It reports
// whether a record is left, which is then in.front.
func (in *Input) findFront() bool {
	for ; len(in.fetched) > 0; in.dequeue() {
		r := in.firstFetched()
		if r.Offset < in.read.Offset && !in.startOver(r.Offset) {
			return false
		}
		if in.isSkipped(r.Offset) {
			continue
		}
		if in.feed.Writer != nil && IsMark(r) && in.readMark(r) {
			continue
		}

		f, at := &in.front, r.Timestamp.UnixMilli()
		*f = front{record: record{Record: *r, undated: in.isUndated(r)}}
		f.entry = order.Entry{Place: order.Place{Time: at, Timestamp: at, IsRow: in.feed.joinRows},
			Record: &f.record, Offset: r.Offset, Entered: in.fetched[0].readable, Floor: never}
		// A record without a turn is of no known writer, so the input never passes over it.
		if (in.feed.Writer != nil && !f.readTurn(in.writers())) || in.queues.Lacks(f.writer, r.Offset) {
			return true
		}
	}
	return false
}

// startOver forgets what was processed, because the log was truncated and the consumer has gone back to an offset. It
// returns false while records of the old log wait.
func (in *Input) startOver(offset int64) bool {
	in.queues.Draining = in.queues.Waits()
	if in.queues.Draining {
		return false
	}
	in.read.Offset = offset
	in.kept.wholeQueues = false
	return in.openQueues(offset, "") == nil
}

// enqueue adds a copy of in.front to the queues.
func (st *StageTask) enqueue(in *Input) {
	r, e := in.front.record, in.front.entry
	e.Record = &r
	e.Size = entryOverhead + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		e.Size += len(h.Key) + len(h.Value)
	}

	// Entries with the same Key keep their order.
	e.Key = r.origin ^ maphash.Bytes(keySeed, r.Key)
	if in.hasNoPredecessor(&r.Record) {
		e.Key = uint64(r.Offset)
	}
	if plan := st.task.layout.Plan; plan.ArrivalOrder || (in.feed.keepsOrder && plan.Grace == 0) {
		e.Key = 0
	}

	// A record whose time cannot be right goes as soon as it may, so that it holds up no later one of its key.
	if st.isFuture(in, e.Time) || in.drops(&r.Record) {
		e.Time = -1
	}
	in.lead.see(in.front.entry.Time, e.Entered)

	if in.feed.Writer != nil {
		detach(&r.Record)
	}
	e.Wait = st.grace(inputs{in})
	if e.Wait > 0 { // a record from a clock that is a little ahead waits for its time, as it would in a backlog
		e.Lead = min(max(e.Time-e.Entered, 0), max(e.Wait, order.OverdueAfter))
	}
	in.queues.Add(in.front.writer, &e)
}

// grace returns how late a record may reach some inputs.
func (st *StageTask) grace(from inputs) int64 {
	if from.limit() == never { // none has marks, so none is sorted after a repartition
		return st.task.layout.Plan.Grace
	}
	return max(st.task.layout.Plan.Grace, leastGrace)
}

// detach copies the bytes of a record. One that waits among those of quicker tasks would keep its whole fetch in
// memory.
func detach(r *consumer.Record) {
	r.Key = slices.Clone(r.Key)
	r.Value = slices.Clone(r.Value)
	r.Headers = slices.Clone(r.Headers)
	for i, h := range r.Headers {
		r.Headers[i].Key = strings.Clone(h.Key)
		r.Headers[i].Value = slices.Clone(h.Value)
	}
}

// position returns the offset of the next record that the queues can get.
func (in *Input) position() int64 {
	if len(in.fetched) > 0 {
		return in.firstFetched().Offset
	}
	return in.read.Offset
}

// seekForWriter seeks to the next record that a writer's queue needs, unless that is next. It reports whether it did.
func (in *Input) seekForWriter() bool {
	to, ok := in.queues.Move(max(in.received, in.read.Offset) + jumpFrom)
	if !ok {
		return false
	}
	in.kept.drop()
	in.fetched = nil
	in.records, in.bytes = 0, 0
	in.read = consumer.Position{Offset: to, Epoch: -1}
	in.received = to
	in.seeks = true
	return true
}

// String names the record, never its content.
func (r *record) String() string {
	return fmt.Sprintf("the record at offset %d of %s", r.Offset, r.TopicPartition())
}
