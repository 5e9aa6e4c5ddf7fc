package journal

import "time"

// While a process cannot renew its lease, another one may take its member, and send rows with higher numbers. If the
// database then goes back, the first process finds its member as it has left it, below a witness that it does not know.
// It is in the position of a process that has just started. So with NumberFromClock it moves the numbers again.

// hasLapsed reports whether the numbers must move before the member gets another row.
func (s *sender) hasLapsed() bool {
	if s.isOverdue() { // first, because noteRenewal counts the lapse before it ends this state
		return true
	}
	_, open := s.j.numbers.openLapses()
	return open
}

// isOverdue reports whether the lease may have expired since the latest renewal.
func (s *sender) isOverdue() bool {
	if !s.j.cfg.fromClock || s.adopted || s.hosts() {
		return false
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.leased) >= s.j.cfg.valid()
}

// noteRenewal notes a renewal of the lease that was asked for at began. It leaves the numbers to watchNumbers: in a
// busy pool, each further statement would delay the next renewal.
func (s *sender) noteRenewal(began time.Time) {
	if s.isOverdue() {
		s.j.numbers.lapsed()
		poke(s.j.numbersDue)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.leased = began
}

func (k *numbers) lapsed() {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.lapses++
}

// openLapses returns the count of all lapses, and whether the numbers have yet to move after the last one.
func (k *numbers) openLapses() (count int, open bool) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.lapses, k.lapses > k.movedAfter
}

func (k *numbers) moved(afterLapses int) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.movedAfter = afterLapses
}

// insert adds the row of a transaction. Until watchNumbers has moved the numbers, the transaction itself does: the lease
// may have lapsed because the pool has no other connection.
func (s *sender) insert(tx *Tx, e entry) (r row, ok bool, err error) {
	if s.hasLapsed() {
		if err := tx.t.raiseToClock(tx.life, e.idle); err != nil {
			return row{}, false, err
		}
	}
	return tx.t.insert(tx.life, e)
}
