package main

import (
	"context"
	"database/sql"
	"errors"
	"io"
	"net/http"
	"os"
	"os/signal"
	"syscall"
	"time"

	_ "modernc.org/sqlite" // the driver "sqlite"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
)

const schema = journal.SQLiteSchema + `CREATE TABLE IF NOT EXISTS orders (id TEXT PRIMARY KEY, item TEXT NOT NULL);`

// service takes orders at addr until Ctrl-C or SIGTERM. An order is in the database and in Kafka, or in neither.
func service(addr, kafka, file string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cl, err := client.New(client.Seeds(kafka))
	if err != nil {
		return err
	}
	defer cl.Close()
	db, err := open(file)
	if err != nil {
		return err
	}
	defer db.Close()
	j, err := journal.Open(ctx, cl, journal.SQLite(db), "orders", journal.Lease(time.Second))
	if err != nil {
		return err
	}
	defer j.Close()

	mux := http.NewServeMux()
	mux.HandleFunc("PUT /orders/{id}", func(w http.ResponseWriter, r *http.Request) {
		id := r.PathValue("id")
		item, err := io.ReadAll(r.Body)
		if err == nil {
			err = j.Do(r.Context(), func(ctx context.Context, tx *journal.Tx) error {
				res, err := tx.ExecContext(ctx, `INSERT INTO orders (id, item) VALUES ($1, $2) ON CONFLICT DO NOTHING`, id, item)
				if err != nil {
					return err
				}
				if n, err := res.RowsAffected(); err != nil || n == 0 { // a retry after a lost response
					return err
				}
				return tx.Submit(producer.Record{Topic: "orders", Key: []byte(id), Value: item})
			})
		}
		switch {
		case err == nil:
			w.WriteHeader(http.StatusCreated)
		case errors.Is(err, journal.ErrPending): // in the database, and soon in Kafka
			w.WriteHeader(http.StatusAccepted)
		default:
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	})
	srv := &http.Server{Addr: addr, Handler: mux}
	context.AfterFunc(ctx, func() { srv.Shutdown(context.Background()) })
	if err := srv.ListenAndServe(); err != http.ErrServerClosed {
		return err
	}
	return nil
}

// open opens the database, so that a transaction waits for others instead of failing.
func open(file string) (*sql.DB, error) {
	db, err := sql.Open("sqlite", "file:"+file+"?_txlock=immediate&_pragma=busy_timeout(10000)&_pragma=journal_mode(wal)&_pragma=synchronous(normal)")
	if err == nil {
		_, err = db.Exec(schema)
	}
	return db, err
}
