// Command sink writes each record of the topic "events" exactly once, to PostgreSQL or to files.
//
//	ottla dev --topic events:3 --topic events-dead:1
//	go run -C examples/sink . -postgres postgres://localhost/shop   # or: -dir /var/lib/events
//	echo '{"item":"book","cents":1200}' | ottla produce events
package main

import (
	"context"
	"errors"
	"flag"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

// Event is the value of a record, in JSON.
type Event struct {
	Item  string `json:"item"`
	Cents int64  `json:"cents"`
}

// decode refuses a tombstone, which consumer.JSON would turn into an empty event.
func decode(topic string, headers consumer.Headers, data []byte) (Event, error) {
	if data == nil {
		return Event{}, errors.New("a tombstone is no event")
	}
	return consumer.JSON[Event](topic, headers, data)
}

// Row is an event with its record.
type Row = consumer.TypedRecord[string, Event]

var (
	brokers  = flag.String("brokers", "localhost:9092", "the address of a broker")
	postgres = flag.String("postgres", "", "the URL of the database")
	dir      = flag.String("dir", "", "the directory for the files")
	records  = flag.Int("records", 10_000, "the most records in a batch")
	wait     = flag.Duration("wait", 5*time.Second, "how long a record waits for its batch to fill")
)

func main() {
	flag.Parse()
	if (*postgres == "") == (*dir == "") {
		log.Fatal("pass either -postgres URL or -dir DIRECTORY")
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}

// run works until an error, Ctrl-C or SIGTERM. After a signal, the waiting records are written and committed.
func run(ctx context.Context) error {
	options := []consumer.Option{consumer.Group("archiver"), consumer.Topics("events")}
	write := Files{*dir}.Write
	if *postgres != "" {
		db, err := Open(ctx, *postgres)
		if err != nil {
			return err
		}
		defer db.pool.Close()
		options = append(options, consumer.Group("loader"), consumer.StoredOffset(db.Position))
		write = db.Write
	}

	cl, err := client.New(client.Seeds(*brokers))
	if err != nil {
		return err
	}
	c, err := consumer.New(cl, options...)
	if err == nil {
		err = consumer.NewTyped(c, consumer.String, decode).RunBatches(ctx, write,
			consumer.PerPartition(), consumer.Concurrency(4), consumer.BatchRecords(*records), consumer.BatchWait(*wait),
			consumer.DeadLetter("events-dead"), consumer.GracePeriod(20*time.Second))
	}
	return errors.Join(err, cl.Close())
}
