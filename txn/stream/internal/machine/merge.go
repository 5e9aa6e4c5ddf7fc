package machine

import "slices"

// merge finds the next record among the lanes of some repartition topics. It takes them all at once. If each topic were
// sorted by itself, a head whose time is ahead would hide the older records of its topic from the other inputs.
type merge struct {
	task   int32
	sorted inputs // their lanes take part
	others inputs // their heads take part; those are decoded

	contenders []contender // buffer for overdue
}

// contender is a lane, or an input that counts as one.
type contender struct {
	in       *Input // nil if there is no contender
	lane     *lane  // nil for an input
	empty    bool   // it has no record, and so no turn
	turn     turn
	due      int64 // when a writer must have been caught up, so that it has no record to go before this one
	caughtUp int64 // its record has entered the application after this time
}

// noContender is after all records.
var noContender = contender{empty: true, turn: turn{time: never}, due: never}

func (in *Input) contender(now int64) contender {
	c := contender{in: in, empty: !in.hasHead(), caughtUp: in.caughtUp()}
	if !c.empty {
		c.turn, c.due = turn{time: in.headTurn(), floor: in.headTurn()}, in.headCameForMarks(now)+1
	}
	return c
}

func (l *lane) contender(in *Input, now int64) contender {
	c := contender{in: in, lane: l, empty: l.isEmpty(), caughtUp: l.mark().caughtUp}
	if !c.empty {
		c.turn, c.due = l.first().turn, l.first().due(now)
	}
	return c
}

// isBefore reports whether the record goes before one that an input has from a task, with the time of a turn.
func (c *contender) isBefore(time int64, in *Input, task int32) bool {
	switch {
	case c.empty:
		return false
	case c.turn.time != time:
		return c.turn.time < time
	case c.in != in:
		return c.in.rank < in.rank
	}
	return c.turn.task < task
}

func (c *contender) goesBefore(other *contender) bool {
	return other.empty || c.isBefore(other.turn.time, other.in, other.turn.task)
}

// next reads the queues until it knows the input that goes next, whose head is then that record. It returns nil while a
// lane may still get an earlier one. first has the earliest turn. If again is true, marks or heads have changed.
func (m *merge) next(now int64) (next *Input, first contender, again bool) {
	for read := true; read; {
		var oldest int64
		first, oldest = m.earliest(now)
		read = false
		blocked := first.empty
		for _, in := range m.sorted {
			waits, hasRead := in.readFor(&first)
			blocked = blocked || waits
			read = hasRead
			if read {
				flushed := in.lanes.flushed
				again = in.look(m.task) || again
				if in.lanes.direct || in.lanes.flushed != flushed {
					return nil, first, true
				}
				break
			}
		}
		if !blocked {
			for _, in := range m.sorted {
				again = in.raiseLimit(in.lanes.floor) || again
			}
			return m.choose(first, oldest, now), first, again
		}
	}
	return nil, first, again
}

// earliest returns the record with the first turn, and the earliest due time of all.
func (m *merge) earliest(now int64) (first contender, oldest int64) {
	first, oldest = noContender, never
	for _, in := range m.sorted {
		for i := range in.lanes.all {
			l := &in.lanes.all[i]
			if l.isEmpty() {
				continue
			}
			h := l.first()
			oldest = min(oldest, h.due(now))
			if !first.isBefore(h.turn.time, in, h.turn.task) {
				first = l.contender(in, now)
			}
		}
	}
	for _, in := range m.others {
		if c := in.contender(now); !c.empty {
			oldest = min(oldest, c.due)
			if c.goesBefore(&first) {
				first = c
			}
		}
	}
	return first, oldest
}

// choose makes first the head of its input, unless another record is overdue.
func (m *merge) choose(first contender, oldest, now int64) *Input {
	next := first
	if first.caughtUp >= oldest+patience {
		if c := m.overdue(oldest, now); !c.empty {
			next = c
		}
	}
	if next.lane != nil {
		next.in.lanes.ready, next.in.lanes.readyTurn = next.lane, first.turn.time
	}
	return next.in
}

// overdue returns a record that goes before its turn, or noContender. Under steady traffic there is always a record with
// an earlier turn than one whose time is ahead. It does not wait for those that entered the application after it was
// sent, just as it would not if they were yet to come.
func (m *merge) overdue(oldest, now int64) contender {
	all := m.contenders[:0]
	for _, in := range m.sorted {
		for i := range in.lanes.all {
			all = append(all, in.lanes.all[i].contender(in, now))
		}
	}
	for _, in := range m.others {
		if in.hasHead() || !in.feed.loop {
			all = append(all, in.contender(now))
		}
	}
	m.contenders = all
	next := noContender
	for _, c := range all { // the oldest record, or one that must go before it
		cameLater := c.caughtUp >= oldest && c.due > oldest
		if !c.empty && !cameLater && c.goesBefore(&next) {
			next = c
		}
	}
	mayPrecede := func(c contender) bool { return (c.empty || c.goesBefore(&next)) && c.caughtUp < next.due }
	if slices.ContainsFunc(all, mayPrecede) {
		return noContender
	}
	return next
}
