package journal

import (
	"context"
	"time"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// An offer is a row of ottla_journal_position. No topic name has a slash, so the inbox and older releases never read it:
//
//	topic     part         incarnation                            next
//	/sender   its member   generation holder stamp [" leaving"]   its floor

// offerDialect is the SQL of OneSender that differs between databases.
type offerDialect interface {
	stamps() stamps
	// These are the methods of transaction and offerStore with the same names.
	checkDeferred(ctx context.Context, tx driver.Tx, name, holder string, idle time.Duration) error
	enter(ctx context.Context, tx driver.Tx, name, holder string, idle time.Duration) ([]offer, error)
	insertAsGuest(ctx context.Context, tx driver.Tx, e entry) (r guestRow, ok bool, err error)
	distrust(ctx context.Context, db driver.Pool, name string) error
	awaitGuests(ctx context.Context, db driver.Pool, name string, report func(endedSession, error)) error
	fate(ctx context.Context, db driver.Pool, r receipt, cause error) (fate, error)
}

// stamps are expressions for an offer p of the member m.
type stamps struct {
	fresh   string // the stamp of a row that this transaction writes
	kept    string // the stamp that p has if it is neither a copy nor restored
	durable string // a true condition, after which a crash of the server cannot undo the commit
}

const (
	offerTopic  = `'/sender'`
	offerHolder = `m.generation || ' ' || m.holder || ' ' || `
	leavingMark = " leaving"
)

// joins is the condition that p is the offer of m.
func (s stamps) joins() string {
	return `p.name = m.name AND p.topic = ` + offerTopic + ` AND p.part = m.number
		AND p.incarnation IN (` + offerHolder + s.kept + `, ` + offerHolder + s.kept + ` || '` + leavingMark + `')`
}

// list is a query for scanOffers, of the name $1. More conditions may follow it.
func (s stamps) list(now, last string) string {
	return `SELECT m.number, m.generation, m.holder, p.next, p.incarnation LIKE '%` + leavingMark + `', m.expires < ` + now + `, ` + last + `
		FROM ottla_journal_member m, ottla_journal_position p WHERE m.name = $1 AND ` + s.joins()
}

// lastRow is the highest committed row of m.
func lastRow(d searches) string {
	return `COALESCE((SELECT max(n) FROM ` + d.highest(`name = m.name AND member = m.number`) + `), 0)`
}

// knowsHolder is false in another database, whose host would send the row to its own cluster. The holder is $2.
const knowsHolder = `EXISTS (SELECT 1 FROM ottla_journal_member WHERE name = $1 AND holder = $2)`

func scanOffers(name string, all *[]offer) func(driver.Row) error {
	return func(r driver.Row) error {
		o := offer{member: member{name: name}}
		err := r.Scan(&o.number, &o.generation, &o.holder, &o.floor, &o.leaving, &o.expired, &o.last)
		*all = append(*all, o)
		return err
	}
}

func (s sqlStore) offers(ctx context.Context, name string) (all []offer, err error) {
	query := s.guests().stamps().list(s.now, lastRow(s.searches)) + ` ORDER BY 1`
	err = s.collect(ctx, func() { all = nil }, scanOffers(name, &all), query, name)
	return all, err
}

func (s sqlStore) distrust(ctx context.Context, name string) error {
	return s.guests().distrust(ctx, s.db, name)
}

func (s sqlStore) announce(ctx context.Context, m member) (stamp string, err error) {
	err = s.collect(ctx, func() { stamp = "" }, scanInto(&stamp), `INSERT INTO ottla_journal_position (name, topic, part, incarnation, next)
		SELECT m.name, `+offerTopic+`, m.number, `+offerHolder+s.guests().stamps().fresh+`, 0 FROM ottla_journal_member m
		WHERE m.name = $1 AND m.number = $2 AND m.generation = $3 AND m.holder = $4
		ON CONFLICT (name, topic, part) DO UPDATE SET incarnation = excluded.incarnation, next = 0 RETURNING incarnation`,
		m.name, m.number, m.generation, m.holder)
	return stamp, err
}

func (s sqlStore) confirm(ctx context.Context, m member, stamp string, floor int64) (bool, error) {
	n, err := s.exec(ctx, s.updateOffer()+` AND p.incarnation = $7`, "", floor, m.name, m.number, m.generation, m.holder, stamp)
	return n == 1 && err == nil, err
}

func (s sqlStore) amend(ctx context.Context, m member, floor int64, leaving bool) (bool, error) {
	mark := ""
	if leaving {
		mark = leavingMark
	}
	n, err := s.exec(ctx, s.updateOffer()+` AND p.next > 0`, mark, floor, m.name, m.number, m.generation, m.holder)
	return n == 1 && err == nil, err
}

// updateOffer never lowers the floor, because a statement that was repeated may still arrive.
func (s sqlStore) updateOffer() string {
	stamps := s.guests().stamps()
	return `UPDATE ottla_journal_position AS p
		SET incarnation = ` + offerHolder + stamps.fresh + ` || CAST($1 AS TEXT), next = CASE WHEN p.next < $2 THEN $2 ELSE p.next END
		FROM ottla_journal_member m WHERE m.name = $3 AND m.number = $4 AND m.generation = $5 AND m.holder = $6
		AND ` + stamps.joins() + ` AND ` + stamps.durable
}

func (s sqlStore) awaitGuests(ctx context.Context, name string, report func(endedSession, error)) error {
	return s.guests().awaitGuests(ctx, s.db, name, report)
}

func (s sqlStore) fate(ctx context.Context, r receipt, cause error) (fate, error) {
	return s.guests().fate(ctx, s.db, r, cause)
}

func (t sqlTransaction) checkDeferred(ctx context.Context, name, holder string, idle time.Duration) error {
	return t.guests().checkDeferred(ctx, t.Tx, name, holder, idle)
}

func (t sqlTransaction) enter(ctx context.Context, name, holder string, idle time.Duration) ([]offer, error) {
	return t.guests().enter(ctx, t.Tx, name, holder, idle)
}

func (t sqlTransaction) insertAsGuest(ctx context.Context, e entry) (r guestRow, ok bool, err error) {
	return t.guests().insertAsGuest(ctx, t.Tx, e)
}
