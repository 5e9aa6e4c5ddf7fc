package journal_test

import (
	"context"
	"database/sql"
	"errors"
	"log"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
)

func Example() {
	ctx := context.Background()
	cl, err := client.New(client.Seeds("localhost:9092"))
	if err != nil {
		log.Fatal(err)
	}
	defer cl.Close()
	db, err := sql.Open("pgx", "postgres://localhost/shop") // import _ "github.com/jackc/pgx/v5/stdlib"
	if err != nil {
		log.Fatal(err)
	}
	if _, err := db.ExecContext(ctx, journal.PostgresSchema); err != nil {
		log.Fatal(err)
	}
	j, err := journal.Open(ctx, cl, journal.Postgres(db), "orders", journal.NumberFromClock())
	if err != nil {
		log.Fatal(err)
	}
	defer j.Close()

	err = j.Do(ctx, func(ctx context.Context, tx *journal.Tx) error {
		if _, err := tx.ExecContext(ctx, `INSERT INTO orders (id, item) VALUES ($1, $2)`, "42", "book"); err != nil {
			return err
		}
		return tx.Submit(producer.Record{Topic: "orders", Key: []byte("42"), Value: []byte("book")})
	})
	switch {
	case err == nil:
		log.Print("the order is in the database and in Kafka")
	case errors.Is(err, journal.ErrPending):
		log.Print("the order is in the database, and Kafka gets it soon")
	default:
		log.Print("no order: ", err)
	}
}

// All pods of the service write the key of its largest customer, so one of them sends for all.
func ExampleOneSender() {
	cl, err := client.New(client.Seeds("localhost:9092"))
	if err != nil {
		log.Fatal(err)
	}
	defer cl.Close()
	db, err := sql.Open("pgx", "postgres://localhost/shop")
	if err != nil {
		log.Fatal(err)
	}
	j, err := journal.Open(context.Background(), cl, journal.Postgres(db), "orders", journal.OneSender(), journal.NumberFromClock())
	if err != nil {
		log.Fatal(err)
	}
	defer j.Close() // hands over to another pod, if this one is the sender
}
