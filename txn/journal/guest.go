package journal

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/ottla-kafka/ottla/client/seam/wait"
)

// errNoOffer: a transaction has inserted nothing, and can use the process's own member.
var errNoOffer = errors.New("no process sends the rows of all")

// commitAsGuest is commit with the host's member. offer.go has the protocol.
func (j *Journal) commitAsGuest(ctx context.Context, tx *Tx, keys []int64, o doOptions) error {
	if !j.cfg.oneSender || j.numbers.trouble() != nil { // the sequence may never reach the floor
		return errNoOffer
	}
	unguard := j.guard(tx.abort) // the host waits for this transaction
	defer unguard()
	if err := tx.t.checkDeferred(tx.life, j.name, j.holder, j.cfg.valid()); err != nil {
		return j.insertFailed(tx, err)
	}
	known := j.numbers.floor()
	host, r, err := j.insertAsGuest(tx, keys)
	if err != nil {
		return err
	}
	if r.n <= max(known, r.floor) || slices.ContainsFunc(r.older, func(o place) bool { return r.n <= o.n }) {
		j.numbers.used(r.floor)
		j.wentBack(fmt.Sprintf("it has issued the row number %d again", r.n))
		return errors.Join(errWentBack, j.numbers.trouble())
	}

	err = explain(tx.life, tx.t.Commit())
	unguard()
	if err != nil && !refusesCommit(err) {
		err = j.findGuestRow(ctx, host, r, err)
	}
	if err != nil {
		return err
	}
	j.numbers.used(r.n)
	at := place{host.number, r.n}
	j.arrivals.add(at)
	j.wakeHost()
	if o.noWait {
		return nil
	}
	if err := j.awaitArrival(ctx, at); err != nil {
		return fmt.Errorf("%w; it went to member %d of the sender %s, whose log may have the cause",
			err, host.number, host.process())
	}
	return nil
}

// insertAsGuest tries a second offer, because the first one may end between the two statements.
func (j *Journal) insertAsGuest(tx *Tx, keys []int64) (host member, r guestRow, err error) {
	for range 2 {
		all, err := tx.t.enter(tx.life, j.name, j.holder, j.cfg.valid())
		if errors.Is(err, errOldSnapshot) {
			j.warn("kafka journal: OneSender has no effect on transactions above READ COMMITTED, so they take turns")
			break
		}
		if err != nil {
			return member{}, guestRow{}, j.insertFailed(tx, err)
		}
		if needsHost(all) {
			poke(j.hostDue)
		}
		best, found := chooseOffer(all)
		if !found {
			break
		}

		asDrawn := func(n int64) int64 { return n }
		r, ok, err := tx.t.insertAsGuest(tx.life, entry{best.member, keys, tx.records, j.cfg.valid(), asDrawn})
		if err != nil {
			return member{}, guestRow{}, j.insertFailed(tx, err)
		}
		if ok {
			return best.member, r, nil
		}
	}
	return member{}, guestRow{}, errNoOffer
}

// findGuestRow returns nil if a commit that failed with cause was applied after all. No other row waits for the result,
// so the search ends with ctx.
func (j *Journal) findGuestRow(ctx context.Context, host member, r guestRow, cause error) error {
	found, err := j.fateOf(ctx, host, r, cause)
	for err != nil && wait.Sleep(ctx, maxPause) == nil {
		found, err = j.fateOf(ctx, host, r, cause)
	}
	switch {
	case err != nil, found == fateUnknown:
		return fmt.Errorf("%w: %w", ErrOutcomeUnknown, cause)
	case found == fateRolledBack:
		return cause
	}
	return nil
}

// fateOf waits for the end of a guest's transaction. A missing row proves nothing: the host may have sent and deleted it.
func (j *Journal) fateOf(ctx context.Context, host member, r guestRow, cause error) (fate, error) {
	if _, err := j.db.landed(ctx, host, r.n); err != nil {
		return fateUnknown, err
	}
	if found, err := j.db.fate(ctx, r.receipt, cause); err != nil || found != fateUnknown {
		return found, err
	}
	rows, err := j.db.rows(ctx, host, r.n-1, r.n, 1) // after a failover, another call may have got the number
	if err == nil && len(rows) == 1 && bytes.Equal(rows[0].records, r.records) {
		return fateCommitted, nil
	}
	return fateUnknown, err
}
