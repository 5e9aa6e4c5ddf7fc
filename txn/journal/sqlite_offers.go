package journal

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// sqliteOffers is the offerDialect of SQLite.
type sqliteOffers struct{}

func (sqlite) guests() offerDialect { return sqliteOffers{} }

// sqliteStamp rises when a backup is restored into the open database, and when a dump makes the tables again.
const sqliteStamp = `(SELECT schema_version FROM pragma_schema_version)`

var sqliteStamps = stamps{fresh: sqliteStamp, kept: sqliteStamp, durable: `1`}

func (sqliteOffers) stamps() stamps { return sqliteStamps }

// distrust ends the offers, because a copy of the file has the same stamp. If a host runs, the processes choose again.
func (sqliteOffers) distrust(ctx context.Context, db driver.Pool, name string) error {
	_, err := db.Exec(ctx, `UPDATE ottla_journal_position SET incarnation = '', next = 0 WHERE name = $1 AND topic = `+offerTopic, name)
	return err
}

// checkDeferred has nothing to do: the only writer waits for no lock.
func (sqliteOffers) checkDeferred(context.Context, driver.Tx, string, string, time.Duration) error {
	return nil
}

// enter begins with a write. A deferred transaction that has read first fails if another one writes meanwhile.
func (sqliteOffers) enter(ctx context.Context, tx driver.Tx, name, holder string, _ time.Duration) (all []offer, err error) {
	if _, err := tx.Exec(ctx, `UPDATE ottla_journal_number SET n = n`); err != nil {
		return nil, err
	}
	err = tx.Query(ctx, scanOffers(name, &all), sqliteStamps.list(sqliteNow, `0`)+` AND `+knowsHolder+` ORDER BY 1`, name, holder)
	return all, err
}

// insertAsGuest need not check the offer: nothing has changed it since enter.
func (sqliteOffers) insertAsGuest(ctx context.Context, tx driver.Tx, e entry) (r guestRow, ok bool, err error) {
	err = tx.Query(ctx, scanInto(&r.floor), `SELECT max(p.next, `+lastRow(sqlite{})+`) FROM ottla_journal_member m, ottla_journal_position p
		WHERE m.name = $1 AND m.number = $2 AND `+sqliteStamps.joins(), e.name, e.number)
	if err != nil || r.floor == 0 {
		return guestRow{}, false, err
	}
	r.row, ok, err = sqlite{}.insert(ctx, tx, e)
	return r, ok, err
}

// awaitGuests has nothing to wait for: the host has just written, and SQLite has one writer at a time.
func (sqliteOffers) awaitGuests(context.Context, driver.Pool, string, func(endedSession, error)) error {
	return nil
}

// fate goes by the error, since SQLite loses no response. Only after a failure of the disk is the result open.
func (sqliteOffers) fate(_ context.Context, _ driver.Pool, _ receipt, cause error) (fate, error) {
	notSent := errors.Is(cause, context.Canceled) || errors.Is(cause, context.DeadlineExceeded)
	if text := cause.Error(); notSent || strings.Contains(text, "constraint failed") || strings.Contains(text, "database is locked") {
		return fateRolledBack, nil
	}
	return fateUnknown, nil
}
