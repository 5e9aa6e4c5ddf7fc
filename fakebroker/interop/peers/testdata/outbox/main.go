// Command outbox is a pod with pgxjournal and otelkafka. journal_deploy_test.go builds it with several releases.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os/signal"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"go.opentelemetry.io/otel/propagation"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/client/otelkafka"
	"github.com/ottla-kafka/ottla/consumer"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
	"github.com/ottla-kafka/ottla/txn/journal/pgxjournal"
)

var (
	kafka     = flag.String("kafka", "", "the address of a broker")
	dsn       = flag.String("dsn", "", "the database")
	name      = flag.String("name", "", "of the journal, the topic and the group")
	statement = flag.String("statement", "", "changes the account $1, and returns the record's value")
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

// main takes orders until SIGTERM, and its inbox counts them in the table seen.
func main() {
	flag.Parse()
	running, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	pool, err := pgxpool.New(context.Background(), *dsn)
	check(err)
	cl, err := client.New(client.Seeds(*kafka))
	check(err)
	tracing := []otelkafka.Option{otelkafka.TracerProvider(sdktrace.NewTracerProvider()), otelkafka.Propagator(propagation.TraceContext{})}
	j, err := journal.Open(running, cl, pgxjournal.Postgres(pool), *name, journal.Lease(2*time.Second),
		journal.Producer(otelkafka.Producer(cl, tracing...)))
	check(err)
	c, err := consumer.New(cl, consumer.Group(*name), consumer.Topics(*name), otelkafka.Consumer(cl, tracing...))
	check(err)
	fmt.Println("open")
	go func() {
		if err := pgxjournal.Pipe(running, j, c, see); running.Err() == nil {
			log.Fatal(err)
		}
	}()

	ctx := context.Background()
	for ; running.Err() == nil; time.Sleep(10 * time.Millisecond) {
		check(pgxjournal.Do(ctx, j, func(ctx context.Context, tx pgxjournal.Tx) error { return order(ctx, j, tx) }, journal.NoWait()))
		check(pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return order(ctx, j, tx) }))
	}
	check(c.Close())
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_ = j.Shutdown(ctx) // it leaves its held rows to the others
}

// order adds a record without a key to some orders of one account. The test's topic for those rejects them at first.
func order(ctx context.Context, j *journal.Journal, tx pgx.Tx) error {
	key := fmt.Sprint("account-", rand.IntN(40))
	var version int
	if err := tx.QueryRow(ctx, *statement, key).Scan(&version); err != nil {
		return err
	}
	records := []producer.Record{{Topic: *name, Key: []byte(key), Value: fmt.Append(nil, version)}}
	if key == "account-0" && version%2 == 1 {
		records = append(records, producer.Record{Topic: *name + "-compacted"})
	}
	return pgxjournal.Add(ctx, j, tx, records...)
}

func see(ctx context.Context, tx pgxjournal.Tx, r consumer.Record) error {
	if r.Key == nil {
		return nil
	}
	_, err := tx.Exec(ctx, `INSERT INTO seen (key, version) VALUES ($1, $2)`, string(r.Key), string(r.Value))
	return err
}
