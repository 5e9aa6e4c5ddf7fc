package machine

import "slices"

// Expiry deletes the rows of a table that have reached its MaxAge. They are in the index by their own times, so it
// needs no changelog. A nil Expiry does nothing.
//
// While no record comes, the table's time runs on with the clock. The clock itself would not do: an import of old
// records would lose its rows at once.
type Expiry struct {
	schedule *Schedule
	lag      int64 // how far the table's time was behind the clock at its last record; -1 if unknown
}

// Expiry schedules the deletion of a store's old rows. It returns nil if the store has no MaxAge.
// expire deletes a row, unless it fails.
func (st *StageTask) Expiry(n *Node, s *Store, expire func(key []byte, at int64)) *Expiry {
	if s.MaxAge == 0 {
		return nil
	}
	table, clock := st.Table(s), st.Clock(n)
	e := &Expiry{lag: -1}
	st.Keep(s, &clock.Seen, &clock.Now, &e.lag)
	e.schedule = st.Schedule(Schedule{Node: n, Table: table, Clock: clock, Delay: s.MaxAge, expiry: e,
		Timers: st.task.layout.Plan.expiresByClock(n),
		Fire:   func(key []byte, time int64) { expire(key, time+s.MaxAge) },
		// The operators after the table still have the row. So it stays, and expires again later.
		Skip: func(key []byte, time int64) {
			value, _ := table.Get(key)
			table.Put(key, append([]byte{}, value...), max(time+s.MaxAge, clock.Seen, st.Now()-e.knownLag()))
		}})
	return e
}

// expiresByClock reports whether the clock may delete the rows of a table, once the inputs are caught up. Those say nothing of
// the older records that a window, a timer or another expiry has yet to send, so none may reach the table or anything after it.
// Nor may the deletes close a window, or overtake the records of a join in a later stage that does not sort.
func (p *Plan) expiresByClock(table *Node) bool {
	endsStage, noEnd := func(n *Node) bool { return p.reads[n.ID] != nil }, func(*Node) bool { return false }
	expires := func(s *Store) bool { return s.MaxAge > 0 }
	for _, after := range p.nodes {
		isIt := func(n *Node) bool { return n == after }
		sendsLate := func(n *Node) bool {
			holds := sendsAtClose(n) || n.HasTimers || slices.ContainsFunc(n.Stores, expires)
			return n != table && holds && p.reaches(n, after, noEnd)
		}
		switch {
		case after != table && !p.follows(table, isIt, nil):
		case slices.ContainsFunc(p.nodes, sendsLate), isWindow(after) && p.reaches(table, after, noEnd):
			return false
		case after.Lookup != nil && p.ArrivalOrder && !p.follows(table, isIt, endsStage):
			return false
		}
	}
	return true
}

// Before deletes the rows that have expired by the time of a record, before that is processed.
func (e *Expiry) Before(key []byte, time int64) {
	if e == nil {
		return
	}
	c := e.schedule.Clock
	countsAs := c.Observe(time)
	lag := c.stageTask.Now() - c.Seen
	if time > c.Seen { // it is from a fast clock, and so no old record that would need the rows for longer
		lag = min(lag, e.lag)
	}
	e.lag = max(lag, 0)
	e.schedule.FireBefore(key, countsAs)
}

// knownLag takes rows without a lag as having just come. Those are from before Expire was added, or of an earlier release.
func (e *Expiry) knownLag() int64 {
	s := e.schedule
	if now := s.Clock.stageTask.Now(); e.lag < 0 && now > 0 && s.next() != never { // now is 0 before the first step
		reached := s.Clock.Seen
		if reached < 0 {
			reached = s.Table.Newest()
		}
		e.lag = max(now-reached, 0)
	}
	return e.lag
}

// Expired reports whether a row with the time since has expired by now.
func (s *Store) Expired(since, now int64) bool { return s.MaxAge > 0 && since+s.MaxAge <= now }

// agedMark follows the extent of a copy on disk whose index has the times of the rows. A program that differs in that
// cannot read the extent, and restores the copy.
const agedMark = "a"

// extentMark returns what follows the extent of the store's copies on disk.
func (s *Store) extentMark() string {
	if s.MaxAge > 0 {
		return agedMark
	}
	return ""
}
