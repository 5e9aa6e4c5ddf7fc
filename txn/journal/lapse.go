package journal

import "time"

// While a process cannot renew its lease, another one may take its member, and send rows with higher numbers. If the
// database then goes back, the first process finds its member as it has left it, below a witness that it does not know.
// It is in the position of a process that has just started. So with NumberFromClock it moves the numbers again.

// hasLapsed reports whether the numbers must move before the member gets another row.
func (s *sender) hasLapsed() bool {
	if !s.j.cfg.fromClock || s.adopted || s.hosts() {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.leased) >= s.j.cfg.valid()
}

// noteRenewal notes a renewal of the lease that was asked for at began.
func (s *sender) noteRenewal(began time.Time) {
	if s.hasLapsed() && s.j.failed("move the row numbers", s.j.catchUp(s.j.life, true)) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leased = began
}

// insert adds the row of a transaction. Until the next renewal, the transaction itself moves the numbers: the lease may
// have lapsed because the pool has no other connection.
func (s *sender) insert(tx *Tx, e entry) (r row, ok bool, err error) {
	if s.hasLapsed() {
		if err := tx.t.raiseToClock(tx.life, e.idle); err != nil {
			return row{}, false, err
		}
	}
	return tx.t.insert(tx.life, e)
}
