package machine

import "github.com/ottla-kafka/ottla/consumer"

// The reader of a repartition topic merges the lanes of the writers by their turns. The first record goes when each
// writer with an empty lane has marked a later turn, or has been caught up since the record was sent. Both depend only
// on the writers, so a reader that waits holds up nothing that it waits for.
//
// A record without a turn has no place in that order. All records before it go first, without waiting.

// jumpFrom is how many offsets beyond its queue an input rather reads than skips.
const jumpFrom = 1000

// look takes the marks from the front of the queue, and notes whether the record after them ends the waiting. It reports
// whether the input's marks may have moved.
func (in *Input) look(task int32) (moved bool) {
	ls := in.lanes
	moved = in.skim(task)
	in.advance()
	if in.hasHead() {
		return moved
	}
	hasTurn := false
	if len(in.queue) > 0 {
		ls.front, hasTurn = turnOf(in.fetched(), len(ls.all))
	}
	ls.flushed = ls.unsorted || (len(in.queue) > 0 && !hasTurn)
	if ls.flushed && ls.isEmpty() {
		ls.direct = len(in.queue) > 0
		if hasTurn {
			in.fetched().Headers = withoutTurn(in.fetched().Headers)
		}
	}
	return moved
}

// sort finds the head of an input whose lanes are merged with no others. Call look first. It reports whether marks or the
// head have changed.
func (in *Input) sort(m *merge, now int64) (again bool) {
	if in.hasHead() || (in.lanes.flushed && in.lanes.isEmpty()) {
		return false
	}
	m.sorted = append(m.sorted[:0], in)
	_, _, again = m.next(now)
	return again
}

// readFor moves one record from the queue to its lane, if some lane may get a record to go before first.
func (in *Input) readFor(first *contender) (waits, hasRead bool) {
	ls := in.lanes
	var blocker *lane
	blocker, ls.floor = in.blocker(first)
	ls.awaited = never
	switch {
	case blocker == nil && in.frontPrecedes(first): // it was sent later, but has come in time
	case blocker == nil:
		return false, false
	case in.moveFor(blocker, ls.flushed):
		in.advance()
		return true, false
	case len(in.queue) == 0:
		ls.awaited = first.due
		return true, false
	}
	ls.offer(in.fetched(), ls.front, in.queue[0].came)
	in.kept.drop()
	in.dequeue()
	return true, true
}

// frontPrecedes reports whether the first record of the queue goes before the head of a topic that is no repartition topic.
func (in *Input) frontPrecedes(first *contender) bool {
	ls := in.lanes
	hasFront := len(in.queue) > 0 && !ls.flushed
	isPlain := !first.empty && first.in.lanes == nil
	return hasFront && isPlain && !first.isBefore(ls.front.time, in, ls.front.task)
}

// due returns the time at which a writer must have been caught up, so that it has no record to go before this one.
func (h *held) due(now int64) int64 {
	h.came = min(h.came, now) // the clock may have been set back
	return min(h.turn.sent, h.came) + linger
}

// skim takes the marks from the front of the queue, and the records that were read before. It reports whether there
// was a mark.
func (in *Input) skim(task int32) (marked bool) {
	ls := in.lanes
	for ; len(in.queue) > 0 && !ls.direct; in.dequeue() {
		r := in.fetched()
		if !IsMark(r) {
			if t, ok := turnOf(r, len(ls.all)); !ok || ls.all[t.task].lacks(r.Offset) {
				break
			}
			continue
		}
		if in.marks == nil { // another version of the application needed it
			continue
		}
		m, err := decodeMark(r.Value, int32(len(ls.all)))
		if err != nil { // it fails as a record
			break
		}
		if r.Offset >= ls.frontier {
			in.marks.hear(m, task)
		}
		if l := &ls.all[m.task]; l.lacks(r.Offset) {
			l.newestMark().raise(m)
			in.marks.add(l.mark())
		}
		marked = true
	}
	return marked
}

// blocker returns an empty lane that may get a record to go before first. Of several, it is the one that goes on
// from the lowest offset. If there is none, all records below the event time floor are processed.
func (in *Input) blocker(first *contender) (blocker *lane, floor int64) {
	ls, next := in.lanes, first.turn
	position := in.position()
	if ls.flushed && !first.empty {
		return nil, -1
	}
	floor = next.time
	for i := range ls.all {
		l := &ls.all[i]
		if !l.isEmpty() {
			floor = min(floor, l.first().turn.floor)
			continue
		}
		m := l.mark()
		// A lane that is never read could not show that its record is overdue.
		neglected := m.caughtUp+patience <= first.caughtUp && (l.behind || len(in.queue) > 0)
		later := first.isBefore(m.turn, in, m.task) && !neglected
		switch {
		case m.caughtUp >= first.due:
		case later && m.time >= next.floor: // otherwise clocks would lag behind the record, by chance
			floor = min(floor, m.time)
		case blocker == nil || l.needs(position) < blocker.needs(position):
			blocker = l
		}
	}
	return blocker, floor
}

// raiseLimit notes that all records below an event time are processed. It reports whether that is news.
func (in *Input) raiseLimit(to int64) bool {
	if in.marks == nil || to <= in.marks.limit {
		return false
	}
	in.marks.limit = to
	return true
}

// moveFor moves the input to where a lane goes on, and reports whether it has. The lane for which it has last moved is
// filled first. Otherwise two lanes could take turns at a fetch for each record.
func (in *Input) moveFor(l *lane, atOnce bool) bool {
	ls, from := in.lanes, in.position()
	to := l.needs(from)
	filled := ls.filling == nil || ls.filling.behind || from >= ls.frontier
	near := to >= from && to <= in.received+jumpFrom
	if near || (!filled && !atOnce) {
		return false
	}
	ls.frontier = max(ls.frontier, from)
	ls.move(from, to, l)
	in.kept.drop()
	in.queue = nil
	in.records, in.bytes = 0, 0
	in.read, in.received = consumer.Position{Offset: to, Epoch: -1}, to
	in.seeks = true
	return true
}

// position returns the offset of the next record that a lane can get.
func (in *Input) position() int64 {
	if len(in.queue) > 0 {
		return in.fetched().Offset
	}
	return max(in.read.Offset, in.received)
}

// Seek returns where the consumer must go on, if the input has moved. Call it before Add and Received.
func (in *Input) Seek() (to consumer.Position, moved bool) {
	moved, in.seeks = in.seeks, false
	return in.read, moved
}
