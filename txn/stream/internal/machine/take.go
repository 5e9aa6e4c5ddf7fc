package machine

// take processes the marks that are next, or one record. It reports whether there was any.
func (st *StageTask) take(now int64) bool {
	var oldest *Input
	st.blockedOn = nil
	st.load.update(now)
	m := &st.together
	m.sorted, m.others = m.sorted[:0], m.others[:0]
	for _, in := range st.inputs {
		if in.lanes != nil && st.prepare(in, now) {
			return true
		}
		if in.hasHead() && in.feed.Writer != nil && IsMark(in.head()) {
			st.process(in, st.refuseMark)
			return true
		}
		switch {
		case st.load.holds(in):
			continue
		case in.isMerged():
			m.sorted = append(m.sorted, in)
			continue
		}
		m.others = append(m.others, in)
		if !in.hasHead() {
			continue
		}
		if !in.decoded {
			st.decode(in)
		}
		if oldest == nil || in.goesBefore(oldest) {
			oldest = in
		}
	}
	if st.ordered && (oldest == nil || oldest.headErr == nil) {
		var again bool
		oldest, again = st.inOrder(oldest, now)
		if again {
			return true
		}
	}
	if oldest != nil {
		st.process(oldest, st.takeRecord)
	}
	return oldest != nil
}

// prepare reads the marks of a repartition topic, and finds its head unless that depends on the other inputs. It reports
// whether take must begin again.
func (st *StageTask) prepare(in *Input, now int64) (again bool) {
	ls := in.lanes
	if ls.merged && ls.ready != nil { // an older record may have come since it was chosen
		ls.ready, in.decoded = nil, false
	}
	ls.unsorted, ls.awaited = !st.task.sorts(in.feed), never
	again = in.look(st.task.Number)
	ls.merged = st.ordered && !ls.flushed && !in.feed.loop && !st.load.holds(in) && !in.hasHead()
	return again || (!ls.merged && in.sort(&st.alone, now))
}

// goesBefore reports whether the next record of in is processed before that of other. At the same time, a table's is.
func (in *Input) goesBefore(other *Input) bool {
	mine, theirs := in.headTurn(), other.headTurn()
	return mine < theirs || (mine == theirs && in.rank < other.rank)
}

// inOrder returns the input to take a record from, given the oldest head of those that are not merged. It returns nil
// while some input may still get an older record. again means that take must begin again.
func (st *StageTask) inOrder(oldest *Input, now int64) (next *Input, again bool) {
	next = oldest
	if m := &st.together; len(m.sorted) > 0 {
		var first contender
		next, first, again = m.next(now)
		if next == nil && !first.empty && first.lane == nil {
			st.blockedOn, st.blockedTill = m.sorted[0], first.due
		}
	}
	if next == nil || again {
		return nil, again
	}
	if !next.decoded {
		st.decode(next)
	}
	return st.afterOthers(next, now), false
}

// afterOthers returns oldest, a table that goes before it, or nil if an input that is not merged may get an older record.
func (st *StageTask) afterOthers(oldest *Input, now int64) *Input {
	for _, in := range st.together.others {
		came := oldest.headCame(now)
		if in.marks != nil {
			came = oldest.headCameForMarks(now)
		}
		if in.hasUnread() { // they have come after oldest, but may be older
			came = max(came, in.caughtUp())
		}
		switch {
		case in == oldest || in.feed.loop:
		case in.heldHead() != nil && !in.lanes.flushed: // it was sorted alone, and goes after oldest
		case in.caughtUp() > came:
		case in.marks != nil && in.marks.limit > oldest.headTurn():
		case !in.hasHead():
			st.blockedOn, st.blockedTill = in, came+1
			return nil
		case in.marks != nil && in.feed.table && !oldest.feed.table:
			return in // older rows of a slower task may follow this one, and a lookup must not miss them
		}
	}
	return oldest
}
