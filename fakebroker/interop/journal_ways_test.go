package interop

import (
	"context"
	"database/sql"
	"os/exec"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/txn/journal/pgxjournal"
)

const accountsTable = `CREATE TABLE accounts (key TEXT PRIMARY KEY, version INT NOT NULL);`

const nextVersion = `INSERT INTO accounts (key, version) VALUES ($1, 1)
	ON CONFLICT (key) DO UPDATE SET version = accounts.version + 1 RETURNING version`

// accounts is a process's view of the table of that name.
type accounts struct {
	j         *journal.Journal
	db        *sql.DB
	pool      *pgxpool.Pool
	topic     string
	statement string // changes the account $1, and returns the value of its record
}

// journalWays are the ways in which a process changes an account, and tells Kafka.
var journalWays = map[string]func(accounts, context.Context, string) error{
	"Do": accounts.do, "Commit": accounts.commit, "pgx Do": accounts.pgxDo, "pgx Commit": accounts.pgxCommit,
	"Add": accounts.add, "pgx Add": accounts.pgxAdd,
}

// change returns the record for the result of the statement.
func (a accounts) change(key string, row interface{ Scan(...any) error }) (producer.Record, error) {
	var value string
	err := row.Scan(&value)
	return producer.Record{Topic: a.topic, Key: []byte(key), Value: []byte(value)}, err
}

func (a accounts) do(ctx context.Context, key string) error {
	return a.j.Do(ctx, func(ctx context.Context, tx *journal.Tx) error {
		r, err := a.change(key, tx.QueryRowContext(ctx, a.statement, key))
		if err != nil {
			return err
		}
		return tx.Submit(r)
	})
}

func (a accounts) commit(ctx context.Context, key string) error {
	tx, err := a.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	r, err := a.change(key, tx.QueryRowContext(ctx, a.statement, key))
	if err != nil {
		return err
	}
	return a.j.Commit(ctx, tx, []producer.Record{r})
}

func (a accounts) add(ctx context.Context, key string) error {
	tx, err := a.db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	r, err := a.change(key, tx.QueryRowContext(ctx, a.statement, key))
	if err != nil {
		return err
	}
	if err := a.j.Add(ctx, tx, r); err != nil {
		return err
	}
	return tx.Commit()
}

func (a accounts) pgxAdd(ctx context.Context, key string) error {
	return pgx.BeginFunc(ctx, a.pool, func(tx pgx.Tx) error {
		r, err := a.change(key, tx.QueryRow(ctx, a.statement, key))
		if err != nil {
			return err
		}
		return pgxjournal.Add(ctx, a.j, tx, r)
	})
}

func (a accounts) pgxDo(ctx context.Context, key string) error {
	return pgxjournal.Do(ctx, a.j, func(ctx context.Context, tx pgxjournal.Tx) error {
		r, err := a.change(key, tx.QueryRow(ctx, a.statement, key))
		if err != nil {
			return err
		}
		return tx.Submit(r)
	})
}

func (a accounts) pgxCommit(ctx context.Context, key string) error {
	tx, err := a.pool.Begin(ctx)
	if err != nil {
		return err
	}
	defer tx.Rollback(ctx)
	r, err := a.change(key, tx.QueryRow(ctx, a.statement, key))
	if err != nil {
		return err
	}
	return pgxjournal.Commit(ctx, a.j, tx, []producer.Record{r})
}

// inTurn returns workers of these ways, one after the other.
func inTurn(ways ...string) func(job) *exec.Cmd {
	started := 0
	return func(w job) *exec.Cmd {
		w.Way = ways[started%len(ways)]
		started++
		return goWorker(w)
	}
}

func TestJournalSurvivesInEachWay(t *testing.T) {
	long(t)
	t.Parallel()
	for way := range journalWays {
		t.Run(way, func(t *testing.T) {
			workersSurvive(t, kafkaAddr, 2, func(_ int, w job) *exec.Cmd { return inTurn(way)(w) })
		})
	}
}

func allJournalWays() func(job) *exec.Cmd {
	return inTurn("pgx Commit", "Do", "pgx Add", "Commit", "pgx Do", "Add")
}
