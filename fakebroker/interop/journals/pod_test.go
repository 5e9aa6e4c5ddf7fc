//go:build unix

package journals

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"math/rand/v2"
	"os"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/txn/journal/pgxjournal"
)

const podEnv = "OTTLA_JOURNAL_POD"

func TestMain(m *testing.M) {
	if text, ok := os.LookupEnv(podEnv); ok {
		var p pod
		if err := json.Unmarshal([]byte(text), &p); err != nil {
			log.Fatal(err)
		}
		log.Fatal(p.serve())
	}
	m.Run()
	stopSharedServer()
	stopSharedMySQLs()
}

// pod is a child process that takes 33 orders a second. It prints the id of each accepted one, which has its start.
type pod struct {
	Number     int
	Kafka, DSN string
	Pgx        bool
	Name       string // of the journal and its topic
	Library    string // "gorm" or "sqlx" for MySQL; empty for PostgreSQL
}

const placeOrder = `WITH account AS (` + nextVersion + `)
	INSERT INTO placed (id, key, version) SELECT $2, $1, version FROM account`

// placer commits an order.
type placer func(ctx context.Context, key, id string) error

// serve ends when its standard input does.
func (p pod) serve() error {
	cl, err := client.New(client.Seeds(p.Kafka), client.Logger(slog.Default()))
	if err != nil {
		return err
	}
	open := p.openPostgres
	if p.Library != "" {
		open = p.openMySQL
	}
	place, err := open(cl)
	if err != nil {
		return err
	}
	go func() {
		handlers := make(chan struct{}, 10) // without a bound, a busy machine would never catch up
		random := rand.New(rand.NewPCG(1, uint64(p.Number)))
		for now := range time.Tick(30 * time.Millisecond) {
			key, id := fmt.Sprint(random.IntN(20)), fmt.Sprintf("%d-pod%d", now.UnixNano(), p.Number)
			handlers <- struct{}{}
			go func() {
				ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
				defer cancel()
				if place(ctx, key, id) == nil {
					fmt.Println(id)
				}
				<-handlers
			}()
		}
	}()
	_, err = io.Copy(io.Discard, os.Stdin)
	return err
}

func (p pod) record(key, id string) producer.Record {
	return producer.Record{Topic: p.Name, Key: []byte(key), Value: []byte(id)}
}

func (p pod) openPostgres(cl *client.Client) (placer, error) {
	db, errDB := sql.Open("pgx", p.DSN)
	pool, errPool := pgxpool.New(context.Background(), p.DSN+" pool_max_conns=10")
	if err := errors.Join(errDB, errPool); err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(10)
	db.SetMaxIdleConns(10)
	tables := journal.Postgres(db)
	if p.Pgx {
		tables = pgxjournal.Postgres(pool)
	}
	j, err := journal.Open(context.Background(), cl, tables, p.Name)
	return func(ctx context.Context, key, id string) error {
		if p.Pgx {
			return pgxjournal.Do(ctx, j, func(ctx context.Context, tx pgxjournal.Tx) error {
				_, err := tx.Exec(ctx, placeOrder, key, id)
				return errors.Join(err, tx.Submit(p.record(key, id)))
			}, journal.NoWait())
		}
		return j.Do(ctx, func(ctx context.Context, tx *journal.Tx) error {
			_, err := tx.ExecContext(ctx, placeOrder, key, id)
			return errors.Join(err, tx.Submit(p.record(key, id)))
		}, journal.NoWait())
	}, err
}
