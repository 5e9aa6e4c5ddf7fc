package pgxjournal_test

import (
	"context"
	"log"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/txn/journal/pgxjournal"
)

var (
	ctx  = context.Background()
	cl   *client.Client
	c    *consumer.Consumer
	pool *pgxpool.Pool
	j    *journal.Journal
)

func ExampleDo() {
	j, err := journal.Open(ctx, cl, pgxjournal.Postgres(pool), "orders")
	if err != nil {
		log.Fatal(err)
	}
	defer j.Close()

	err = pgxjournal.Do(ctx, j, func(ctx context.Context, tx pgxjournal.Tx) error {
		if _, err := tx.Exec(ctx, `INSERT INTO orders (id, item) VALUES ($1, $2)`, "42", "book"); err != nil {
			return err
		}
		return tx.Submit(producer.Record{Topic: "orders", Key: []byte("42"), Value: []byte("book")})
	}, journal.NoWait())
	log.Print(err)
}

func ExampleCommit() {
	tx, err := pool.Begin(ctx)
	if err != nil {
		log.Fatal(err)
	}
	defer tx.Rollback(ctx)
	if _, err := tx.Exec(ctx, `INSERT INTO orders (id, item) VALUES ($1, $2)`, "42", "book"); err != nil {
		log.Fatal(err)
	}

	records := []producer.Record{{Topic: "orders", Key: []byte("42"), Value: []byte("book")}}
	log.Print(pgxjournal.Commit(ctx, j, tx, records, journal.NoWait()))
}

func ExamplePipe() {
	log.Print(pgxjournal.Pipe(ctx, j, c, func(ctx context.Context, tx pgxjournal.Tx, r consumer.Record) error {
		_, err := tx.Exec(ctx, `INSERT INTO invoices (id) VALUES ($1)`, string(r.Key))
		return err
	}))
}
