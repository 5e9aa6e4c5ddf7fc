package journal

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"
)

// stamped is an offer as the database in memory stores it.
type stamped struct {
	offer
	server, write int
}

func (s stamped) stamp() string { return fmt.Sprint(s.server, " ", s.write) }

// offerOf is called with the lock.
func (d *memory) offerOf(number int) (_ stamped, found bool) {
	s, found := d.offered[number]
	seat := d.members[number]
	if !found || seat == nil || seat.member != s.member {
		return stamped{}, false
	}
	s.expired = time.Now().After(seat.until)
	for _, r := range d.rows {
		if r.member == number {
			s.last = max(s.last, r.n)
		}
	}
	return s, s.server == d.server || d.without == "stamp of the offer"
}

func (d *memory) allOffers() (all []offer) {
	for _, number := range slices.Sorted(maps.Keys(d.offered)) {
		if s, found := d.offerOf(number); found {
			all = append(all, s.offer)
		}
	}
	return all
}

func (d *memory) writeOffer(m member, floor int64, leaving bool) (stamp string) {
	d.writes++
	d.offered[m.number] = stamped{offer{member: m, floor: floor, leaving: leaving}, d.server, d.writes}
	return d.offered[m.number].stamp()
}

func (v view) offers(ctx context.Context, _ string) (all []offer, err error) {
	err = v.locked(ctx, func() { all = v.allOffers() })
	return all, err
}

func (view) distrust(context.Context, string) error { return nil }

func (v view) announce(ctx context.Context, m member) (stamp string, err error) {
	_, err = v.change(ctx, m, func(*seat) { stamp = v.writeOffer(m, 0, false) })
	return stamp, err
}

func (v view) confirm(ctx context.Context, m member, stamp string, floor int64) (ok bool, err error) {
	err = v.locked(ctx, func() {
		s, found := v.offerOf(m.number)
		if ok = found && s.member == m && s.stamp() == stamp; ok {
			v.writeOffer(m, floor, false)
		}
	})
	return ok && err == nil, err
}

func (v view) amend(ctx context.Context, m member, floor int64, leaving bool) (ok bool, err error) {
	err = v.locked(ctx, func() {
		s, found := v.offerOf(m.number)
		if ok = found && s.member == m && s.confirmed(); ok {
			v.writeOffer(m, max(floor, s.floor), leaving)
		}
	})
	return ok && err == nil, err
}

func (v view) awaitGuests(ctx context.Context, _ string, _ func(endedSession, error)) error {
	return v.p.call(ctx, func() error {
		v.mu.Lock()
		inside := slices.DeleteFunc(slices.Collect(maps.Keys(v.open)), func(t *memoryTx) bool { return !t.entered })
		v.mu.Unlock()
		v.await(func() bool {
			for _, t := range inside {
				if time.Since(t.inserted) > v.idle { // idle_in_transaction_session_timeout
					t.end(false)
				}
			}
			return v.without == "wait for guests" || !slices.ContainsFunc(inside, func(t *memoryTx) bool { return v.open[t] })
		})
		v.mu.Unlock()
		return nil
	})
}

func (v view) fate(ctx context.Context, r receipt, _ error) (found fate, err error) {
	err = v.locked(ctx, func() {
		t := v.guests[r.id]
		switch {
		case v.without == "fate of the transaction":
			if !slices.ContainsFunc(v.memory.rows, func(r saved) bool { return r.n == t.row.n }) {
				found = fateRolledBack
			}
		case r.server != fmt.Sprint(v.server):
		case t.committed:
			found = fateCommitted
		case !v.open[t]:
			found = fateRolledBack
		}
	})
	return found, err
}

var errEnded = errors.New("the transaction has ended")

// checkDeferred is only a round trip, at which the process may fail.
func (t *memoryTx) checkDeferred(ctx context.Context, _, _ string, _ time.Duration) error {
	return t.v.p.call(ctx, func() error { return nil })
}

func (t *memoryTx) enter(ctx context.Context, _, holder string, _ time.Duration) (all []offer, err error) {
	v := t.v
	if v.p.chance(16) == 0 {
		return nil, errOldSnapshot
	}
	err = v.p.call(ctx, func() error {
		v.mu.Lock()
		defer v.mu.Unlock()
		if !v.open[t] {
			return errEnded
		}
		if slices.ContainsFunc(slices.Collect(maps.Values(v.memory.members)), func(s *seat) bool { return s.holder == holder }) {
			all = v.allOffers()
		}
		if len(all) > 0 {
			t.entered, t.inserted = true, time.Now()
		}
		return nil
	})
	return all, err
}

func (t *memoryTx) insertAsGuest(ctx context.Context, e entry) (r guestRow, ok bool, err error) {
	v := t.v
	err = v.p.call(ctx, func() error {
		v.mu.Lock()
		defer v.mu.Unlock()
		if !v.open[t] {
			return errEnded
		}
		s, found := v.offerOf(e.number)
		if ok = found && s.member == e.member && s.confirmed(); !ok {
			return nil
		}
		v.top++
		r.row = row{n: v.top, records: e.records, older: v.newestOfOthers(e.number, v.top, e.keys)}
		if v.without != "floor of the offer" {
			r.floor = max(s.floor, s.last)
		}
		r.receipt = receipt{server: fmt.Sprint(v.server), id: int64(len(v.guests))}
		v.guests = append(v.guests, t)
		t.row = saved{row: row{n: r.n, records: e.records}, member: e.number, keys: e.keys, at: time.Now()}
		t.inserted = time.Now()
		return nil
	})
	return r, ok, err
}
