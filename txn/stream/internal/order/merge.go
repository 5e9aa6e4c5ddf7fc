package order

import "cmp"

// Merge takes the records of some partitions in the order of their places.
type Merge struct {
	Partitions []*Partition // of equal places, the record of the first goes first; then that of the lowest writer
	// Prompt means that a record waits for no earlier one that comes after its own wait; see OverdueAfter.
	Prompt  bool
	movedAt int64 // how far the writers were caught up when the oldest record last went in its turn
	// overtookAt is what movedAt was when a record last overtook an earlier one. All records that were there by then
	// have had their wait. If each got a new one, they would go more slowly than they come.
	overtookAt int64
}

// OverdueAfter is how far the times of records can differ and still be sorted, if the earlier ones come steadily. It is
// well above the delay of a healthy producer. It also ends a series of records that wait for each other.
const OverdueAfter = 2000

// Next returns the record to take, or nil. Some Partition then Blocks, and says what is Awaited. inTurn means that no
// earlier record waits.
func (m *Merge) Next(now int64) (next *Entry, inTurn bool) {
	oldest := m.survey(now)
	first := m.first(anyEntry)
	next = m.admit(first, now)
	if first == nil { // admit has noted that all queues are awaited
		return next, true
	}

	switch {
	case next == nil:
		next = m.overdue(oldest, now)
		if next != nil {
			m.overtookAt = m.movedAt
		}
		return next, false
	case first.due() <= oldest.due() && first.after >= m.overtookAt:
		m.movedAt = first.queue.partition.caughtUp + 1
	}
	return next, next == first
}

// overdue returns the record that goes although an earlier one still waits, or nil.
func (m *Merge) overdue(oldest *Entry, now int64) *Entry {
	e := m.firstBefore(oldest)
	// The oldest record has waited for all that are earlier than itself, and so for all that are earlier than e.
	sharesWait := m.Prompt && oldest.Lead == 0 && e.Wait <= oldest.Wait
	if sharesWait && m.admit(oldest, now) == oldest {
		return e
	}
	return m.admit(e, now)
}

// firstBefore returns the earliest record that the oldest one must let go first, or that one. Under steady traffic with
// old times there is always an earlier record that is not due. So those count that are close to it in time, or have
// come within its wait. Each of them waits for those that have come within its own.
func (m *Merge) firstBefore(oldest *Entry) *Entry {
	waitEnds := max(oldest.due(), m.movedAt) // in a backlog all records are long due, and have waited for the stage
	overdueAt := waitEnds + OverdueAfter
	if m.Prompt { // a record that comes after the wait spoils no final row, so the delay would gain nothing
		overdueAt = waitEnds
	}
	counts := func(e *Entry) bool {
		// A record of a producer that is a little slow counts, also if it has come after the wait. One that is an hour
		// old does not, or a single host with a wrong clock would hold up all others for as long as it writes.
		isClose := oldest.Time-e.Time <= OverdueAfter && e.after < overdueAt-oldest.Lead
		return isClose || e.after < waitEnds
	}
	for {
		e := cmp.Or(m.first(counts), oldest)
		// Either all that e must wait for has been considered, or the series has gone on for too long.
		if e.due() <= waitEnds || waitEnds >= overdueAt {
			return e
		}
		// e has come later than the oldest. A still earlier record may have come within its wait, and e must not pass that.
		waitEnds = e.due()
	}
}

// survey resets what Next sets. It returns the head of a queue that is due first, or nil.
func (m *Merge) survey(now int64) (oldest *Entry) {
	caughtUp := now
	for _, p := range m.Partitions {
		p.awaited = nil
		p.Awaited = Never
		p.Floor = Never
		p.spareBytes = maxMetadata
		for i := range p.queues {
			q := &p.queues[i]
			p.spareBytes -= q.rangeBytes()
			if !q.behind || !q.isFull() { // otherwise it gets no marks until its own records have gone
				caughtUp = min(caughtUp, q.mark.CaughtUp)
			}
			if q.waiting == 0 {
				continue
			}
			head := q.entries[q.head]
			p.Floor = min(p.Floor, head.Floor)
			if oldest == nil || head.due() < oldest.due() {
				oldest = head
			}
		}
	}

	for _, p := range m.Partitions {
		p.caughtUp = caughtUp
	}
	return oldest
}

func anyEntry(*Entry) bool { return true }

// first returns the earliest record among those that count, or nil.
func (m *Merge) first(counts func(*Entry) bool) (first *Entry) {
	for _, p := range m.Partitions {
		for i := range p.queues {
			if e := p.queues[i].first(counts); e != nil && (first == nil || e.isBefore(first.Place)) {
				first = e
			}
		}
	}
	return first
}

// admit returns e, a row that must go before it, or nil if a queue may still get an earlier record. e may be nil.
func (m *Merge) admit(e *Entry, now int64) *Entry {
	due := int64(Never)
	if e != nil {
		e.Entered = min(e.Entered, now) // the clock may have been set back
		due = e.due()
	}

	next := e
	for _, p := range m.Partitions {
		for i := range p.queues {
			switch q := &p.queues[i]; {
			case !q.mayPrecede(e):
			case p.IsDraining():
				if p.HasRows && !e.queue.partition.HasRows {
					// Earlier rows of a slower task may lie after those that wait, and a lookup must not miss them.
					rows := Merge{Partitions: []*Partition{p}}
					return rows.first(anyEntry)
				}
			case q.isFull():
				p.crowdOut(e)
			default:
				next = nil
				p.Awaited = min(p.Awaited, due)
				if p.awaited == nil || q.nextOffset() < p.awaited.nextOffset() {
					p.awaited = q
				}
			}
		}
	}
	return next
}
