// Command journal is a pod of v0.7.0. journal_upgrade_test.go builds it with that release.
package main

import (
	"context"
	"database/sql"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"net"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib" // the driver "pgx"
	_ "modernc.org/sqlite"             // the driver "sqlite"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
)

var (
	kafka     = flag.String("kafka", "", "the address of a broker")
	driver    = flag.String("driver", "", "pgx or sqlite")
	dsn       = flag.String("dsn", "", "the database")
	name      = flag.String("name", "", "of the journal")
	topic     = flag.String("topic", "", "of the records")
	statement = flag.String("statement", "", "changes the account $1, and returns the record's value")
	keys      = flag.String("keys", "account-", "the prefix of the accounts")
	oneSender = flag.Bool("one-sender", false, "use that option")
	schema    = flag.Bool("schema", false, "only make the tables")
	orders    = flag.Int("orders", -1, "exit after so many, without Close")
)

// cutOff is set by SIGUSR1. From then on no request reaches Kafka, so rows pile up.
var cutOff atomic.Bool

type conn struct{ net.Conn }

func (c conn) Write(b []byte) (int, error) {
	if cutOff.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func dial(ctx context.Context, network, addr string) (net.Conn, error) {
	c, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return conn{c}, nil
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	flag.Parse()
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGUSR1, syscall.SIGTERM)
	db, err := sql.Open(*driver, *dsn)
	check(err)
	database, tables := journal.Postgres(db), journal.PostgresSchema
	if *driver == "sqlite" {
		database, tables = journal.SQLite(db), journal.SQLiteSchema
	}
	if *schema {
		_, err := db.Exec(tables)
		check(err)
		return
	}

	cl, err := client.New(client.Seeds(*kafka), client.Dialer(dial), client.AutoCreateTopics(false))
	check(err)
	var opts []journal.Option
	if *oneSender {
		opts = append(opts, journal.OneSender())
	}
	j, err := journal.Open(context.Background(), cl, database, *name, opts...)
	check(err)
	fmt.Println("open")

	for n := 0; n != *orders; {
		select {
		case s := <-signals:
			if s == syscall.SIGTERM {
				check(j.Close())
				return
			}
			cutOff.Store(true)
		case <-time.After(10 * time.Millisecond):
			check(j.Do(context.Background(), order, journal.NoWait()))
			n++
		}
	}
}

func order(ctx context.Context, tx *journal.Tx) error {
	key := fmt.Sprint(*keys, rand.IntN(40))
	var value []byte
	if err := tx.QueryRowContext(ctx, *statement, key).Scan(&value); err != nil {
		return err
	}
	return tx.Submit(producer.Record{Topic: *topic, Key: []byte(key), Value: value})
}
