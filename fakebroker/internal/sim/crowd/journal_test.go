//go:build explore

package crowd

import (
	"context"
	"database/sql"

	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/fakebroker/internal/sim/journaldb"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
)

func startJournal(l *life) []subject {
	cl, own := l.client()
	c := l.input(cl)
	db := journaldb.New().DB
	l.atEnd(db.Close)
	j, err := journal.Open(context.Background(), cl, journal.SQLite(db), newID())
	l.must(err)
	l.closesInAnyOrder(c.Close, j.Close)
	return []subject{own, journalCalls(c, db).on(j), {calls: inputCalls.on(c).calls}}
}

// journalCalls has no table for journal.Tx, which belongs to the one goroutine that Do gives it to.
func journalCalls(c *consumer.Consumer, db *sql.DB) table[*journal.Journal] {
	return table[*journal.Journal]{
		plain:   "Health",
		closers: "Close Shutdown",
		calls: map[string]func(*life, *journal.Journal) error{
			"Do": func(l *life, j *journal.Journal) error {
				r := l.record()
				err := j.Do(l.ctx(), func(_ context.Context, tx *journal.Tx) error { return tx.Submit(r) })
				if err == nil {
					return l.result(r, nil)
				}
				return err
			},
			"Do without waiting": func(l *life, j *journal.Journal) error {
				return j.Do(l.ctx(), func(_ context.Context, tx *journal.Tx) error {
					return oneOf(tx.Submit(l.record()), errHandler)
				}, journal.NoWait())
			},
			"Commit": func(l *life, j *journal.Journal) error {
				ctx := l.ctx()
				tx, err := db.BeginTx(ctx, nil)
				if err != nil {
					return err
				}
				r := l.record()
				if err := j.Commit(ctx, tx, []producer.Record{r}); err != nil {
					return err
				}
				return l.result(r, nil)
			},
			"Add": func(l *life, j *journal.Journal) error {
				ctx := l.ctx()
				tx, err := db.BeginTx(ctx, nil)
				if err != nil {
					return err
				}
				defer tx.Rollback()
				if err := j.Add(ctx, tx, l.record()); err != nil {
					return err
				}
				return tx.Commit()
			},
			"PipeBatches": func(l *life, j *journal.Journal) error {
				return j.PipeBatches(l.ctx(), c, func(_ context.Context, tx *journal.Tx, _ []consumer.Record) error {
					return tx.Submit(l.record())
				})
			},
			"Pipe": func(l *life, j *journal.Journal) error {
				return j.Pipe(l.ctx(), c, func(_ context.Context, tx *journal.Tx, _ consumer.Record) error {
					return tx.Submit(l.record())
				})
			},
		},
	}
}
