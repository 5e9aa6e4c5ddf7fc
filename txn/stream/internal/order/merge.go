package order

// Merge takes the records of some partitions in the order of their places.
type Merge struct {
	Partitions []*Partition // of equal places, the record of the first goes first; then that of the lowest writer
	movedAt    int64        // the clock when the record that had waited longest last went in its turn
}

// OverdueAfter is how long a record lets earlier ones go first that have entered the application after its wait. Under
// steady traffic there is always an earlier record than one whose clock is ahead, so that needs a limit. It is well
// above the delay of a healthy producer, and the difference between the clocks of workers.
const OverdueAfter = 2000

// Next returns the record to take, or nil. Some Partition then Blocks, and says what is Awaited. inTurn means that no
// earlier record waits.
func (m *Merge) Next(now int64) (next *Entry, inTurn bool) {
	for _, p := range m.Partitions {
		p.awaited = nil
		p.Awaited = Never
	}

	first, oldestDue, overdueAt := m.first(Never)
	next = m.admit(first, now)
	if next != nil {
		if first.due() <= oldestDue {
			m.movedAt = now
		}
		return next, next == first
	}

	if overdue, _, _ := m.first(overdueAt); overdue != nil {
		next = m.admit(overdue, now)
	}
	return next, false
}

// first returns the earliest record among those that may have entered the application before a time, or nil. It also
// returns when the first head of a queue is due, and overdue.
func (m *Merge) first(enteredBefore int64) (first *Entry, oldestDue, overdueAt int64) {
	oldestDue, overdueAt = Never, Never
	for _, p := range m.Partitions {
		p.Floor = Never
		for i := range p.queues {
			q := &p.queues[i]
			if q.waiting == 0 {
				continue
			}
			head := q.entries[q.head]
			oldestDue = min(oldestDue, head.due())
			overdueAt = min(overdueAt, m.overdueAt(head))
			p.Floor = min(p.Floor, head.Floor)
			if e := q.first(enteredBefore); e != nil && (first == nil || e.isBefore(first.Place)) {
				first = e
			}
		}
	}
	return first, oldestDue, overdueAt
}

// overdueAt returns from when on a record goes before all that enter the application.
func (m *Merge) overdueAt(e *Entry) int64 {
	if e.Lead >= OverdueAfter { // it has let others go first for that long, and must not do so again in each stage
		return e.due()
	}
	// In a backlog all records are long due. They have only waited for the stage, and so are not overdue.
	return max(e.due(), m.movedAt) + OverdueAfter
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
					next, _, _ = rows.first(Never)
					return next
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
