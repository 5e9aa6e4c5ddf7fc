package main

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ottla-kafka/ottla/consumer"
)

// The lock keeps two processes that start together from both creating the tables.
const schema = `
SELECT pg_advisory_xact_lock(1);
CREATE TABLE IF NOT EXISTS events (key text, item text, cents integer CHECK (cents >= 0));
CREATE TABLE IF NOT EXISTS positions (
	topic text, partition int, topic_id text NOT NULL, next bigint NOT NULL, epoch int, epoch_at bigint,
	PRIMARY KEY (topic, partition))`

// DB stores the rows of a batch and the position of its partition in one transaction.
type DB struct{ pool *pgxpool.Pool }

// Open connects to the database, and creates the tables.
func Open(ctx context.Context, url string) (DB, error) {
	config, err := pgxpool.ParseConfig(url)
	if err != nil {
		return DB{}, err
	}
	// Otherwise a paused process would keep the lock on its position, and the partition's next owner would wait.
	config.ConnConfig.RuntimeParams["idle_in_transaction_session_timeout"] = "30s"
	config.ConnConfig.RuntimeParams["statement_timeout"] = "30s"
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return DB{}, err
	}
	if _, err := pool.Exec(ctx, schema); err != nil {
		pool.Close()
		return DB{}, err
	}
	return DB{pool}, nil
}

// Position returns where a partition starts.
func (db DB) Position(ctx context.Context, tp consumer.TopicPartition) (s consumer.Stored, err error) {
	err = db.pool.QueryRow(ctx, `SELECT next, topic_id, CASE WHEN epoch_at = next THEN epoch END
		FROM positions WHERE topic = $1 AND partition = $2`,
		tp.Topic, tp.Partition).Scan(&s.Next, &s.TopicID, &s.LeaderEpoch)
	if errors.Is(err, pgx.ErrNoRows) {
		return s, nil
	}
	return s, err
}

// Write stores the rows that are not stored yet.
func (db DB) Write(ctx context.Context, batch []Row) error {
	last := batch[len(batch)-1].Raw
	err := pgx.BeginFunc(ctx, db.pool, func(tx pgx.Tx) error {
		var next int64 // the statement creates the position if it is missing, and locks it
		err := tx.QueryRow(ctx, `INSERT INTO positions VALUES ($1, $2, $3, 0)
			ON CONFLICT (topic, partition) DO UPDATE SET next = positions.next RETURNING next`,
			last.Topic, last.Partition, last.TopicID()).Scan(&next)
		if err != nil || last.Offset < next {
			return err
		}

		var rows [][]any
		for _, r := range batch {
			if r.Raw.Offset >= next {
				rows = append(rows, []any{r.Key, r.Value.Item, r.Value.Cents})
			}
		}
		_, err = tx.CopyFrom(ctx, pgx.Identifier{"events"}, []string{"key", "item", "cents"}, pgx.CopyFromRows(rows))
		if err != nil {
			return err
		}
		_, err = tx.Exec(ctx, `UPDATE positions SET next = $3, epoch = $4, epoch_at = $3 WHERE topic = $1 AND partition = $2`,
			last.Topic, last.Partition, last.Offset+1, last.LeaderEpoch)
		return err
	})

	if err == nil {
		return nil
	}
	class := ""
	if pg, ok := errors.AsType[*pgconn.PgError](err); ok {
		class = pg.Code[:2]
	}
	if class == "22" || class == "23" { // a bad value, or a violated constraint
		return consumer.Permanent(err)
	}
	// The database is unavailable if it lacks resources (class 53), or if it cannot even run a write of zero rows.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*time.Second) // the handler's time may be up
	defer cancel()
	_, down := db.pool.Exec(ctx, `INSERT INTO events (key, item, cents) SELECT NULL, NULL, NULL WHERE false;
		UPDATE positions SET next = 0 WHERE false`)
	if class == "53" || down != nil {
		return consumer.Unavailable(err)
	}
	return err
}
