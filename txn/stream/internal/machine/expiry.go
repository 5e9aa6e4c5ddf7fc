package machine

// Expiry deletes the rows of a table that have reached its MaxAge. They are in the index by their own times, so it
// needs no changelog. A nil Expiry does nothing.
type Expiry struct{ schedule *Schedule }

// Expiry schedules the deletion of a store's old rows. It returns nil if the store has no MaxAge.
// expire deletes a row, unless it fails.
func (st *StageTask) Expiry(n *Node, s *Store, expire func(key []byte, at int64)) *Expiry {
	if s.MaxAge == 0 {
		return nil
	}
	table, clock := st.Table(s), st.Clock(n)
	st.Keep(s, &clock.Seen, &clock.Now)
	return &Expiry{st.Schedule(Schedule{Node: n, Table: table, Clock: clock, Delay: s.MaxAge,
		Fire: func(key []byte, time int64) { expire(key, time+s.MaxAge) },
		// The operators after the table still have the row. So it stays, and expires again later.
		Skip: func(key []byte, time int64) {
			value, _ := table.Get(key)
			table.Put(key, append([]byte{}, value...), max(time+s.MaxAge, clock.Seen))
		}})}
}

// Before deletes the rows that have expired by the time of a record, before that is processed.
func (e *Expiry) Before(key []byte, time int64) {
	if e != nil {
		e.schedule.FireBefore(key, e.schedule.Clock.Observe(time))
	}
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
