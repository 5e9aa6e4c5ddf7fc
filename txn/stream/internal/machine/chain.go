package machine

import "slices"

// A window without Idle closes only when a later record reaches its task. On a quiet partition that may take for ever,
// and its results would be late for a window after it. So the time of a later operator stays below that at which the
// first open window before it is due. Across a repartition, the marks tell it that time.
//
// If the later operator has a row that waits only for that, it tells the earlier window the time that it needs. A window
// whose own time still moves goes on at its own pace: its partition may lag. A quiet one closes up to the needed time.

// earlier is where results of windows may still come from: windows of the same stage task, and upstream tasks.
type earlier struct {
	windows []*Schedule
	inputs  inputs
}

// findEarlier connects the clocks and shuffles that lead to a window with the windows before them.
func (st *StageTask) findEarlier() {
	p := st.task.layout.Plan
	endsStage := func(n *Node) bool { return p.reads[n.ID] != nil }
	windowsBefore := func(n *Node) (list []*Schedule) {
		for _, s := range st.schedules {
			waitsForRecords := sendsAtClose(s.Node) && !s.Silent && s.Idle == 0
			if waitsForRecords && p.reaches(s.Node, n, endsStage) {
				list = append(list, s)
			}
		}
		return list
	}

	for _, s := range st.schedules {
		if isWindow(s.Node) {
			s.Clock.windows = windowsBefore(s.Node)
		}
	}
	for _, s := range st.shuffles {
		if p.follows(s.feed.Writer, isWindow, nil) {
			s.windows = windowsBefore(s.feed.Writer)
		}
	}
}

// due returns the event time at which the first of those windows closes, or never.
func (e *earlier) due() int64 {
	due := int64(never)
	for _, s := range e.windows {
		due = min(due, s.due())
	}
	for _, in := range e.inputs {
		if in.marks != nil {
			due = min(due, in.marks.due)
		}
	}
	return due
}

// need notes that something waits for the windows that are due by an event time.
func (e *earlier) need(time int64) {
	for _, s := range e.windows {
		s.needed = max(s.needed, time)
	}
	for _, in := range e.inputs {
		if in.marks != nil {
			in.marks.needs = max(in.marks.needs, time)
		}
	}
}

// due returns the event time at which the first row is due, or never.
func (s *Schedule) due() int64 { return min(s.next()+s.Delay, never) }

// needed returns the event time up to which the readers of the topic need the windows before it to close.
func (s *Shuffle) needed() int64 {
	if s.reader == nil { // it reads no requests, so it assumes that the others are about live
		return s.stageTask.task.now - quietAfter
	}
	return s.reader.marks.needed
}

// isNeeded reports whether a later operator waits for the first row.
func (s *Schedule) isNeeded() bool { return s.needed > 0 && s.due() <= s.needed }

// quietAt returns when the inputs must be caught up for the window to count as quiet. After Delay, a partition that keeps
// pace with the clock would have closed all that is open, however far it lags.
func (s *Schedule) quietAt() int64 { return s.Clock.movedAt + min(s.Delay, quietAfter) }

// closeQuiet passes on what the operators need, and moves the time of the quiet windows that they wait for. It reports
// whether it has moved any.
func (st *StageTask) closeQuiet() (moved bool) {
	now := st.task.now
	for _, s := range st.shuffles {
		s.need(s.needed())
	}
	for _, s := range slices.Backward(st.schedules) {
		c := s.Clock
		c.movedAt = min(c.movedAt, now) // it is never in a new task, and the clock may have been set back
		if !s.isNeeded() {
			s.neededSince = 0
		} else if s.neededSince == 0 {
			s.neededSince = now
		}
		if s.neededSince != 0 && s.due() > c.Seen && c.inputs.caughtUp() >= s.quietAt() {
			c.Seen = min(s.needed, max(s.due(), c.Seen+s.Delay)) // no further, so that later windows stay open
			moved = true
		}

		if time := max(c.Seen, s.idleTime()); c.due() <= time && s.due() <= time {
			c.need(time)
		}
	}
	return moved
}

// wantEarlier notes when the inputs must be caught up, for the windows that something waits for.
func (st *StageTask) wantEarlier() {
	for _, s := range st.schedules {
		if s.isNeeded() {
			s.Clock.inputs.want(s.quietAt())
		}
	}
	for _, in := range st.inputs {
		if m := in.marks; m != nil && m.due <= m.needs { // only new marks show that those windows have closed
			in.wanted = min(in.wanted, m.caughtUp+1)
		}
	}
}
