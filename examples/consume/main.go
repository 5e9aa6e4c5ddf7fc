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
	"github.com/ottla-kafka/ottla/consumer"
)

func main() {
	if err := run(); err != nil {
		log.Fatal(err)
	}
}

// run works until an error, Ctrl-C or SIGTERM. After a signal, the running handlers finish and are committed.
func run() error {
	cl, err := client.New(client.Seeds("localhost:9092"))
	if err != nil {
		return err
	}

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	closed := make(chan error, 1)
	context.AfterFunc(ctx, func() {
		deadline, cancel := context.WithTimeout(context.Background(), 25*time.Second)
		defer cancel()
		closed <- cl.Shutdown(deadline) // closes the consumer too, within half of that time
	})

	err = work(context.WithoutCancel(ctx), cl)
	stop() // also shuts down after an error
	if errors.Is(err, consumer.ErrClosed) {
		err = nil
	}
	return errors.Join(err, <-closed)
}
