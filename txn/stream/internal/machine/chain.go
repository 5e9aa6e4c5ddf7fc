package machine

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// A window without Idle closes only when a later record reaches its task. On a quiet partition that may take for ever,
// and its results would be late for a window after it. So the time of a later operator stays below that at which the
// first open window before it is due. Across a repartition, the marks tell it that time.
//
// Nothing goes the other way. To close the earlier window would make records late that it keeps without the later one.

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
		s.isInChain = len(p.windowsBefore(s.feed.Writer)) > 0 && p.follows(s.feed.Writer, isWindow, nil)
		if s.isInChain {
			s.windows = windowsBefore(s.feed.Writer)
			s.markedDue = -1 // the readers may have that of an earlier task
		}
	}
}

// windowsBefore returns the windows, in any stage, whose results at their close can cause a record for a node.
func (p *Plan) windowsBefore(n *Node) (list []*Node) {
	for _, first := range p.nodes[:n.ID] {
		if sendsAtClose(first) && p.reaches(first, n, func(*Node) bool { return false }) {
			list = append(list, first)
		}
	}
	return list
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

// due returns the event time at which the first row is due, or never.
func (s *Schedule) due() int64 { return min(s.next()+s.Delay, never) }

// lacksMarks reports whether the shuffle cannot yet tell what is due in the stages before its own.
func (s *Shuffle) lacksMarks() bool {
	isUnheard := func(in *Input) bool { return in.marks != nil && in.marks.limit < 0 && in.marks.caughtUp <= 0 }
	return s.isInChain && slices.ContainsFunc(s.inputs, isUnheard)
}

// dueToMark returns the Due of the next mark.
func (s *Shuffle) dueToMark() int64 {
	if s.lacksMarks() {
		return 1 // any window may be open
	}
	if due := s.due(); s.isInChain && due != never {
		return due
	}
	return 0
}

// isHeld reports whether the first row has a result that waits only for an earlier window.
func (s *Schedule) isHeld() bool {
	c := s.Clock
	reached := max(min(c.Seen, c.inputs.limit()), s.idleTime())
	return sendsAtClose(s.Node) && c.due() <= s.due() && s.due() <= reached
}

// heldProblem returns the problem of a window that has long been held. Its results may have stopped for good, so that
// is a wait for the alerts, and no mere warning.
func (s *Schedule) heldProblem(now int64) (_ Problem, found bool) {
	if s.Silent || !s.isHeld() {
		s.heldSince = 0
		return Problem{}, false
	}
	s.heldSince = cmp.Or(s.heldSince, now)
	if now-s.heldSince < quietAfter {
		return Problem{}, false
	}
	var labels []string
	for _, n := range s.Clock.stageTask.task.layout.Plan.windowsBefore(s.Node) {
		if n.Window.Idle == 0 {
			labels = append(labels, n.Label)
		}
	}
	text := fmt.Sprintf("%s sends no results until a window before it closes, in a partition that is quiet or lags. That "+
		"partition needs a record from %s or later. To close such windows by the clock, set Windows.Idle of %s. Records "+
		"that lag by more are then late", s.Node.Label, timeText(s.Clock.due()), strings.Join(labels, " and "))
	return Problem{Kind: s.Node.Label, Since: s.heldSince, Text: text}, true
}
