package main

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib" // the driver "pgx"
	_ "modernc.org/sqlite"             // the driver "sqlite"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
)

// service takes orders at addr until Ctrl-C or SIGTERM, also while Kafka is down. An order is in the database and gets
// to Kafka, or neither.
func service(addr, kafka, database string, lease time.Duration) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cl, err := client.New(client.Seeds(kafka))
	if err != nil {
		return err
	}
	defer cl.Close()
	db, tables, err := open(database)
	if err != nil {
		return err
	}
	defer db.Close()
	j, err := journal.Open(ctx, cl, tables, "orders", journal.Lease(lease))
	if err != nil {
		return err
	}

	srv := &http.Server{Addr: addr, Handler: routes(db, j)}
	failed := make(chan error, 1)
	go func() { failed <- srv.ListenAndServe() }() // ends with Shutdown
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}

	grace, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	requests, cancel := context.WithTimeout(grace, 3*time.Second) // a slow one must leave the journal time to give up its lease
	defer cancel()
	served := srv.Shutdown(requests)
	err = j.Shutdown(grace)
	if errors.Is(err, journal.ErrPending) { // Kafka is down, and another process sends the rest later
		log.Print(err)
		err = nil
	}
	return errors.Join(served, err)
}

func routes(db *sql.DB, j *journal.Journal) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("PUT /orders/{id}", func(w http.ResponseWriter, r *http.Request) {
		if err := takeOrder(r, j); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		w.WriteHeader(http.StatusCreated)
	})
	mux.HandleFunc("GET /ready", func(w http.ResponseWriter, r *http.Request) { // orders need only the database
		if err := db.PingContext(r.Context()); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	mux.HandleFunc("GET /live", func(http.ResponseWriter, *http.Request) {})
	return mux
}

// takeOrder stores an order and its record. Orders with the same parameter "customer" keep their order in the topic.
func takeOrder(r *http.Request, j *journal.Journal) error {
	id := r.PathValue("id")
	key := cmp.Or(r.URL.Query().Get("customer"), id)
	item, err := io.ReadAll(r.Body)
	if err != nil {
		return err
	}
	return j.Do(r.Context(), func(ctx context.Context, tx *journal.Tx) error {
		res, err := tx.ExecContext(ctx, `INSERT INTO orders (id, item) VALUES ($1, $2) ON CONFLICT DO NOTHING`, id, string(item))
		if err != nil {
			return err
		}
		if n, err := res.RowsAffected(); err != nil || n == 0 { // a retry after a lost response
			return err
		}
		return tx.Submit(producer.Record{Topic: "orders", Key: []byte(key), Value: item})
	}, journal.NoWait())
}

const schema = `CREATE TABLE IF NOT EXISTS orders (id TEXT PRIMARY KEY, item TEXT NOT NULL);`

// open opens a URL of PostgreSQL or a file of SQLite, and makes the tables.
func open(database string) (*sql.DB, journal.Database, error) {
	if strings.HasPrefix(database, "postgres://") || strings.HasPrefix(database, "postgresql://") {
		db, err := connect("pgx", database, journal.PostgresSchema)
		return db, journal.Postgres(db), err
	}
	// With these settings a transaction waits for others instead of failing.
	const settings = "?_txlock=immediate&_pragma=busy_timeout(10000)&_pragma=journal_mode(wal)&_pragma=synchronous(normal)"
	db, err := connect("sqlite", "file:"+database+settings, journal.SQLiteSchema)
	return db, journal.SQLite(db), err
}

func connect(driver, source, journalSchema string) (*sql.DB, error) {
	db, err := sql.Open(driver, source)
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(20)
	db.SetMaxIdleConns(20)
	_, err = db.Exec(journalSchema + schema)
	return db, err
}
