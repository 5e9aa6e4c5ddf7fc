package machine

import "fmt"

// Time never goes back. So one record from a fast clock would make all later records late, for as long as it is ahead.

// NoMaxAhead is the MaxAhead of a program that sets none. No valid time is that far ahead.
const NoMaxAhead = MaxTime

// isFuture reports whether a time is too far ahead of the clock to move an operator's time.
func (st *StageTask) isFuture(time int64) bool {
	return time-st.task.now > st.task.layout.Plan.MaxAhead
}

// believed returns how far a record moves time. One from the future counts as the time at which its inputs were caught
// up. That passes no record of a backlog, and windows still close if all records are ahead.
func (st *StageTask) believed(time int64, from inputs) int64 {
	if st.isFuture(time) {
		return min(from.caughtUp(), st.task.now)
	}
	return time
}

// MaxAhead returns the option of that name.
func (st *StageTask) MaxAhead() int64 { return st.task.layout.Plan.MaxAhead }

// How far ahead of the clock a record may be without a warning: if there are windows or timers, and if the stage only
// takes its inputs in order.
const warnAhead, warnAheadInOrder = 60_000, 3_600_000

// noteAhead prepares a warning if the first record of an input, which was processed, is ahead of the clock.
func (st *StageTask) noteAhead(in *Input) {
	for _, time := range in.headTimes {
		effect := st.effectOfAhead(time)
		if effect != "" && st.task.Counts.Ahead == nil {
			st.task.Counts.Ahead = fmt.Errorf("the record at offset %d of %s has the time %s. %s", in.head().Offset,
				in.TopicPartition, timeText(time), effect)
		}
	}
}

// effectOfAhead says what harm a record's time may do. It is empty if there is none.
func (st *StageTask) effectOfAhead(time int64) string {
	ahead, timed := time-st.task.now, len(st.schedules) > 0
	switch {
	case st.isFuture(time) && (timed || st.ordered):
		return "That is beyond MaxAhead, so it does not move the time of windows and timers past the clock, and goes " +
			"before the records of other inputs, so a Join may miss its row. If all records are that far ahead, " +
			"raise MaxAhead"
	case timed && ahead > warnAhead:
		return "It moves the time of windows and timers, so later records may be late. If it is from a stray clock, " +
			"set MaxAhead to a few seconds"
	case st.ordered && ahead > warnAheadInOrder:
		return "The records after it wait for those of other inputs, so they may be joined out of order. If it is " +
			"from a stray clock, set MaxAhead to a few seconds"
	}
	return ""
}
