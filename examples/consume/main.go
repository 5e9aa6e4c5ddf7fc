// Command consume is a worker of a consumer group. Start it several times: the workers share the partitions of the topic.
//
//	ottla dev --topic orders:6 --topic orders-dead
//	go run ./examples/consume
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

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	err = work(ctx, cl)
	return errors.Join(err, cl.Close())
}
