package journal_test

import (
	"context"
	"database/sql"
	"database/sql/driver"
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
	j, err := journal.Open(ctx, cl, journal.Postgres(db), "orders")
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

// Add joins a transaction that something else commits, such as an ORM.
func ExampleJournal_Add() {
	var j *journal.Journal
	var db *sql.DB
	ctx := context.Background()

	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		log.Fatal(err)
	}
	defer tx.Rollback()
	if _, err = tx.ExecContext(ctx, `INSERT INTO orders (id) VALUES ('42')`); err == nil {
		err = j.Add(ctx, tx, producer.Record{Topic: "orders", Key: []byte("42"), Value: []byte("book")})
	}
	if err == nil {
		err = tx.Commit()
	}
	if err != nil {
		log.Print(err)
	}
}

// The pool of MySQL needs the wrapper, which numbers each transaction just before its commit.
func ExampleMySQL() {
	var cl *client.Client
	var connector driver.Connector // from mysql.NewConnector of github.com/go-sql-driver/mysql
	ctx := context.Background()

	db := sql.OpenDB(journal.MySQLConnector(connector))
	defer db.Close()
	if _, err := db.ExecContext(ctx, journal.MySQLSchema); err != nil {
		log.Fatal(err)
	}
	j, err := journal.Open(ctx, cl, journal.MySQL(db), "orders")
	if err != nil {
		log.Fatal(err)
	}
	defer j.Close()
}
