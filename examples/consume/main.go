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
	cl, err := client.New(client.Seeds("localhost:9092"), client.CloseTimeout(4*time.Second)) // also stop promptly in an outage
	if err != nil {
		log.Fatal(err)
	}
	c, err := consumer.New(cl, consumer.Group("billing"), consumer.Topics("orders"), consumer.From(consumer.Earliest))
	if err != nil {
		log.Fatal(err)
	}
	err = c.Run(ctx, func(ctx context.Context, r consumer.Record) error {
		_, err := fmt.Printf("%s: %s\n", r.Key, r.Value)
		return err // nil: the record is done; an error: it is retried, and at last goes to orders-dead
	}, consumer.DeadLetter("orders-dead"), consumer.DeadLettersPerMinute(10), consumer.GracePeriod(20*time.Second))
	if err := errors.Join(err, cl.Close()); err != nil {
		log.Fatal(err)
	}
}
