package journal

import (
	"context"
	"errors"
	"slices"
	"time"
)

// With OneSender, one process is the host. It takes a second member, and offers it to all processes, itself included.
// They insert their rows into it as guests. To a takeover, also by an older release, those are ordinary rows.
//
// A guest knows neither the member's witness nor what the host has sent, so it cannot tell by itself whether its number
// would count as sent. The offer tells it:
//
//   - Its floor is a number up to which rows may count as sent. A guest refuses such a number.
//   - Its stamp names the database server, and the write that made the offer. A promoted replica or a restored backup
//     has an old floor, but also a stamp that does not fit. Such an offer does not exist, for the host as for guests.
//
// An offer is announced, confirmed, and ended by a takeover. It never comes back: the next one has another generation.
//
//  1. The host announces the offer without a floor, so it has no guests yet.
//  2. It starts its session, which fences all earlier holders, and reads all witnesses of the member.
//  3. It confirms the offer with a floor above them, if the database still has the very announcement of step 1.
//
// Then it repeats these steps, which take the place of the tickets:
//
//  4. It raises the floor to the highest committed row.
//  5. It waits for the guests that are inserting. Later ones see the new floor.
//  6. It sends the rows up to the floor.
//
// A process that finds no confirmed offer uses its own member. Rows of the same key then wait for each other as always.

// offer is a member that accepts the rows of all processes.
type offer struct {
	member
	floor   int64 // 0 until the host has confirmed the offer
	leaving bool  // the host asks for a successor
	expired bool  // the host has not renewed the member's lease in time
	last    int64 // the highest committed row, 0 if there is none; transaction.enter leaves it out
}

func (o offer) confirmed() bool { return o.floor > 0 }

// lasts reports whether the host will go on sending.
func (o offer) lasts() bool { return !o.leaving && !o.expired }

func (o offer) outlasts(other offer) bool {
	if o.expired != other.expired {
		return other.expired
	}
	return other.leaving && !o.leaving
}

// offerStore is what OneSender needs of a database. It has the terms of store.
type offerStore interface {
	// offers returns those whose stamp fits, in the order of their members.
	offers(ctx context.Context, name string) ([]offer, error)
	// distrust is called at each start. It ends the offers if the stamp cannot show a restore while no process ran.
	distrust(ctx context.Context, name string) error
	// announce makes an offer without a floor. stamp is empty if the member has another generation or holder.
	announce(ctx context.Context, m member) (stamp string, err error)
	// confirm sets the first floor. ok is false unless the offer exists, and still has the stamp of announce.
	confirm(ctx context.Context, m member, stamp string, floor int64) (ok bool, err error)
	// amend sets leaving of a confirmed offer, and raises its floor, durably. ok is false if there is no such offer.
	amend(ctx context.Context, m member, floor int64, leaving bool) (ok bool, err error)
	// awaitGuests waits for the end of all transactions that have got an offer from enter. It does not delay new ones.
	// It reports each silent session that it ends, and each failure to do so.
	awaitGuests(ctx context.Context, name string, report func(endedSession, error)) error
	// fate returns what the database knows of a guest's transaction, which has ended after its COMMIT failed with cause.
	fate(ctx context.Context, r receipt, cause error) (fate, error)
}

// endedSession is a session of PostgreSQL that the host has ended.
type endedSession struct {
	pid           int
	login, client string
}

// guestRow is a row that a guest has inserted.
type guestRow struct {
	row
	floor   int64 // the offer's, or the member's highest committed row; a number up to it has been issued before
	receipt receipt
}

// receipt identifies a transaction of PostgreSQL.
type receipt struct {
	server string
	id     int64
	millis int64 // the server's time
}

// fate is how a transaction has ended.
type fate int

const (
	fateUnknown fate = iota
	fateCommitted
	fateRolledBack
)

