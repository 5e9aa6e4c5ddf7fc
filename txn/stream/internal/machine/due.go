package machine

import "slices"

// Timers and records take turns by their times. In a live run the wall clock sees to that. In a backlog the turn of the
// next record stands in for it: a live run would have fired all timers up to that time first.

// upcoming is the record that goes next, while the rows before it fire.
type upcoming struct {
	in   *Input // nil if there is none
	turn int64
}

// takesTurns reports whether the rows are due by the stage's time, and their firing shows in results.
func (s *Schedule) takesTurns() bool { return s.Idle > 0 || (s.Timers && !s.Silent) }

// findPacers finds the inputs that must be caught up before a timer fires by the wall clock. A mark that says "caught
// up" also speaks for the timers before it, so it waits for the same inputs.
func (st *StageTask) findPacers() {
	for _, s := range st.schedules {
		s.pacers = slices.Clone(s.Clock.inputs)
		for _, in := range st.inputs {
			if st.ordered && s.takesTurns() && !in.feed.loop {
				s.pacers = appendNew(s.pacers, in)
			}
		}
	}
	for _, shuffle := range st.shuffles {
		shuffle.pacers = slices.Clone(shuffle.inputs)
		feeds := func(in *Input) bool { return slices.Contains(shuffle.inputs, in) }
		for _, s := range st.schedules {
			if s.takesTurns() && st.ordered && slices.ContainsFunc(s.Clock.inputs, feeds) {
				shuffle.pacers = appendNew(shuffle.pacers, s.pacers...)
			}
		}
	}
}

// stageTime returns the time up to which no record is left to go before a timer.
func (s *Schedule) stageTime() int64 {
	st, at := s.Clock.stageTask, s.pacers.caughtUp()
	next := st.upcoming
	if next.in == nil || !s.takesTurns() {
		return at
	}
	if st.ordered || (len(s.pacers) == 1 && s.pacers[0] == next.in) {
		return max(at, min(next.turn, s.pacers.limit()))
	}
	return at
}

// dueRow is the first row of a schedule.
type dueRow struct {
	schedule *Schedule // nil if it is not due
	indexKey string
	time     int64
	turn     int64 // -1 if an item has just made it due, so that it belongs to the turn of that item
}

func (s *Schedule) firstDue() dueRow {
	reached := s.DueUpTo()
	upTo := reached
	delay, byClock := s.wallDelay()
	if byClock {
		upTo = max(upTo, s.stageTime()-delay)
	}
	key, time, ok := s.Table.index.first(s.Section, upTo)
	switch {
	case !ok:
		return dueRow{}
	case time <= reached && !s.Timers:
		return dueRow{s, key, time, -1}
	}
	return dueRow{s, key, time, time + delay}
}

// fireDue fires the rows of all schedules by their turns, and at equal turns upstream ones first. It returns false if it
// has stopped early, for a commit or a failure.
func (st *StageTask) fireDue() bool {
	for !st.Failed() {
		var first dueRow
		hold := int64(never)
		st.hold = never
		for _, s := range st.schedules {
			s.Clock.refresh()
			row := s.firstDue()
			if row.schedule == nil {
				continue
			}
			if first.schedule == nil || row.turn < first.turn {
				first, hold = row, st.hold
			}
			st.hold = min(st.hold, row.time) // later operators must not pass its results
		}
		if first.schedule == nil {
			st.upcoming = upcoming{}
			return !st.Failed()
		}
		if st.Failed() || st.task.yield() {
			return false
		}
		st.hold = hold
		first.schedule.fireFirst(first.indexKey, first.time)
	}
	return false
}

// yieldsToRows reports whether rows must fire before the head of an input. The next fireDue then fires them.
func (st *StageTask) yieldsToRows(in *Input, now int64) bool {
	if len(st.schedules) == 0 || st.load.inputs != nil { // a table that loads first runs ahead of the others
		return false
	}
	turn := min(in.headTurn(), now) // a fast clock must not fire the timers of other records
	if in.tombstones.old {
		turn = min(turn, in.tombstones.time)
	}
	if len(in.headTimes) > 1 {
		turn = min(turn, slices.Min(in.headTimes))
	}
	st.upcoming = upcoming{in, turn}
	for _, s := range st.schedules {
		if s.takesTurns() && s.firstDue().schedule != nil {
			return true
		}
	}
	st.upcoming = upcoming{}
	return false
}

// firedAt returns the time at which a live run fires the current row, or -1 if its results have that time anyway.
func (s *Schedule) firedAt() int64 {
	switch c := s.Clock; {
	case s.Timers || s.Silent:
		return -1
	case c.Now > c.Seen: // no record has moved the clock that far
		return c.Now + s.Idle
	default:
		return c.Now
	}
}
