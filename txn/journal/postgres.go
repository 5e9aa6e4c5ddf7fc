package journal

import (
	"context"
	"database/sql"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/ottla-kafka/ottla/txn/journal/internal/driver"
)

// Postgres is a PostgreSQL database, version 11 or newer, with any driver. It needs the tables of PostgresSchema.
//
// Your transactions keep their isolation level, whichever it is. Above READ COMMITTED, repeat a call of Do that fails
// with SQLSTATE 40001, as you would any transaction. The outbox's tables cause no such failure.
//
// The module txn/journal/pgxjournal has the same for a pool of pgx.
func Postgres(db *sql.DB) Database { return postgresWith(newStdPool(db)) }

func postgresWith(db driver.Pool) Database {
	p := &postgres{}
	return sqlStore{db, p, p, p, "PostgresSchema", postgresNow}.database()
}

type postgres struct {
	patience
	strict  atomic.Bool  // the default level is above READ COMMITTED
	version atomic.Int64 // server_version_num
	schema  atomic.Value // the name of the one with the pool's outbox, as a string; inspect sets it
}

func (p *postgres) prepare(ctx context.Context, db driver.Pool, idle time.Duration) error {
	p.idle.Store(int64(idle))
	var strict bool
	var version int64
	err := p.run(ctx, db, queryOf(scanInto(&strict, &version),
		`SELECT current_setting('default_transaction_isolation') IN ('repeatable read', 'serializable'),
		current_setting('server_version_num')::INT`))
	if err == nil {
		p.strict.Store(strict)
		p.version.Store(version)
	}
	return err
}

// run uses READ COMMITTED. At a higher level the journal's statements fail on each other, and make those of Do fail.
func (p *postgres) run(ctx context.Context, db driver.Pool, f statement) error {
	if p.strict.Load() {
		return p.atomically(ctx, db, f)
	}
	late, err := within(ctx, p.limit(), func(ctx context.Context) error { return f(ctx, db) })
	if !late {
		return err
	}
	return persist(ctx, db, p.limit(), p.committing(f))
}

func (p *postgres) atomically(ctx context.Context, db driver.Pool, f statement) error {
	return p.transact(ctx, db, p.committing(f))
}

// committing runs f at READ COMMITTED, and commits. The timeout frees the locks of a process that is suspended before
// its commit. Compiling takes up to seconds, and a table that has had a backlog makes any statement look worth it.
func (p *postgres) committing(f statement) func(context.Context, driver.Tx) error {
	relax := fmt.Sprintf(`SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SET LOCAL jit = off;
		SET LOCAL idle_in_transaction_session_timeout = %d`, time.Duration(p.idle.Load()).Milliseconds())
	return func(ctx context.Context, tx driver.Tx) error {
		if _, err := tx.Exec(ctx, relax); err != nil {
			return err
		}
		if err := f(ctx, tx); err != nil {
			return err
		}
		return tx.Commit()
	}
}

func (p *postgres) scan(ctx context.Context, db driver.Pool, f statement) error {
	return p.atomically(ctx, db, f)
}

const postgresNow = `(EXTRACT(EPOCH FROM clock_timestamp()) * 1000)::BIGINT`

func (p *postgres) locksReads() bool { return p.strict.Load() }

func (*postgres) unlessLocked() string { return ` FOR SHARE NOWAIT` }

func (*postgres) hasTable(name string) string { return `to_regclass('` + name + `') IS NOT NULL` }

// postgresComplete also asks for the trigger, which a restore makes last.
const postgresComplete = `SELECT to_regproc('ottla_outbox_left') IS NOT NULL AND EXISTS (
	SELECT FROM pg_trigger WHERE tgrelid = to_regclass('ottla_outbox') AND tgname = 'ottla_outbox_number' AND tgenabled <> 'D')`

// postgresLacks lists the GRANT statements that the role needs. The inbox's statements name their own.
const postgresLacks = `
SELECT COALESCE(string_agg(format('GRANT %s ON %s TO %I;', rights, object, current_user), ' '), '') FROM (
	SELECT string_agg(r, ', ') AS rights, object FROM (VALUES
		('ottla_journal_name', 'SELECT INSERT UPDATE'), ('ottla_outbox', 'SELECT INSERT UPDATE DELETE'),
		('ottla_outbox_sender', 'SELECT INSERT UPDATE'), ('ottla_outbox_position', 'SELECT INSERT UPDATE')) t (object, needs),
		unnest(string_to_array(needs, ' ')) r
	WHERE NOT has_table_privilege(object, r) GROUP BY object
	UNION ALL
	SELECT 'EXECUTE', 'FUNCTION ' || f FROM unnest('{ottla_outbox_read, ottla_outbox_settle, ottla_outbox_left}'::TEXT[]) f
	WHERE NOT has_function_privilege(to_regproc(f)::OID, 'EXECUTE')
	UNION ALL
	SELECT 'USAGE', 'SEQUENCE ottla_journal_number' WHERE NOT has_sequence_privilege('ottla_journal_number', 'USAGE')) lacks`

// postgresCache is how many numbers a connection draws at once.
const postgresCache = `(SELECT seqcache FROM pg_sequence WHERE seqrelid = to_regclass('ottla_journal_number'))`

func (p *postgres) inspect(ctx context.Context, db driver.Pool) (complete bool, err error) {
	if err := p.run(ctx, db, queryOf(scanInto(&complete), postgresComplete)); err != nil || !complete {
		return false, err
	}
	var grants, schema string
	var cache int64
	err = p.run(ctx, db, queryOf(scanInto(&grants, &schema, &cache), `SELECT (`+postgresLacks+`), `+postgresSchemaOf+`, `+postgresCache))
	if err != nil {
		return true, err
	}
	p.schema.Store(schema)
	switch {
	case grants != "":
		return true, fmt.Errorf("the database role lacks rights; as the owner of the tables, run: %s", grants)
	case cache != 1:
		return true, fmt.Errorf("the sequence ottla_journal_number has CACHE %d, so %w; as its owner, run: "+
			"ALTER SEQUENCE ottla_journal_number CACHE 1;", cache, errCachedNumbers)
	}
	return true, nil
}
