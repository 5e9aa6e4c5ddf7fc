// Command consume is a worker of a consumer group. Start it several times: the workers share the partitions of the topic.
//
//	ottla dev --topic orders:6 --topic orders-dead
//	go run ./examples/consume
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/ottla-kafka/ottla/client"
	"github.com/ottla-kafka/ottla/consumer"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()

	cl, err := client.New(client.Seeds("localhost:9092"))
	if err != nil {
		log.Fatal(err)
	}

	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"),
		consumer.HandlerTimeout(10*time.Second)) // the deadline of each call
	if err != nil {
		log.Fatal(err)
	}

	err = c.Run(ctx, bill,
		consumer.DeadLetter("orders-dead"),   // for records that fail ten times
		consumer.GracePeriod(20*time.Second)) // for handlers to finish at shutdown
	if err := errors.Join(err, cl.Close()); err != nil {
		log.Fatal(err)
	}
}

// Return nil when the record is done, or an error to retry it.
func bill(ctx context.Context, r consumer.Record) error {
	_, err := fmt.Printf("%s: %s\n", r.Key, r.Value)
	return err
}
