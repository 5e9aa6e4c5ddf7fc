package machine

import (
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/txn/stream/internal/order"
)

// Clock is the event time of an operator in one task.
type Clock struct {
	// Seen is the highest time of its records. Now is the operator's time: it follows Seen as far as upstream tasks
	// allow. Both are -1 at first.
	Seen, Now int64

	stageTask *StageTask
	earlier   // its inputs, and the windows before it
}

// Observe moves the clock for a record. It returns the time that the record counts as.
func (c *Clock) Observe(time int64) int64 {
	countsAs, reach := c.stageTask.judge(time, c.inputs)
	if c.stageTask.current.movesTime() {
		c.Seen = max(c.Seen, reach)
	}
	c.refresh()
	return countsAs
}

// refresh moves Now toward Seen, as far as the marks of upstream tasks, the rows of earlier operators and the queued
// records allow.
func (c *Clock) refresh() {
	if c.Now < c.Seen {
		c.stageTask.highest = max(c.stageTask.highest, c.Seen)
		c.Now = max(c.Now, min(c.Seen, c.inputs.limit(), c.due()-1, c.stageTask.hold, c.stageTask.queuedTime(c.Seen)))
	}
}

// Schedule fires the rows of one section of a table's index, in order. A row is due when the clock has reached its time
// plus Delay.
type Schedule struct {
	Node    *Node
	Table   *Table
	Section int
	Clock   *Clock
	Delay   int64
	// Closed, if not nil, is the time up to which rows have been due. It never goes back, although Delay may have
	// grown.
	Closed *int64
	// Timers are also due by the wall clock, when the inputs are caught up.
	Timers bool
	// Idle, if positive, moves the clock to that much before the time at which the inputs are caught up.
	Idle int64
	// Silent means that firing only deletes rows, and sends no result.
	Silent bool
	// Fire handles a row that is due. It deletes the row or moves it on, unless it fails. key is valid during the call.
	Fire func(key []byte, time int64)
	// Skip deletes or moves on a row whose Fire has failed, after its dead letter. If it is nil, the row is deleted.
	Skip func(key []byte, time int64)
	// Letter completes the dead letter of a row whose Fire has failed. r has the record's key and the row's value. It may be nil.
	Letter func(r *consumer.Record)

	expiry *Expiry // nil unless it deletes old rows

	key     []byte       // buffer for the key of the row that fires
	items   int          // of Task.Items
	reached int64        // StageTask.outermost when FireBefore was last called; zero if it never is
	fired   order.Latest // the timers that have fired, to count the records that come after them

	dueAtStart int64 // DueUpTo when the task was built
	heldSince  int64 // since when it waits for an earlier window; zero if it does not
}

// wallDelay returns how long after its time a row is due by the wall clock.
func (s *Schedule) wallDelay() (delay int64, ok bool) {
	if !s.Timers {
		return s.Delay + s.Idle, s.Idle > 0
	}
	delay = s.Delay + s.Clock.stageTask.grace(s.wallInputs()) // a record from before the timer may still come
	if s.expiry != nil {
		delay += s.expiry.knownLag()
	}
	return delay, true
}

// wallInputs returns the inputs that must be caught up before the wall clock makes a row due. A table waits for all of
// its stage, because the backlog of a join still needs its rows. A later stage sorts the deletes among its records.
func (s *Schedule) wallInputs() inputs {
	if s.expiry != nil {
		return s.Clock.stageTask.inputs
	}
	return s.Clock.inputs
}

// idleTime returns the event time that Idle gives, or -1.
func (s *Schedule) idleTime() int64 {
	if s.Idle == 0 {
		return -1
	}
	return s.Clock.inputs.caughtUp() - s.Idle
}

// DueUpTo returns the time of the last row that is due by event time.
func (s *Schedule) DueUpTo() int64 {
	if s.Closed == nil {
		return s.Clock.Now - s.Delay
	}
	*s.Closed = max(*s.Closed, s.Clock.Now-s.Delay)
	return *s.Closed
}

// fireDue fires the rows that are due. It returns false if it has stopped early, for stop or a failure.
func (s *Schedule) fireDue(stop func() bool) bool {
	c, st := s.Clock, s.Clock.stageTask
	for c.refresh(); ; {
		upTo := s.DueUpTo()
		// On a quiet input no record moves the time. The clock itself would not do: a backlog may cancel the row.
		idleTime := s.idleTime()
		if delay, ok := s.wallDelay(); s.Timers {
			upTo = max(upTo, s.wallInputs().caughtUp()-delay)
		} else if ok {
			idleTime = min(idleTime, c.due()-1)
			upTo = max(upTo, idleTime-s.Delay)
		}
		first, time, ok := s.Table.index.first(s.Section, upTo)
		if !ok { // no row is due
			return true
		}

		// The row fires after the commit. If later operators went past its time meanwhile, its result would be late.
		if st.Failed() || stop() {
			st.hold = min(st.hold, time)
			return false
		}
		// Only Idle has made it due. Event time must follow, or a record that comes now would open its window again.
		if s.Idle > 0 && time > c.Now-s.Delay {
			c.Now = max(c.Now, idleTime)
			s.DueUpTo()
		}

		if s.key == nil {
			s.key = []byte{} // an empty key is not null
		}
		s.key = appendRowKey(s.key[:0], s.Table.store, first)
		s.FireRow(s.key, time)
	}
}

// FireRow fires one row now: as an item of its own, or within the record that has made it due.
func (s *Schedule) FireRow(key []byte, time int64) {
	st := s.Clock.stageTask
	outer, hold := st.current, st.hold
	// The rows after this one have results from its time on. Later operators must not be past them by then.
	st.current, st.hold = item{schedule: s, key: key, time: time}, min(hold, time)
	if outer.input == nil && outer.schedule == nil {
		st.effectsBefore = st.task.effects()
		st.begin()
	} else {
		st.beginNested()
	}
	if !st.divert() {
		s.Fire(key, time)
	}
	if s.reached > 0 && !st.Failed() {
		s.firedAfter(key, time+s.Delay, true)
	}
	st.current, st.hold = outer, hold
}

// next returns the time of the first row, or never.
func (s *Schedule) next() int64 {
	_, time, _ := s.Table.index.first(s.Section, never)
	return time
}
