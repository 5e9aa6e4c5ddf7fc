// Command sink writes the orders of a topic to a store, up to 500 at a time. An order is committed only after it was written.
//
//	ottla dev --topic orders:3 --topic orders-dead:1
//	go run ./examples/sink
//	echo '{"item":"book","cents":1200}' | ottla produce orders
package main

import (
	"context"
	"log"
	"os"
	"os/signal"
	"syscall"

	"github.com/ottla-kafka/ottla/client"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	cl, err := client.New(client.Seeds("localhost:9092"))
	if err != nil {
		log.Fatal(err)
	}
	defer cl.Close()
	log.Print("stopped: ", sink(ctx, cl, insert))
}

// insert stands for one INSERT into a database. After a crash it may get orders again, so a real one would skip the rows that it has,
// for example by partition and offset.
func insert(_ context.Context, batch []Row) error {
	log.Printf("writing %d orders, first %+v", len(batch), batch[0].Value)
	return nil
}
