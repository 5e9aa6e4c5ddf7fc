// Command journal is takeOrders of journal_test.go, which builds it with the last release.
package main

import (
	"context"
	"database/sql"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"time"

	_ "github.com/jackc/pgx/v5/stdlib" // the driver "pgx"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/producer"
	"github.com/ottla-kafka/ottla/txn/journal"
)

func main() {
	addr, dsn, name, statement := os.Args[1], os.Args[2], os.Args[3], os.Args[4]
	db, err := sql.Open("pgx", dsn)
	if err != nil {
		log.Fatal(err)
	}
	cl, err := client.New(client.Seeds(addr))
	if err != nil {
		log.Fatal(err)
	}
	j, err := journal.Open(context.Background(), cl, journal.Postgres(db), name, journal.Lease(2*time.Second))
	if err != nil {
		log.Fatal(err)
	}

	order := func(ctx context.Context, tx *journal.Tx) error {
		key := fmt.Sprint("account-", rand.IntN(40))
		var version int
		if err := tx.QueryRowContext(ctx, statement, key).Scan(&version); err != nil {
			return err
		}
		return tx.Submit(producer.Record{Topic: name, Key: []byte(key), Value: fmt.Append(nil, version)})
	}
	for range 8 {
		go func() { // until the process is killed
			for {
				_ = j.Do(context.Background(), order)
			}
		}()
	}
	select {}
}