// errOldSnapshot: the transaction could not see the present floor, and would fail when the offer ends.
var errOldSnapshot = errors.New("the isolation level is above READ COMMITTED")

// chooseOffer returns the offer for a guest. Two can exist for a moment, and all processes prefer the same one.
//
// An offer without a host serves until it is taken over. While no process reaches Kafka, none can confirm a new one, and
// rows in their own members would take turns after the outage.
func chooseOffer(all []offer) (best offer, found bool) {
	for _, o := range all {
		if o.confirmed() && (!found || o.outlasts(best)) {
			best, found = o, true
		}
	}
	return best, found
}

// needsHost reports whether guests have no offer that will last.
func needsHost(all []offer) bool {
	best, found := chooseOffer(all)
	return !found || !best.lasts()
}

// hasHost reports whether a process sends the rows of guests, even if it asks for a successor.
func hasHost(all []offer) bool {
	best, found := chooseOffer(all)
	return found && !best.expired
}

// hasCandidate reports whether a process is about to confirm an offer.
func hasCandidate(all []offer) bool {
	return slices.ContainsFunc(all, func(o offer) bool { return !o.expired && !o.confirmed() })
}

// ownOffer returns the offer of a member. stays is false if it does not exist, or if another one replaces it.
func ownOffer(all []offer, m member) (own offer, stays bool) {
	at := slices.IndexFunc(all, func(o offer) bool { return o.member == m })
	if at < 0 {
		return offer{}, false
	}
	best, found := chooseOffer(all)
	switch {
	case !found, best.member == m:
		return all[at], true
	case !best.lasts():
		return all[at], !all[at].confirmed() // a successor must outlast the host that waits for it
	}
	return all[at], false
}

const (
	// minHostPoll spaces the rounds of a busy host, each of which writes to the database.
	minHostPoll = 10 * time.Millisecond
	// maxHostPoll keeps an idle host below five queries a second, with the three for its leases.
	maxHostPoll = 600 * time.Millisecond

	// A closing host waits for a successor while rows keep coming, but not for longer than maxFarewell.
	farewellQuiet = 250 * time.Millisecond
	farewellPoll  = 50 * time.Millisecond
	maxFarewell   = 3 * time.Second
)

// slowQuery is the time of a query above which a host asks for a successor. A row waits for about eight of the host's
// queries, so the records of all processes are then 2 s late.
const slowQuery = 250 * time.Millisecond

// queryTime is the moving average of a process's queries, with their waits for the pool.
type queryTime struct{ average time.Duration }

// add limits the weight of a query, so that it takes three slow ones to replace a host.
func (q *queryTime) add(took time.Duration) { q.average += (min(took, 4*slowQuery) - q.average) / 8 }

func (q *queryTime) isSlow() bool { return q.average > slowQuery }

// pace decides when a host looks for rows, and when a closing one leaves.
type pace struct {
	last    int64     // the highest row that the host has seen
	lastAt  time.Time // when it saw that
	closing time.Time // since when its journal closes; zero if it does not
}

func (p *pace) saw(now time.Time, last int64, closing bool) {
	if last > p.last {
		p.last, p.lastAt = last, now
	}
	if closing && p.closing.IsZero() {
		p.closing = now
	}
}

// pause grows with the time since the last row, so the next one waits for at most a quarter of that.
func (p *pace) pause(now time.Time, sending bool) time.Duration {
	switch {
	case !p.closing.IsZero():
		return farewellPoll
	case sending: // the sender says when it has finished
		return maxHostPoll
	}
	return min(max(now.Sub(p.lastAt)/4, minHostPoll), maxHostPoll)
}

// leaves reports whether a closing host stops waiting for a successor.
func (p *pace) leaves(now time.Time, own offer) bool {
	if p.closing.IsZero() {
		return false
	}
	return !own.confirmed() || now.Sub(p.lastAt) >= farewellQuiet || now.Sub(p.closing) >= maxFarewell
}
