package journal

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/ottla-kafka/ottla/producer"
)

// Commit commits a transaction that you have begun, and the records in Kafka: both or neither. The results, and the
// order of records with the same key, are those of [Journal.Do].
//
//	tx, err := db.BeginTx(ctx, nil)
//	defer tx.Rollback()
//	_, err = tx.ExecContext(ctx, `INSERT INTO orders ...`)
//	err = j.Commit(ctx, tx, []producer.Record{{Topic: "orders", Key: id, Value: order}})
//
// Commit always ends tx: it rolls back if it cannot commit. After [ErrLeaseLost], repeat the whole transaction.
//
// tx may come from any pool of the journal's database. If it belongs to another database, even to a copy, Commit rolls
// it back, sends nothing and returns an error. Without records, Commit only commits tx, wherever it belongs.
func (j *Journal) Commit(ctx context.Context, tx *sql.Tx, records []producer.Record, opts ...DoOption) error {
	if tx == nil {
		return errors.New("journal: the transaction is nil: begin one, or call Do")
	}
	return j.commitGiven(ctx, sqlTransaction{newStdTx(tx), j.dialect}, records, opts...)
}

// commitGiven does not wait until the journal has joined again, as Do does. The transaction has a connection and
// locks, which the join may need.
func (j *Journal) commitGiven(ctx context.Context, t transaction, records []producer.Record, opts ...DoOption) error {
	defer t.Rollback() // after Commit it does nothing
	ctx, leave, err := j.enter(ctx)
	if err != nil {
		return err
	}
	defer leave()

	life, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	tx := &Tx{t: t, j: j, given: true, life: life, abort: abort}
	for _, r := range records {
		if err := tx.Submit(r); err != nil {
			return err
		}
	}
	return j.commit(ctx, tx, opts)
}

// insertFailed explains an error of the insert of the journal's row.
func (j *Journal) insertFailed(tx *Tx, err error) error {
	if tx.given && isMissingTable(err) {
		return fmt.Errorf("%w: %w", j.otherDatabase(), err)
	}
	return explain(tx.life, err)
}

// memberMissing rolls back a transaction that does not see the sender's member, and returns why it does not.
func (j *Journal) memberMissing(ctx context.Context, tx *Tx, s *sender) error {
	known := true
	if tx.given {
		holds, err := tx.t.holds(tx.life, j.name, j.holder)
		known = holds || err != nil
	}
	_ = tx.t.Rollback() // the next query may need its connection

	ours, err := j.db.current(ctx, s.member)
	switch {
	case err != nil:
	case !ours:
		s.stop(errLost)
	case !known:
		return j.otherDatabase()
	}
	return ErrLeaseLost // also if the transaction's snapshot is older than the member
}

func (j *Journal) otherDatabase() error {
	return fmt.Errorf("journal %q: the transaction belongs to another database or schema, and was rolled back; "+
		"begin it after Open, in the database that Open was given", j.name)
}
