// Command sink writes the orders of a topic to a store, up to 500 at a time. An order is committed only after it was written.
//
//	ottla dev --topic orders:3 --topic orders-dead:1
//	go run ./examples/sink
//	echo '{"item":"book","cents":1200}' | ottla produce orders
package main

import (
	"context"
	"errors"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

// run works until an error, Ctrl-C or SIGTERM. After a signal, the running handlers finish and are committed.
func run() error {
	cl, err := client.New(client.Seeds("localhost:9092"), client.CloseTimeout(4*time.Second))
	if err != nil {
		return err
	}
	c, err := consumer.New(cl, consumer.Group("warehouse"), consumer.Topics("orders"))
	if err != nil {
		return errors.Join(err, cl.Close())
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err = sink(ctx, c, insert)
	return errors.Join(err, cl.Close())
}

// insert stands for one INSERT into a database. After a crash it may get orders again, so a real one would skip the rows that it has,
// for example by partition and offset.
func insert(_ context.Context, batch []Row) error {
	log.Printf("writing %d orders, first %+v", len(batch), batch[0].Value)
	return nil
}
